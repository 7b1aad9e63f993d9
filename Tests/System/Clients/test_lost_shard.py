"""While an application increments, appends and reads keys of all shards, whole shards are killed
and recovered by one request. The result is compared with the application's ledger."""

import contextlib
import datetime
import subprocess
import sys
import time

import pytest

from Tests.System.Support.buckets import Bucket, BucketCluster, BucketProxy
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import Client
from Tests.System.Support.tools import REPOSITORY, report

LEDGER = REPOSITORY / "Tests/IntegrationTests/Fixtures/ledger.py"
# In seconds: the writes that the loss of a shard may cost, and the outage of the bucket.
MISSING_BAR = 5
OUTAGE = 60
# The third shard has these keys besides, so that its restore takes long enough to be disturbed.
BALLAST_COUNT = 300_000
BALLAST = "for n = 1, ARGV[1] do redis.call('SET', KEYS[1] .. n, n) end"
BALLAST_TAGS = ["{a}", "{d}", "{e}"]


class Application:
    """Runs the ledger's program, which the pages of the manual use too."""

    def __init__(self, cluster, directory):
        self.path = directory / "ledger"
        self.ports = [str(node.port) for node in cluster.nodes]

    def __enter__(self):
        self.child = subprocess.Popen([sys.executable, LEDGER, "run", self.path, *self.ports])
        self.await_progress()
        return self

    def __exit__(self, *_):
        self.child.terminate()
        self.child.wait()

    def await_progress(self):
        def count():
            return self.path.read_text().count("reply") if self.path.exists() else 0

        before = count()
        wait_until(lambda: count() > before + 1000, "1,000 acknowledged requests", 60, interval=0.2)

    def check(self, node, job, lost_at):
        """Only writes to the lost slots between the restored time and the loss may be missing."""
        self.await_progress()
        self.__exit__()
        losses = []
        for shard in job["shard_recovery"]["shards"]:
            restored = datetime.datetime.fromisoformat(shard["at"]).timestamp()
            killed = lost_at[shard["shard_id"]]
            report(f"the restored time is {killed - restored:.2f} s before the loss")
            assert killed - restored < MISSING_BAR
            slots = ",".join(f"{each['start']}-{each['end']}" for each in shard["slots"])
            losses += [str(restored), str(killed), slots]
        command = [sys.executable, LEDGER, "check", self.path, str(node.port), *losses]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        report(result.stdout.strip())
        assert result.returncode == 0, result.stderr


@pytest.fixture(scope="module")
def bucket():
    with Bucket() as server, BucketProxy(server) as proxy:
        yield proxy


def shard_of(node):
    return node.get("/v1/nodes/self")["shard_id"]


def destroy(cluster, *nodes):
    """Returns the time after which no write was acknowledged by these nodes."""
    for node in nodes:
        node.kill()
        cluster.nodes.remove(node)
    return time.time()


def await_tolerance(cluster, count):
    def is_stable():
        raft = cluster.get("/v1/raft")
        return raft["failure_tolerance"] >= count and not raft["is_joint"]

    wait_until(is_stable, f"voters that survive {count} failures", 60)


def request(cluster, shards):
    """The request is refused until the cluster has noticed the loss."""
    began = time.monotonic()
    job = wait_until(lambda: cluster.post("/v1/shard_recoveries", {"shard_ids": shards}),
                     "the request is accepted", 30, interval=0.2)
    return job, began


def await_writing(cluster):
    """Returns when the restore has begun to write, and has not finished."""
    def restore():
        return next(iter(cluster.list("/v1/restores", "operations")), {})

    wait_until(lambda: restore().get("phase") in ("writing", "done"), "the restore", 60,
               interval=0.01)
    assert restore()["phase"] == "writing"


def kill_leader(cluster, *_):
    await_writing(cluster)
    destroy(cluster, cluster.leader())


def kill_receiver(cluster, job, _):
    target = cluster.member(job["shard_recovery"]["shards"][0]["targets"][0]["shard_id"])
    await_writing(cluster)
    destroy(cluster, target)


def fail_bucket(cluster, job, bucket):
    wait_until(lambda: cluster.list("/v1/restores", "operations"), "the restore", 60, interval=0.01)
    bucket.denied = "."
    time.sleep(OUTAGE)
    assert cluster.operation(job)["state"] == "running"
    bucket.denied = None


@pytest.mark.parametrize("fault", [None, kill_leader, kill_receiver, fail_bucket])
def test_one_request_recovers_a_shard_under_load(bucket, fault, tmp_path):
    with BucketCluster(bucket, 3, 1, has_spec=True) as cluster:
        for spare in cluster.add_blank(2):
            cluster.join(spare)
        for tag in BALLAST_TAGS:
            Client(cluster.nodes)("EVAL", BALLAST, 1, tag, BALLAST_COUNT // len(BALLAST_TAGS))
        cluster.await_window()
        await_tolerance(cluster, 2)
        with Application(cluster, tmp_path) as application:
            primary = cluster.primaries()[2]
            shard = shard_of(primary)
            lost_at = destroy(cluster, cluster.replicas()[primary], primary)
            if fault:
                wait_until(cluster.leader, "a leader", 30)
                await_tolerance(cluster, 1)
            job, began = request(cluster, [shard])
            if fault:
                fault(cluster, job, bucket)
            job = cluster.finish(job, 120)
            report(f"the recovery took {time.monotonic() - began:.1f} s")
            application.check(cluster.nodes[0], job, {shard: lost_at})
        last = BALLAST_COUNT // len(BALLAST_TAGS)
        assert all(Client(cluster.nodes)("GET", f"{tag}{last}") for tag in BALLAST_TAGS)
        assert shard not in [node["shard_id"] for node in cluster.list("/v1/nodes", "nodes")]


def test_the_request_waits_for_a_bucket_that_has_failed_before_it(bucket, tmp_path):
    with BucketCluster(bucket, 3) as cluster, Application(cluster, tmp_path) as application:
        cluster.await_window()
        application.await_progress()
        await_tolerance(cluster, 1)
        shard = shard_of(cluster.nodes[2])
        lost_at = destroy(cluster, cluster.nodes[2])
        bucket.denied = "."
        job, _ = request(cluster, [shard])
        time.sleep(10)
        assert cluster.operation(job)["blockers"]
        bucket.denied = None
        application.check(cluster.nodes[0], cluster.finish(job), {shard: lost_at})


def test_two_requests_recover_a_quorum_and_shards_lost_at_different_times(bucket, tmp_path):
    with BucketCluster(bucket, 3) as cluster, contextlib.ExitStack() as stack:
        application = stack.enter_context(Application(cluster, tmp_path))
        cluster.await_window()
        await_tolerance(cluster, 1)
        ids = [node.id for node in cluster.nodes[1:]]
        lost_at = {}
        for node in cluster.nodes[:0:-1]:
            application.await_progress()
            time.sleep(MISSING_BAR)
            shard = shard_of(node)
            lost_at[shard] = destroy(cluster, node)
        quorum = wait_until(lambda: cluster.post("/v1/quorum_recoveries", {"lost_node_ids": ids}),
                            "the recovery of the quorum is accepted", 30, interval=0.5)
        cluster.finish(quorum)
        job, began = request(cluster, list(lost_at))
        job = cluster.finish(job)
        report(f"the recovery of both shards took {time.monotonic() - began:.1f} s")
        application.check(cluster.nodes[0], job, lost_at)
        assert cluster.get("/v1/cluster")["slots_served"] == 16384
