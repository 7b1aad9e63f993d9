"""Each check of the robustness suite fails on a history that breaks its rule."""

import collections
import itertools
import types

import pytest

from Tests.System.Robustness.events import check_delivery, check_events
from Tests.System.Robustness.faults import KINDS, claim_victims, schedule
from Tests.System.Robustness.history import (
    LONG_RUN_FAULTS, TAGS, WALL_CLOCK_OFFSET, Operation, Violation, check_history, check_jobs,
    check_progress)
from Tests.System.Robustness.keys import check_keys
from Tests.System.Robustness.losses import Allowance, Fault, Harm, Mode, Round
from Tests.System.Robustness.recovery import SERVING_SECONDS, Recovery

PRIMARY, REPLICA, BOTH = {"primary"}, {"replica"}, {"primary", "replica"}
ALL_THREE, OTHER_SHARD = BOTH | {"third"}, {"other", "shard"}


def write(at, *elements, **outcome):
    return Operation(0, 1, "primary", "append", at, appends=elements,
                     **{"answered": at + 0.01} | outcome)


def read(at, *elements, kind="read"):
    return Operation(0, 2, "primary", kind, at, at + 0.01, seen=elements)


def replica_read(at, *elements):
    return read(at, *elements, kind="replica-read")


@pytest.fixture
def check(tmp_path):
    return lambda history, *allowances: check_history(history, allowances, tmp_path / "history")


def test_unanswered_writes_may_happen_or_not_and_replicas_may_lag(check):
    assert check([write(1, 1), write(2, 2, answered=None), write(3, 3, answered=None),
                  replica_read(4), replica_read(5, 1, 2, 3), read(6, 1, 2)]) == 0


@pytest.mark.parametrize("rule, history", [
    ("durability", [write(1, 1), read(2)]),
    ("durability", [write(1, 1, answered=None), read(2, 1), read(3)]),
    ("linearizability", [write(1, 1), read(2), read(3, 1)]),
    ("linearizability", [write(1, 1), write(2, 2), read(3, 2, 1)]),
    ("origin", [write(1, 1), read(2, 1, 1)]),
    ("origin", [write(1, 1, refusal="CLUSTERDOWN"), read(2, 1)]),
    ("origin", [read(1, 7), read(2)]),
    ("origin", [replica_read(1, 1), write(2, 1), read(3, 1)]),
    ("atomicity", [write(1, 1, 2), replica_read(2, 1), read(3, 1, 2)]),
    ("atomicity", [write(1, 1, 2), write(1, 3), read(2, 1, 3, 2)]),
    ("atomicity", [write(1, 1, 2, seen=(1, 2, 3)), write(1, 3), read(2, 1, 2, 3)]),
    ("atomicity", [write(1, 1), write(2, 2, watched=(), seen=(1, 2)), read(3, 1, 2)]),
    ("order", [write(1, 1), write(2, 2), replica_read(3, 2), read(4, 1, 2)]),
])
def test_a_wrong_history_is_found(check, rule, history):
    with pytest.raises(Violation, match=f"^{rule}:"):
        check(history)


def test_an_allowance_excuses_nothing_but_its_losses(check):
    allowance = Allowance({TAGS[0]}, since=2, began=5, until=6, reason="")
    assert check([write(1, 1), write(3, 2), read(4, 1, 2), read(7, 1)], allowance) == 1
    for rule, history in (
        ("durability", [write(1, 1), read(7)]),
        ("durability", [write(7, 1), read(8)]),
        ("durability", [write(3, 1), read(4), read(7)]),
        ("order", [write(2, 1), write(3, 2), read(4, 1, 2), read(7, 2)]),
        ("linearizability", [write(3, 1), read(5), read(7, 1)]),
    ):
        with pytest.raises(Violation, match=f"^{rule}:"):
            check(history, allowance)


def store(at, value, kind="mset", **outcome):
    return Operation(0, 1, "primary", kind, at, value=value, **{"answered": at + 0.01} | outcome)


def look(at, *found, kind="mget"):
    return Operation(0, 2, "primary", kind, at, at + 0.01, found=found)


