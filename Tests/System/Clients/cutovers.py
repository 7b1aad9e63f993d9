"""Holds the cutover of an import at a known step, so that a test can disturb it there."""

import contextlib
import socket
import time

from Tests.System.Clients.moves import is_paused
from Tests.System.Support.cluster import Cluster, Group
from Tests.System.Support.processes import HOST, wait_until
from Tests.System.Support.servers import Peer, PeerSentinel

# The short pause ends within this time after its last renewal.
LAPSE_SECONDS = 15


@contextlib.contextmanager
def cluster_with_runner():
    """Three primaries, and a last node without slots that runs the imports."""
    with Cluster(shards=3) as cluster:
        (runner,) = cluster.add_blank(1)
        cluster.join(runner)
        runner.wait()
        yield cluster


@contextlib.contextmanager
def frozen(node):
    """The block begins when all threads have stopped, which can take long on a busy machine."""
    def has_stopped():
        return all("\nState:\tT" in path.read_text() for path in node.proc.glob("task/*/status"))

    with node.suspended():
        wait_until(has_stopped, "the node has stopped", interval=0.005)
        yield


class WatchedSource(Group):
    """A primary with one key, its replica, and a sentinel that knows both and cannot fail over.

    Its import also names a sentinel that never answers. Each report on the source then takes two
    seconds, so that no step of a cutover is too short to be seen.
    """

    def launch(self):
        self.primary = Peer(cluster_enabled="no")
        self.start_all([self.primary])
        self.primary.ask("SET", "key", "value")
        self.replica = self.add_replica()
        self.sentinel = PeerSentinel(self.primary, quorum=2)
        self.start_all([self.sentinel])
        wait_until(lambda: self.sentinel.knows(1, 0), "the sentinel knows the replica", 30)
        port = self.stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1]
        addresses = [self.sentinel.address, f"{HOST}:{port}"]
        self.request = {"sentinel": {"name": "mymaster", "addresses": addresses}}

    def add_replica(self):
        replica = Peer(cluster_enabled="no", replicaof=f"{HOST} {self.primary.port}")
        self.start_all([replica])
        wait_until(replica.is_linked, "the replica follows", 30)
        return replica

    def await_failover(self, replica):
        """Allows one failover. A second one could discard what clients write to the replica."""
        self.sentinel.ask("SENTINEL", "SET", "mymaster", "quorum", 1)
        wait_until(lambda: self.sentinel.names(replica), "the failover", 90)
        self.sentinel.ask("SENTINEL", "SET", "mymaster", "quorum", 2)


class Import:
    """An import that the last node of the cluster runs. Requests go to the first node."""

    def __init__(self, cluster, request):
        self.cluster = cluster
        self.runner = cluster.nodes[-1]
        self.job = self.runner.call("POST", "/v1/imports", request)
        self.path = f"/v1/operations/{self.job['id']}"

    def following(self):
        wait_until(self.get, "the first node knows the import", 30)
        self.cluster.await_following(self.job, 90, keys_behind=1_000)
        return self

    def get(self):
        return self.cluster.get(self.path)

    def post(self, step):
        return self.cluster.post(f"{self.path}/{step}")

    def await_phase(self, phase):
        wait_until(lambda: self.runner.get(self.path)["phase"] == phase, f"the phase {phase}", 90)

    def await_blocker(self, text, seconds=90):
        wait_until(lambda: text in str(self.get()["blockers"]), f"the blocker '{text}'", seconds)

    def await_end(self):
        wait_until(lambda: self.get()["state"] != "running", "the import ends", 90)
        return self.get()

    def await_outcome(self):
        """The operation when it has ended, or when its cutover was given up."""
        def outcome():
            job = self.get()
            is_open = job["phase"] in ("cutting_over", "finishing") and job["state"] == "running"
            return not is_open and job

        return wait_until(outcome, "the cutover ends", 90)

    def cut_over(self):
        self.post("cutover")
        job = self.await_outcome()
        assert job["state"] == "succeeded", job
        return job

    @contextlib.contextmanager
    def in_short_pause(self, source):
        """A cutover cannot go on while a frozen primary does not confirm that it has the keys."""
        with frozen(self.cluster.nodes[1]):
            wait_until(lambda: self.post("cutover"), "the cutover begins", 30)
            wait_until(lambda: is_paused(source), "the source is paused", 30)
            assert self.get()["phase"] == "cutting_over"
            yield

    @contextlib.contextmanager
    def in_long_pause(self):
        """The same in the last round. The source must be a `WatchedSource`."""
        self.post("cutover")
        self.await_phase("finishing")
        # The pause is sent at once, and the drain begins two seconds later.
        time.sleep(0.5)
        with frozen(self.cluster.nodes[1]):
            yield


def await_lapse(source):
    """Returns the seconds until a write gets through. Nobody asks the source for that."""
    began = time.monotonic()
    assert not is_paused(source, LAPSE_SECONDS)
    assert "cmdstat_client|unpause" not in source.info("commandstats")
    return time.monotonic() - began


def key_count(cluster):
    return sum(node.ask("DBSIZE") for node in cluster.nodes if node.child)
