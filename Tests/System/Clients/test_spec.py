"""A cluster in three zones keeps the shape of its spec by itself, while clients write."""

import collections
import contextlib
import itertools
import random
import statistics
import time

import pytest

from Tests.System.Support.cluster import SHARDS
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import SLOTS, Client, Router, tags
from Tests.System.Support.servers import DEFAULT_TIMINGS
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import lossless_writes
from Tests.System.Support.zones import (
    QUIET_SECONDS, REPAIR_WAIT, ZONES, ZonedCluster, seconds_of, zone_of)

# The seconds that a repair may take beyond the wait and the copy.
REPAIR_MARGIN = 5
KEYS_PER_BATCH = 5_000


def batches(count):
    for first in range(0, count, KEYS_PER_BATCH):
        yield [(f"key:{number}", b"%0100d" % number)
               for number in range(first, min(count, first + KEYS_PER_BATCH))]


def fill(cluster, count):
    router = Router(cluster)
    for batch in batches(count):
        router(("SET", key, value) for key, value in batch)


def assert_keys(cluster, count):
    """Each key of `fill` has its value, and each replica has the keys of its primary."""
    router = Router(cluster)
    for batch in batches(count):
        values = router(("GET", key) for key, _ in batch)
        assert [key for (key, value), found in zip(batch, values) if found != value] == []
    for shard_id, nodes in cluster.shards().items():
        assert len(nodes) == 1 or cluster.is_equal(shard_id)