def unix_ms(moment):
    return int((moment + WALL_CLOCK_OFFSET) * 1e3)


NEAR, FAR = unix_ms(2), unix_ms(1_000)
SHORT, LONG = store(1, 1, "short-expiry", deadline=NEAR), store(1, 2, "long-expiry", deadline=FAR)


def deadlines(at, *found):
    return look(at, *found, kind="expiry-audit")


def message(at, element):
    return store(at, element, "message", answered=at)


def check_other_keys(history, *allowances, durability="sync"):
    check_keys([history], allowances, Mode(durability))


@pytest.mark.parametrize("history", [
    [look(0, None, None), store(1, 1), store(1, 2), look(2, 1, 1)],
    [store(1, 1), store(2, 2, answered=None), look(3, 1, 1), store(4, 3), look(5, 2, 2)],
    [store(1, 1), store(2, 2), look(3, 1, 1, kind="replica-mget")],
    [SHORT, LONG, deadlines(1.5, (1, NEAR), (2, FAR)), deadlines(5, (2, FAR))],
    [store(1, 2, "long-expiry", deadline=FAR, answered=None), deadlines(5)],
    [write(1, 1, answered=None), read(2), message(3, 1), replica_read(4), read(5, 1)],
])
def test_other_keys_and_messages_may_do_what_the_manual_allows(history):
    check_other_keys(history)


LOSSES = [
    ("durability", [store(3, 1), look(7, None, None)]),
    ("durability", [store(1, 1), store(3, 2, "pair-transaction"), look(7, 1, 1)]),
    ("durability", [store(1, 1), store(3, 2, answered=None), look(4, 2, 2), look(7, 1, 1)]),
    ("durability", [store(3, 2, "long-expiry", deadline=FAR), deadlines(7)]),
    ("messages", [write(3, 1, answered=None), message(4, 1), read(7)]),
]


@pytest.mark.parametrize("rule, history", LOSSES + [
    ("atomicity", [store(1, 1), store(2, 2), look(2, 2, 1, kind="replica-mget")]),
    ("origin", [store(1, 1, refusal="NOREPLICAS"), look(2, 1, 1)]),
    ("origin", [deadlines(1, (7, FAR))]),
    ("origin", [write(1, 1, refusal="EXECABORT"), message(2, 1)]),
    ("expiry", [LONG, deadlines(5, (2, -1))]),
    ("expiry", [LONG, deadlines(5, (2, FAR + 1))]),
    ("expiry", [SHORT, deadlines(5, (1, NEAR))]),
    ("messages", [write(1, 1, answered=None), message(2, 1), read(3), read(4, 1)]),
])
def test_a_wrong_key_or_message_is_found(rule, history):
    with pytest.raises(Violation, match=f"^{rule}:"):
        check_other_keys(history)


@pytest.mark.parametrize("rule, history", LOSSES)
def test_only_an_allowance_for_their_time_excuses_other_losses(rule, history):
    check_other_keys(history, Allowance({TAGS[0]}, since=2, began=5, until=6, reason=""))
    with pytest.raises(Violation, match=f"^{rule}:"):
        check_other_keys(history, Allowance({TAGS[0]}, since=5, began=5, until=6, reason=""))


def test_with_async_a_message_promises_nothing():
    check_other_keys([write(1, 1, answered=None), message(2, 1), read(3)], durability="async")


def test_the_default_is_the_mode_that_allows_no_loss():
    assert Mode().in_effect() == ("sync", "always")
    assert Mode("async").in_effect() == ("async", "everysec")
    assert Mode(persistence="none").in_effect() == ("async", "none")


def is_excused(mode, faults, deposed, age=0, node="primary", before=BOTH, after=BOTH):
    """The faults are a second apart. The write is `age` seconds old when the last one begins."""
    def links(victims):
        return [{one, other} for one in victims for other in (before | OTHER_SHARD) - victims]

    timed = [Fault(harm, victims, at, at, links(victims))
             for at, (harm, victims) in enumerate(faults.items())]
    played = Round(timed, {"primary": {TAGS[0]}, node: {TAGS[0]}}, deposed, recovered=10,
                   shards_before=[before, OTHER_SHARD], shards_after=[after, OTHER_SHARD])
    lost = write(timed[-1].began - age, 1)
    lost.node = node
    return any(allowance.covers(lost, lost.answered, missed=11)
               for allowance in played.allowances(Mode(*mode.split())))


