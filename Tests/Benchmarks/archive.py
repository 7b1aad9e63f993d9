"""What the continuous archive costs a node, also while its bucket answers nothing; and how fast a
backup and a moment are restored. The keys have 1 GB; with --small they have 20 MB.
"""

import tempfile
import time

from Tests.Benchmarks import instructions
from Tests.Benchmarks.backups import VALUE_BYTES, fill, watch_growth
from Tests.Benchmarks.benchmark import Benchmark, in_turn
from Tests.Harness.buckets import Bucket, BucketCluster
from Tests.Harness.cluster import Cluster
from Tests.Harness.processes import wait_until
from Tests.Harness.resp import request_rate
from Tests.Harness.tools import product

INSTRUCTION_RATIO_MIN = 0.953
EXTRA_MB_MAX = 64
SPEED_AIM, REPLAY_AIM = 0.9, 2
SCRATCH_MB = 128


def count_instructions(_, table):
    def await_window(node):
        wait_until(lambda: node.get("/v1/archive")["windows"], "a window", 300, node, 1)

    program = product("ember-node")
    with tempfile.TemporaryDirectory(prefix="ember-") as directory:
        ours = instructions.count(program, await_window, archive_url=directory)
    for what, plain in instructions.count(program).items():
        table.compare(f"instructions of {what}", [ours[what]], [plain], False,
                      INSTRUCTION_RATIO_MIN)


def write(options, table):
    def rate(cluster):
        return request_rate(
            cluster.nodes[0].port, options.size(2_000_000, 50_000), "-t", "set", "-d", 100,
            pipeline=16)

    with Bucket() as bucket, BucketCluster(bucket, 1) as archived, Cluster(1) as plain:
        archived.await_window()
        growths = watch_growth(archived), watch_growth(plain)
        rates = in_turn("SET", options.rounds, [archived, plain], rate)
        table.compare("SET, P=16, per second", rates[archived], rates[plain], True, aim=SPEED_AIM)
        table.limit("more memory", growths[0]()[0] - growths[1]()[0], " MB", EXTRA_MB_MAX)
        bucket.pause()
        rates = in_turn("SET", options.rounds, [archived, plain], rate)
        table.compare("the same, dead bucket", rates[archived], rates[plain], True, aim=SPEED_AIM)
        table.limit("more memory then", growths[0]()[0] - growths[1]()[0], " MB", EXTRA_MB_MAX)


def timed(work):
    start = time.monotonic()
    work()
    return time.monotonic() - start


def restore(options, table):
    count = options.size(1_000, 20) * 1_000_000 // VALUE_BYTES
    scratch = f"{options.size(SCRATCH_MB, 3)}mb"

    def restored(what, work, **settings):
        with BucketCluster(bucket, 2, restore_memory=scratch, **settings) as cluster:
            cluster.await_window()
            seconds = timed(lambda: work(cluster))
            found = sum(node.ask("DBSIZE") for node in cluster.nodes)
            table.zero(f"keys that {what} lacks", abs(count - found))
            return seconds

    def from_archive(what, **moment):
        order = {"cluster_id": old} | moment
        return restored(what, lambda cluster: cluster.operate("/v1/restores", order, 3_600))

    with Bucket() as bucket, tempfile.TemporaryDirectory(prefix="ember-") as directory:
        with BucketCluster(bucket) as cluster:
            old = cluster.await_window()["cluster_id"]
            writing = timed(lambda: fill(cluster, count))
            cluster.post("/v1/restore_points", {"name": "written"})
            backup = cluster.operate("/v1/backups", seconds=3_600)["id"]
            cluster.emberctl("backup", "create", directory)
        upload = restored("an upload",
                          lambda cluster: cluster.emberctl("restore", directory, "--yes"))
        table.compare("restore of a backup, s; beside an upload",
                      [from_archive("a backup", backup_id=backup)], [upload], False, aim=1)
        table.compare(f"replay in {scratch}, s; beside the writes",
                      [from_archive("a replay", point="written")], [writing], False, aim=REPLAY_AIM)


BENCHMARK = Benchmark(
    {"instructions": count_instructions, "writes": write, "restores": restore}, rounds=5)