@contextlib.contextmanager
def undisturbed_writes(cluster, first_slot=0):
    """As `lossless_writes`, all over the slots. The clients may see nothing but `MOVED`."""
    keys = [tag.strip("{}") for tag in tags(SLOTS)[first_slot::SLOTS // 9]]
    with lossless_writes(cluster, keys=keys, timeout=30) as ledgers:
        yield ledgers
    assert set().union(*(ledger.refusals for ledger in ledgers)) == set()


# --- Repair -------------------------------------------------------------------------------------


def choose_victim(cluster, role, failovers):
    """Five failovers of one shard would block its next one, so the shards take turns."""
    shards = cluster.shards()
    if role == "leader":
        victim = wait_until(cluster.leader, "a leader")
    elif role == "primary":
        victim = shards[min(shards, key=failovers.__getitem__)][0]
    else:
        victim = random.choice(list(shards.values()))[1]
    failovers[victim.shard_id] += shards[victim.shard_id][0] is victim
    return victim


def replace(cluster, victim, spare):
    """Kills the victim. Returns the seconds until its shard is whole, and those of the copy."""
    shard_id, earlier = victim.shard_id, cluster.steps()
    whole = (cluster.copies(shard_id) - {victim.id}) | {spare.id}
    began = time.monotonic()
    cluster.lose(victim)
    wait_until(lambda: cluster.copies(shard_id) == whole, "a whole shard", 60, cluster)
    seconds = time.monotonic() - began
    cluster.await_removal(victim)
    cluster.await_shape()
    steps = [job for key, job in cluster.steps("membership").items() if key not in earlier]
    # The spare is added, and the victim is removed. The second step takes no time.
    assert [(job["state"], job["goal"]) for job in steps] == [("succeeded", "copies")] * 2, steps
    return seconds, max(map(seconds_of, steps))


class FoundedCluster(ZonedCluster):
    """Its nodes form and join it by themselves."""

    def launch(self):
        founders = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.settings |= {"founders": founders, "replicas_per_shard": self.replicas_per_shard}
        super().launch()

    def bootstrap(self):
        """A founder is ready only when the cluster is formed."""

    def join(self, node, primary=None):
        """A later node is ready only when it has joined."""


@pytest.mark.parametrize("kind", [ZonedCluster, FoundedCluster], ids=["bootstrap", "founders"])
def test_a_new_cluster_repairs_itself_at_the_defaults(kind):
    """Nobody sets a spec or a setting, so this takes the default wait of a minute."""
    with kind(replicas=1, has_spec=True, timeouts=DEFAULT_TIMINGS) as cluster:
        fill(cluster, 1_000)
        cluster.await_shape()
        assert cluster.steps() == {}, "the autopilot agrees with the first layout"
        victim = cluster.primaries()[-1]
        shard_id, survivors = victim.shard_id, cluster.copies(victim.shard_id) - {victim.id}
        cluster.lose(victim)
        cluster.wait("--allow-down", seconds=30)
        assert cluster.copies(shard_id) == survivors
        [spare] = cluster.add_spares(zone_of(victim))
        wait_until(lambda: cluster.copies(shard_id) == survivors | {spare.id}, "a whole shard", 90,
                   cluster)
        cluster.await_removal(victim)
        cluster.await_shape()
        assert len(cluster.steps("membership")) == 2
        assert_keys(cluster, 1_000)


def test_a_node_that_is_lost_for_good_is_replaced_in_time(size, pytestconfig):
    rounds, count = size(20, 3), 5_000 if pytestconfig.option.small else 300_000
    failovers, overheads = collections.Counter(), []
    with ZonedCluster(replicas=1, timeouts=DEFAULT_TIMINGS) as cluster:
        fill(cluster, count)
        cluster.specify()
        cluster.await_shape()
        with lossless_writes(cluster) as ledgers:
            for turn, role in zip(range(rounds), itertools.cycle(("primary", "replica", "leader"))):
                victim = choose_victim(cluster, role, failovers)
                [spare] = cluster.add_spares(zone_of(victim))
                for ledger in ledgers:
                    ledger.client.servers[spare.address] = spare
                    ledger.await_writes(10)
                cluster.wait()
                seconds, copy = replace(cluster, victim, spare)
                overheads.append(seconds - REPAIR_WAIT - copy)
                report(f"kill {turn + 1} of {rounds}, {role}: the shard is whole after "
                       f"{seconds:.2f} s, of which the copy took {copy:.2f} s")
        assert_keys(cluster, count)
        assert set(cluster.members()) == {node.address for node in cluster.nodes}
    report(f"beyond the wait and the copy: median {statistics.median(overheads):.2f} s, "
           f"at most {max(overheads):.2f} s; the bar is {REPAIR_MARGIN} s")
    assert max(overheads) <= REPAIR_MARGIN


def test_a_node_that_is_back_within_the_wait_is_not_replaced():
    wait = 10
    with ZonedCluster(replicas=1, timeouts=DEFAULT_TIMINGS) as cluster:
        fill(cluster, KEYS_PER_BATCH)
        # The first node takes the requests.
        victim = next(nodes[1] for nodes in cluster.shards().values()
                      if nodes[1] is not cluster.nodes[0])
        [spare] = cluster.add_spares(zone_of(victim))
        cluster.specify(repair_wait_ms=wait * 1_000, modes={"primaries": "off"})
        cluster.await_shape()
        shards = cluster.shards()
        with victim.killed():
            wait_until(lambda: cluster.members()[victim.address]["health"] == "dead", "its death")
            deadline = time.monotonic() + wait
            cluster.assert_quiet()
            assert "waiting" in [blocker["code"] for blocker in cluster.plan()["blockers"]]
        cluster.await_shape()
        # The end of the wait must not start a repair either.
        time.sleep(max(0, deadline - time.monotonic()) + QUIET_SECONDS)
        assert cluster.steps() == {}
        assert cluster.shards() == shards
        assert cluster.is_spare(spare)
        assert_keys(cluster, KEYS_PER_BATCH)


def test_a_node_that_is_back_after_its_removal_becomes_a_spare():
    with ZonedCluster(replicas=1) as cluster:
        fill(cluster, KEYS_PER_BATCH)
        cluster.specify()
        cluster.await_shape()
        victim = cluster.primaries()[-1]
        [spare] = cluster.add_spares(zone_of(victim))
        replace(cluster, victim, spare)
        victim.start()
        cluster.nodes.append(victim)
        wait_until(lambda: cluster.is_spare(victim), "the node is a spare", 60, cluster)
        cluster.await_shape()
        # It can repair its former shard, and brings no old key along.
        replace(cluster, spare, victim)
        assert_keys(cluster, KEYS_PER_BATCH)


# --- Shape --------------------------------------------------------------------------------------


def change_leader(cluster):
    former = wait_until(cluster.leader, "a leader")
    wait_until(lambda: cluster.leader() not in (former, None)
               or cluster.post("/v1/raft/transfer_leadership", {}), "a transfer of leadership")
    wait_until(lambda: cluster.leader() not in (former, None), "another leader")


def reshape(cluster, shards, replicas):
    """One request. The leader changes after the first step, and again when slots begin to move."""
    earlier, began = cluster.steps().keys(), time.monotonic()
    cluster.specify(shards=shards, replicas_per_shard=replicas)
    wait_until(lambda: cluster.steps().keys() - earlier, "the first step")
    change_leader(cluster)
    assert not wait_until(cluster.plan, "a plan")["is_converged"], "the successor has no work left"
    wait_until(lambda: cluster.steps("migration").keys() - earlier, "a migration", 120)
    change_leader(cluster)
    cluster.await_shape(300)
    report(f"{shards} shards of {replicas + 1} nodes after {time.monotonic() - began:.1f} s and "
           f"{len(cluster.steps().keys() - earlier)} steps")


def assert_shape(cluster, shard_count, replicas):
    shards = list(cluster.shards().values())
    zones = [[zone_of(node) for node in nodes] for nodes in shards]
    assert [(len(each), len(set(each))) for each in zones] == [(replicas + 1,) * 2] * shard_count
    slot_counts = collections.Counter(cluster.owners()).values()
    assert max(slot_counts) - min(slot_counts) <= shard_count

    def crowding(primaries):
        return max(collections.Counter(primaries).values())

    # No other choice of primaries among these members is spread better.
    assert crowding(each[0] for each in zones) == min(map(crowding, itertools.product(*zones)))
    for node in set(cluster.nodes).difference(*shards):
        wait_until(lambda: cluster.is_spare(node), f"{node.address} is an empty spare")


def test_one_request_grows_the_cluster_and_one_shrinks_it(size):
    count = size(300_000, 5_000)
    with ZonedCluster(replicas=1) as cluster:
        fill(cluster, count)
        cluster.add_spares(*ZONES * 3)
        for number, shape in enumerate(((5, 2), (3, 1))):
            # A ledger begins at 1, so each round needs keys of its own.
            with undisturbed_writes(cluster, first_slot=number) as ledgers:
                reshape(cluster, *shape)
            assert any(len(ledger.last) > 1 for ledger in ledgers), "no client was redirected"
            assert_shape(cluster, *shape)
            assert_keys(cluster, count)
            cluster.assert_quiet()
        assert len(cluster.members()) == 15


def test_advice_is_followed_only_when_the_plan_is_applied():
    with ZonedCluster() as cluster:
        fill(cluster, KEYS_PER_BATCH)
        spares = cluster.add_spares(*ZONES)
        cluster.specify(modes={"shape": "advise", "primaries": "advise"})
        time.sleep(QUIET_SECONDS)
        plan = cluster.plan()
        assert not plan["is_converged"]
        assert [step["action"] for step in plan["steps"]] == ["add_replica"] * SHARDS
        assert cluster.steps() == {}
        assert all(map(cluster.is_spare, spares))

        assert cluster.operate("/v1/cluster/plan")["kind"] == "plan"
        assert cluster.plan()["is_converged"]
        cluster.await_health()
        assert_shape(cluster, SHARDS, 1)
        assert_keys(cluster, KEYS_PER_BATCH)

        # The plan was applied once, so the next difference is only advice again.
        cluster.specify(replicas_per_shard=0, modes={"shape": "advise", "primaries": "advise"})
        cluster.assert_quiet()
        assert [step["action"] for step in cluster.plan()["steps"]] == ["release_replica"] * SHARDS


def test_a_leaving_primary_is_emptied():
    with ZonedCluster(replicas=1) as cluster:
        fill(cluster, KEYS_PER_BATCH)
        cluster.specify()
        cluster.await_shape()
        leaving = cluster.primaries()[0]
        shard_id = leaving.shard_id
        [spare] = cluster.add_spares(zone_of(leaving))
        with undisturbed_writes(cluster):
            cluster.call("PATCH", f"/v1/nodes/{leaving.id}", {"is_leaving": True})
            wait_until(lambda: cluster.is_spare(leaving), "the node is empty", 60, cluster)
            assert spare.id in cluster.copies(shard_id)
            cluster.await_shape()
        assert_shape(cluster, SHARDS, 1)
        assert_keys(cluster, KEYS_PER_BATCH)

        # It gets nothing, even where a copy is missing.
        cluster.specify(replicas_per_shard=2)
        cluster.assert_quiet()
        assert "needs_nodes" in [blocker["code"] for blocker in cluster.plan()["blockers"]]


# --- Load ---------------------------------------------------------------------------------------

WINDOW_SECONDS = 5
HOT_SLOTS = 48
LOAD_BAR = 1.15


class ZipfLoad(Repeater):
    """Asks the first slots, the nth of them 1/n as often as the first. All requests cost the same
    processor time, so their number is a measure of load that the cluster has no part in."""

    SCRIPT = "for _ = 1, 50000 do end"

    def __init__(self, servers):
        super().__init__()
        # Each slot has a client, so that only a move redirects.
        self.clients = {tag: Client(servers) for tag in tags(HOT_SLOTS)}
        turns = [tag for rank, tag in enumerate(self.clients, 1) for _ in range(100 // rank)]
        self.turns = itertools.cycle(random.sample(turns, len(turns)))
        # The tag of each request, and who has served it.
        self.served = []

    def step(self):
        client = self.clients[tag := next(self.turns)]
        client("EVAL", self.SCRIPT, 1, tag)
        self.served.append((tag, client.server))

    def imbalance(self):
        """Counts for a window: the hottest shard over the larger of mean and hottest slot."""
        first = len(self.served)
        time.sleep(WINDOW_SECONDS)
        if not (served := self.served[first:]):
            raise Failure("no request was served for a whole window")
        slot, shard = (max(collections.Counter(column).values()) for column in zip(*served))
        return shard / max(len(served) / SHARDS, slot)


class MoveCounter(Repeater):
    """Counts how often each slot changes its owner."""

    def __init__(self, cluster):
        super().__init__(pause=0.2)
        self.cluster = cluster
        self.owners = cluster.owners()
        self.moves = collections.Counter()

    def step(self):
        former, self.owners = self.owners, self.cluster.owners()
        self.moves.update(slot for slot in range(SLOTS) if former[slot] is not self.owners[slot])


def test_a_skewed_load_is_spread_and_no_slot_moves_twice(size):
    with ZonedCluster() as cluster:
        fill(cluster, KEYS_PER_BATCH)
        with MoveCounter(cluster) as counter, ZipfLoad(cluster.nodes) as load:
            before, began = load.imbalance(), time.monotonic()
            assert before > 2
            cluster.specify(replicas_per_shard=0, modes={"load": "auto"},
                            balance={"measure": "cpu", "window_ms": WINDOW_SECONDS * 1_000})
            wait_until(lambda: load.imbalance() <= LOAD_BAR, "an even load", 120, cluster)
            seconds = time.monotonic() - began
            after = max(load.imbalance() for _ in range(size(12, 1)))
            cluster.await_shape()
        report(f"the hottest shard went from {before:.2f} to {after:.2f} of the ideal within "
               f"{seconds:.0f} s; {len(counter.moves)} slots have moved, in "
               f"{len(cluster.steps('migration'))} migrations")
        assert after <= LOAD_BAR
        assert [slot for slot, count in counter.moves.items() if count > 1] == []
        assert {job["goal"] for job in cluster.steps().values()} == {"load"}
        assert_keys(cluster, KEYS_PER_BATCH)
