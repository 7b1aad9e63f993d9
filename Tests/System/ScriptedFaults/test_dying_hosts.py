"""A machine that fails slowly does not take the only copy of its shard with it."""

import contextlib
import copy
import time

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.machines import power_cut
from Tests.System.Support.processes import wait_until
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import KEYS, lossless_writes

LOSS_PERCENT = 30
SICK_SECONDS = 4


@contextlib.contextmanager
def dying(node):
    """The machine drops packets in both directions, and then is gone until the block ends.

    Gives the time of its end.
    """
    host = node.host
    sent = f"ip saddr {host.address} numgen random mod 100 lt {LOSS_PERCENT}"
    with contextlib.ExitStack() as absence:
        with host.losing_packets(LOSS_PERCENT), host.network.dropping(sent):
            time.sleep(SICK_SECONDS)
            ended = time.monotonic()
            absence.enter_context(power_cut(node))
        yield ended


def seconds_until_write(ledger, victim, since, limit):
    """How long after `since` another node acknowledged a new write; None if none did."""
    def resumed():
        write = ledger.last.get(ledger.owner)
        return ledger.owner is not victim and write.sent > since and write.acknowledged

    try:
        return wait_until(resumed, "a write", limit, interval=0.01) - since
    except Failure:
        return None


def lost_so_far(cluster, ledger):
    """Audits a ledger that goes on writing."""
    kept = ledger.kept.copy()
    snapshot = copy.copy(ledger)
    snapshot.kept = kept
    return snapshot.audit(cluster)[0]


def recover(cluster, ledger):
    cluster.await_shape(120)
    cluster.acknowledge_failovers()
    ledger.await_writes(50)
    return ledger.owner


def test_a_dying_primary_is_replaced_by_its_only_replica(size):
    trials, waits = size(20, 4), []
    with HostedCluster(1, 1, spares=1) as cluster, \
            lossless_writes(cluster, keys=KEYS[:1]) as [ledger]:
        for trial in range(trials):
            primary = cluster.single_out(recover(cluster, ledger))
            # The leader is each of the other nodes in turn, and the primary itself.
            cluster.make_leader(cluster.nodes[trial % 3])
            with dying(primary) as ended:
                waits.append(seconds_until_write(ledger, primary, ended, 10))
            # The final audit finds the losses of a stale replica that was promoted.
        recover(cluster, ledger)
    report(f"seconds until writes resumed: {[wait and round(wait, 1) for wait in waits]}")
    assert waits.count(None) <= trials // 10


def test_two_replicas_outlive_any_dying_machine(size):
    waits = []
    with HostedCluster(1, 2) as cluster, \
            lossless_writes(cluster, keys=KEYS[:1]) as [ledger]:
        for trial in range(size(20, 4)):
            primary = recover(cluster, ledger)
            replica = next(node for node in cluster.nodes if node is not primary)
            victim = cluster.single_out(replica if trial % 2 else primary)
            cluster.make_leader(cluster.nodes[trial % 3])
            with dying(victim) as ended:
                waits.append(seconds_until_write(ledger, victim, ended, 10))
                assert waits[-1] is not None
                # The victim's disk is not there, so the others must have every write.
                assert not lost_so_far(cluster, ledger)
        recover(cluster, ledger)
    report(f"seconds until writes resumed: {[round(wait, 1) for wait in waits]}")
    assert max(waits) < 5


def test_a_lost_replica_stalls_writes_for_about_a_second(size):
    waits = []
    with HostedCluster(1, 1, spares=1) as cluster, \
            lossless_writes(cluster, keys=KEYS[:1], timeout=10) as [ledger]:
        for trial in range(size(10, 2)):
            primary = recover(cluster, ledger)
            replica = cluster.single_out(cluster.member(primary.shard_id, "replica"))
            cluster.make_leader(cluster.nodes[trial % 2])
            ledger.longest_wait = 0
            with power_cut(replica):
                ledger.await_writes(50)
                waits.append(ledger.longest_wait)
        recover(cluster, ledger)
        report(f"seconds for which writes stalled: {[round(wait, 2) for wait in waits]}")
        assert max(waits) < 2
