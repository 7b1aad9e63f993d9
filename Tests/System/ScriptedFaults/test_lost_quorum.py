"""Nodes that a recovery names as lost were only cut off. They return, and give way."""

import contextlib
import datetime
import itertools
import subprocess
import time

import pytest
import redis

from Tests.System.Support.hosted import HostedCluster
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import Client, slot_of
from Tests.System.Support.servers import with_archive
from Tests.System.Support.tools import product, report
from Tests.System.Support.workloads import KEYS, Ledger, writers

# The limits of lost-quorum.md, in seconds. The first comes on top of `max_lease_ms`.
RECOVERY_LIMIT = 10
FENCE_LIMIT = 2


class Stray(Repeater):
    """A client that stays with one node, and writes to it for as long as the node lets it."""

    def __init__(self, node, tag):
        super().__init__(pause=0.005)
        self.connection = node.connect()
        self.key = f"{{{tag}}}diverged"
        self.acknowledged_at = None

    def step(self):
        # A primary that gives way closes the connections whose writes still wait for its disk.
        with contextlib.suppress(redis.ConnectionError):
            if self.connection.attempt("SET", self.key, 1) == b"OK":
                self.acknowledged_at = time.monotonic()

    def await_write(self):
        now = time.monotonic()
        wait_until(lambda: (self.acknowledged_at or 0) > now, f"a write of {self.key}", 30)


def choose_lost(cluster):
    """One voter of each shard, its primary if possible. Three of five voters are a quorum."""
    wait_until(lambda: len(cluster.voters()) == 5, "five voters", 60)
    voters = cluster.voters()
    return [next(node for node in members if node in voters)
            for members in cluster.shards().values()]


def partition(cluster, lost, survivors):
    """One rule cuts all links, so that they all return at the same moment."""
    links = [*itertools.product(lost, survivors), *itertools.product(survivors, lost)]
    pairs = [f"{source.host.address} . {target.host.address}" for source, target in links]
    return cluster.network.dropping(f"ip saddr . ip daddr {{ {', '.join(pairs)} }}")


def recover(lost, survivors):
    """Returns the seconds from the accepted request until the survivors serve all slots."""
    def request():
        began = time.monotonic()
        survivors[0].call("POST", "/v1/quorum_recoveries", {"lost_node_ids": ids})
        return began

    ids = [node.id for node in lost]
    began = wait_until(request, "the request is accepted", 30, interval=0.5)
    for tag in KEYS:
        wait_until(lambda: any(node.takes_write(tag) for node in survivors), f"{tag} is served", 60)
    return time.monotonic() - began


def diverged_writes(cluster, node):
    """The commands that bring back what the node has set aside."""
    entries = cluster.get(f"/v1/set_aside?node_id={node.id}")["set_aside"]
    export = product("ember-node"), "--data-dir", node.data, "--export-set-aside"
    return b"".join(subprocess.run([*export, entry["id"]], check=True, capture_output=True).stdout
                    for entry in entries if entry["reason"] == "diverged")


@pytest.mark.parametrize("durability", ["async", "sync"])
def test_nodes_that_were_only_cut_off_stop_serving_and_rejoin(durability):
    with HostedCluster(durability=durability) as cluster, contextlib.ExitStack() as clients:
        lost = choose_lost(cluster)
        survivors = [node for node in cluster.nodes if node not in lost]
        for node in lost:
            cluster.single_out(node)
        max_lease = cluster.get("/v1/cluster/config")["max_lease_ms"] / 1e3
        owners = cluster.owners()
        strays = {owner: Stray(owner, tag) for tag in KEYS
                  if (owner := owners[slot_of(tag)]) in lost}
        assert len(strays) >= 2

        with partition(cluster, lost, survivors):
            seconds = recover(lost, survivors)
            report(f"all slots were served {seconds:.2f} s after the request")
            assert seconds < RECOVERY_LIMIT + max_lease
            ledgers = clients.enter_context(writers(survivors, Ledger))
            # Until the two sides meet, these slots have two primaries.
            for stray in strays.values():
                clients.enter_context(stray).await_write()
            contact = time.monotonic()
        time.sleep(2 * FENCE_LIMIT)
        clients.close()
        seconds = max(stray.acknowledged_at for stray in strays.values()) - contact
        report(f"the last stray write was acknowledged {seconds:.2f} s after the contact")
        assert seconds < FENCE_LIMIT

        cluster.await_shape()
        report(f"the cluster was healthy within {time.monotonic() - contact:.1f} s of the contact")
        assert all(cluster.is_equal(shard_id) for shard_id in cluster.shards())
        assert [ledger.audit(cluster) for ledger in ledgers] == [([], 0)] * len(KEYS)
        for node, stray in strays.items():
            assert Client(cluster.nodes)("GET", stray.key) is None
            assert stray.key.encode() in diverged_writes(cluster, node)


def await_archive(node):
    """Waits until the archive can restore the present, as far as the node's side knows."""
    def archived_until():
        windows = node.get("/v1/archive")["windows"]
        return datetime.datetime.fromisoformat(windows[-1]["end_at"]).timestamp() if windows else 0

    # Each shard is restored to its last timestamp before a time, and timestamps are 0.1 s apart.
    goal = time.time() + 1
    wait_until(lambda: archived_until() > goal, "the window reaches the present", 60)


def test_the_survivors_take_the_archive_from_the_side_that_was_cut_off(tmp_path):
    def archived_key_count():
        await_archive(survivors[0])
        job = survivors[0].call("POST", "/v1/archive/verify?wait=60s", {"at": "latest"})
        return job["archive"]["key_count"]

    def write(prefix, count):
        client = Client(survivors)
        for number in range(count):
            wait_until(lambda key=f"{prefix}{number}": client("SET", key, 1), "a write", 30)
        return sum(node.ask("DBSIZE") for node in set(cluster.owners()))

    with HostedCluster(durability="async", **with_archive(tmp_path)) as cluster:
        lost = choose_lost(cluster)
        survivors = [node for node in cluster.nodes if node not in lost]
        cluster.nodes = survivors + lost
        await_archive(survivors[0])
        with partition(cluster, lost, survivors):
            # The side with most voters fails its shards over, and goes on archiving.
            for key in (f"{{{tag}}}stray" for tag in KEYS):
                wait_until(lambda key=key: any(node.takes_write(key) for node in lost),
                           f"the other side writes {key}", 60)
            await_archive(lost[0])
            recover(lost, survivors)
            assert write("during", 20) == archived_key_count()
            wait_until(lambda: lost[0].get("/v1/archive")["state"] == "diverged",
                       "the other side has stopped archiving", 30)
        cluster.await_shape()
        assert write("after", 20) == archived_key_count()
        assert not [finding for finding in cluster.get("/v1/cluster/findings")["findings"]
                    if finding["code"].startswith("archive_")]