@pytest.mark.parametrize("mode, faults, deposed, age, may_be_lost", [
    ("sync always", {Harm.NETWORK: PRIMARY, Harm.POWER: BOTH}, PRIMARY, 0, False),
    ("sync everysec", {Harm.POWER: BOTH}, set(), 1, True),
    ("sync everysec", {Harm.POWER: BOTH}, set(), 3, False),
    ("sync everysec", {Harm.DISK: PRIMARY, Harm.POWER: BOTH}, set(), 3, True),
    ("sync everysec", {Harm.POWER: PRIMARY}, PRIMARY, 0, False),
    ("sync everysec", {Harm.POWER: OTHER_SHARD}, set(), 0, False),
    ("async everysec", {Harm.KILL: BOTH}, PRIMARY, 0, False),
    ("async everysec", {Harm.KILL: PRIMARY}, PRIMARY, 0, False),
    ("async everysec", {Harm.PAUSE: REPLICA, Harm.KILL: PRIMARY}, PRIMARY, 1, True),
    ("async everysec", {Harm.POWER: PRIMARY}, PRIMARY, 0.1, True),
    ("async everysec", {Harm.POWER: PRIMARY}, PRIMARY, 1, False),
    ("async always", {Harm.POWER: BOTH}, set(), 0, False),
    ("async always", {Harm.NETWORK: PRIMARY}, PRIMARY, -1, True),
    ("async always", {Harm.NETWORK: PRIMARY}, PRIMARY, 1, False),
    ("async always", {Harm.NETWORK: PRIMARY}, set(), -1, False),
    ("async always", {Harm.NETWORK: BOTH}, PRIMARY, -1, False),
    ("async always", {Harm.NETWORK: {"other"}, Harm.KILL: PRIMARY}, PRIMARY, 0, False),
    ("async always", {Harm.PAUSE: {"other"}, Harm.KILL: PRIMARY}, PRIMARY, 0, False),
    ("sync always", {Harm.STALLS: BOTH, Harm.NETWORK: PRIMARY}, PRIMARY, -8, False),
    ("async always", {Harm.STALLS: OTHER_SHARD, Harm.NETWORK: PRIMARY}, PRIMARY, -8, True),
    ("async always", {Harm.STALLS: BOTH, Harm.KILL: PRIMARY}, PRIMARY, 0, True),
    ("async always", {Harm.STALLS: BOTH}, set(), -1, False),
    ("async always", {Harm.STALLS: PRIMARY | OTHER_SHARD}, PRIMARY, -1, False),
    ("sync everysec", {Harm.STALLS: BOTH, Harm.POWER: BOTH}, set(), 3, True),
    ("sync everysec", {Harm.STALLS: BOTH, Harm.POWER: BOTH}, set(), 4, False),
    ("sync none", {Harm.KILL: {"primary", "other"}}, PRIMARY, 0, False),
    ("sync always", {Harm.PAUSE: REPLICA, Harm.POWER: PRIMARY}, set(), 0, False),
    ("sync everysec", {Harm.PAUSE: REPLICA, Harm.POWER: PRIMARY}, set(), 0, True),
    ("async none", {Harm.KILL: BOTH}, set(), 100, True),
    ("async none", {Harm.KILL: PRIMARY}, PRIMARY, 0, False),
])
def test_a_mode_may_lose_only_what_the_manual_says(mode, faults, deposed, age, may_be_lost):
    assert is_excused(mode, faults, deposed, age) == may_be_lost


