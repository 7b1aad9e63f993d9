"""At default settings, a cluster whose machines stall is slow, but refuses nothing."""

import contextlib
import time

import pytest

from Tests.System.Support.hosted import DEFAULT_LEASE_MS, HostedCluster
from Tests.System.Support.processes import entered, paused_together, stalling, wait_until
from Tests.System.Support.workloads import lossless_writes

# In seconds.
REPLY_TIMEOUT, WARM_UP = 5, 30
# A failover that a fault causes may come after its end.
AFTERMATH_SECONDS = 5


@pytest.fixture
def cluster():
    with HostedCluster() as cluster:
        wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
        yield cluster


@contextlib.contextmanager
def without_failover(cluster):
    before = cluster.failovers()
    yield
    time.sleep(AFTERMATH_SECONDS)
    assert cluster.failovers() == before


@contextlib.contextmanager
def undisturbed_writes(cluster):
    with lossless_writes(cluster, timeout=REPLY_TIMEOUT) as ledgers, without_failover(cluster):
        yield
    assert [ledger.refusals for ledger in ledgers] == [set()] * len(ledgers)


def test_one_pause_of_all_nodes_causes_no_error_and_no_failover(cluster):
    with undisturbed_writes(cluster), paused_together(cluster.nodes):
        time.sleep(4)


def test_lasting_stalls_raise_the_lease_and_then_cause_no_error(cluster, size):
    assert cluster.effective_lease_ms() == DEFAULT_LEASE_MS
    with stalling(cluster.nodes, 0.8):
        with lossless_writes(cluster, timeout=REPLY_TIMEOUT, keys=["warm-up"]):
            time.sleep(WARM_UP)
        assert cluster.effective_lease_ms() > DEFAULT_LEASE_MS
        assert cluster.nodes[0].metric("ember_lease_seconds") > DEFAULT_LEASE_MS / 1_000
        assert cluster.findings("lease_raised")
        with undisturbed_writes(cluster):
            time.sleep(size(120, 20))


def test_no_shard_fails_over_when_all_disks_stall(cluster):
    with (lossless_writes(cluster, timeout=REPLY_TIMEOUT), without_failover(cluster),
          entered(node.host.stalled_disk() for node in cluster.nodes)):
        time.sleep(16)


def test_a_longer_lease_outlasts_a_break_of_the_network(cluster):
    """failover.md advises it for work on the network. Clients still reach all nodes."""
    seconds = 3
    cluster.configure(lease_ms=2 * seconds * 1_000)
    cluster.wait()
    nodes = f"{{ {', '.join(node.host.address for node in cluster.nodes)} }}"
    with undisturbed_writes(cluster):
        time.sleep(1)
        with cluster.network.dropping(f"ip saddr {nodes} ip daddr {nodes}"):
            time.sleep(seconds)