@pytest.mark.parametrize("faults, after, may_be_lost", [
    ({Harm.KILL: ALL_THREE}, ALL_THREE, True),
    ({Harm.KILL: BOTH}, ALL_THREE, False),
    ({Harm.KILL: REPLICA, Harm.POWER: PRIMARY}, ALL_THREE, False),
    ({Harm.PAUSE: {"third"}, Harm.KILL: BOTH}, ALL_THREE, True),
    ({Harm.PAUSE: {"third"}, Harm.KILL: PRIMARY}, ALL_THREE, False),
    ({Harm.PAUSE: {"other"}, Harm.KILL: BOTH}, ALL_THREE, False),
    ({Harm.KILL: BOTH}, BOTH | {"new"}, True),
])
def test_a_surviving_member_keeps_the_writes_unless_it_may_lack_them(faults, after, may_be_lost):
    assert is_excused("sync none", faults, PRIMARY, before=ALL_THREE, after=after) == may_be_lost


def test_a_failover_may_not_lose_the_writes_of_the_successor():
    assert not is_excused("async always", {Harm.NETWORK: PRIMARY}, PRIMARY, -1, node="replica")


def events(*indices, kind="slots_changed"):
    return [{"id": f"cluster-1-{index}-0", "type": kind} for index in indices]


def test_events_may_be_missing_only_at_a_gap():
    assert check_events([events(1, 2), events(4, 5, 6)], [events(2, 3, 4, 5)]) == 3


@pytest.mark.parametrize("watched", [
    events(1, 2, 2, 4), events(1, 4, 2), events(1, 4), events(1, 2, 3, 4),
    events(1, 2, 4, kind="node_added"),
], ids=["twice", "reordered", "missing", "invented", "different"])
def test_a_wrong_event_is_found(watched):
    with pytest.raises(Violation, match="^events:"):
        check_events([watched], [events(1, 2, 4)])


def test_too_little_progress_is_found():
    history = [write(1, 1), write(2, 2, refusal="LOADING"), write(3, 3, answered=None)]
    samples = [events(1), events(1, 2, 3, 4)]
    check_progress(history, ["append"], least=1)
    check_delivery(3, (4, 0), samples)
    successes = collections.Counter(move=1)
    check_jobs(successes, ["move"], LONG_RUN_FAULTS)
    check_jobs(successes, ["handover"], LONG_RUN_FAULTS - 1)
    for claim in (lambda: check_progress(history, ["append"], least=2),
                  lambda: check_jobs(successes, ["move", "handover"], LONG_RUN_FAULTS),
                  lambda: check_delivery(1, (4, 0), samples),
                  lambda: check_delivery(2, (3, 0), samples),
                  lambda: check_delivery(0, (0, 0), [[], []])):
        with pytest.raises(Violation, match="^progress:"):
            claim()


def test_a_fault_counts_as_partial_if_another_has_taken_one_of_its_nodes():
    scene = types.SimpleNamespace(members=["primary", "replica"])
    assert claim_victims("kill-shard", scene, []) == ("kill-shard", scene.members)
    assert claim_victims("kill-shard", scene, ["primary"]) == ("partial kill-shard", ["replica"])


def test_a_seed_repeats_its_faults_and_a_fifth_of_them_are_power_cuts():
    def drawn(seed):
        return list(itertools.islice(itertools.chain.from_iterable(schedule(KINDS, seed)), 500))

    assert drawn(1) == drawn(1) != drawn(2)
    assert set(drawn(1)) == set(KINDS)
    assert collections.Counter(KINDS[name].harm for name in drawn(1))[Harm.POWER] >= 100


def test_a_recovery_may_be_slow_only_while_every_shard_takes_writes():
    def outage(refused):
        recovery = Recovery("round 3", began=0)
        recovery.check_serving([
            Operation(number, 1, "primary", "append", at, at, appends=(at,),
                      refusal="CLUSTERDOWN" if number == 0 and at in refused else None)
            for at in range(56) for number in range(len(TAGS))], now=56)
        return recovery.outage

    assert outage(()) == 1
    assert outage(range(SERVING_SECONDS)) == SERVING_SECONDS
    for refused in range(40), range(5, 45), range(5, 56):
        with pytest.raises(Violation, match="^progress: after round 3"):
            outage(refused)
