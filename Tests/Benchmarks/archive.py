"""What the continuous archive costs a node, also while its bucket answers nothing; and how fast a
backup and a moment are restored. The keys have 1 GB; with --small they have 20 MB.

These parts run only when they are named. `load`: a restore into one node, beside redis-server
loading an RDB file. `slot`: one slot with all the data, as a list and as strings. `requests`: a
moment that is --segments after its backup, from a bucket 20 ms away. `idle`: the price of an idle
archive of three shards, counted for --seconds.
"""

import datetime
import os
import re
import tempfile
import time

from Tests.Benchmarks import instructions
from Tests.Benchmarks.backups import VALUE_BYTES, fill, watch_growth
from Tests.Benchmarks.benchmark import Benchmark, in_turn
from Tests.System.Support.buckets import Bucket, BucketCluster, BucketProxy
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import load, request_rate
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import product, report, run

INSTRUCTION_RATIO_MIN = 0.953
EXTRA_MB_MAX = 64
SPEED_AIM, REPLAY_AIM = 0.9, 2
SCRATCH_MB = 128
INTERVAL_MS = 2
# The name of a merged object has a third word.
SEGMENT = re.compile(r"/segments/.*/\w+-\w+$")
REQUESTS_MAX, DOLLARS_MAX = 1_000, 5
# S3's prices for one request. A listing costs as much as a write, and a deletion nothing.
READ_DOLLARS, WRITE_DOLLARS = 0.0004 / 1_000, 0.005 / 1_000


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


def mark_point(cluster):
    """The order that restores the present keys in another cluster."""
    # After a burst of writes, the archive may be further behind than a restore point waits.
    now = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    wait_until(lambda: cluster.get("/v1/archive")["windows"][-1]["end_at"] > now,
               "the archive has all writes", 600, interval=1)
    cluster.post("/v1/restore_points", {"name": "written"})
    return {"cluster_id": cluster.get("/v1/archive")["cluster_id"], "point": "written"}


def restore_alone(bucket, order, *question):
    """Restores into one node at default settings. Returns the seconds, the MB by which the node has
    grown at most, and its reply to the command."""
    with BucketCluster(bucket, 1) as cluster:
        cluster.await_window()
        growth = watch_growth(cluster)
        seconds = timed(lambda: cluster.operate("/v1/restores", order, 3_600))
        return seconds, growth()[0], cluster.nodes[0].ask(*question)


def compare_with_load(options, table):
    count = options.size(1_000, 20) * 1_000_000 // VALUE_BYTES
    with Bucket() as bucket:
        with Peer(options.redis, cluster_enabled="no") as peer, BucketCluster(bucket, 1) as cluster:
            cluster.await_window()
            fill(cluster, count)
            moment = mark_point(cluster)
            backup = {"cluster_id": moment["cluster_id"],
                      "backup_id": cluster.operate("/v1/backups", seconds=3_600)["id"]}
            with peer.killed():
                run("redis-cli", "-p", cluster.nodes[0].port, "--rdb", peer.directory / "dump.rdb")
            loading = timed(lambda: wait_until(
                lambda: peer.ask("DBSIZE") == count, "the file is loaded", 600, peer))
        for what, order in ("a backup", backup), ("a moment", moment):
            seconds, _, found = restore_alone(bucket, order, "DBSIZE")
            table.zero(f"keys that {what} lacks on one node", abs(count - found))
            table.compare(f"restore of {what}, s; beside an RDB file", [seconds], [loading], False,
                          aim=1)


def restore_slot(options, table):
    count = options.size(100_000, 2_000)
    shapes = [("list", lambda _: (b"RPUSH", b"queue"), ("LLEN", "queue")),
              ("hash tag", lambda number: (b"SET", b"{tag}%d" % number), ("DBSIZE",))]
    for what, command, question in shapes:
        with Bucket() as bucket:
            with BucketCluster(bucket, 1) as cluster:
                cluster.await_window()
                for start in range(0, count, 1_000):
                    load(cluster.nodes[0], [(*command(number), os.urandom(5_000).hex().encode())
                                            for number in range(start, start + 1_000)])
                order = mark_point(cluster)
            seconds, growth, found = restore_alone(bucket, order, *question)
        table.zero(f"values that the {what} lacks", abs(count - found))
        table.limit(f"restore of one {what} of {count // 100} MB", seconds, " s")
        table.limit(f"memory for the {what}", growth, " MB")


def count_requests(options, table):
    with Bucket() as bucket, BucketProxy(bucket) as near, BucketProxy(bucket, 0.02) as far:
        with BucketCluster(near, 1) as cluster, cluster.nodes[0].connect() as client:
            cluster.await_window()
            cluster.configure(archive_interval_ms=INTERVAL_MS)
            written = 0
            with Repeater(lambda: client("INCR", "counter"), pause=0.001):
                while written < options.segments:
                    time.sleep(options.size(10, 1))
                    cluster.check()
                    written = sum(method == "PUT" and bool(SEGMENT.search(target))
                                  for method, target in near.requests)
                    report(f"{written} of {options.segments} segments")
            expected = int(client("GET", "counter"))
            order = mark_point(cluster)
            backups = {target.split("/backups/")[1].split("/")[0]
                       for method, target in near.requests
                       if method == "PUT" and "/backups/" in target}
        seconds, _, found = restore_alone(far, order, "GET", "counter")
    table.zero("later backups, which shorten the replay", len(backups) - 1)
    table.zero("writes that the moment lacks", abs(expected - int(found)))
    table.limit(f"requests for a moment after {written} segments",
                sum(order["cluster_id"] in target for _, target in far.requests), "", REQUESTS_MAX)
    table.limit("its restore, 20 ms away", seconds, " s")


def price(method, target):
    if method == "DELETE" or "?delete" in target:
        return 0
    is_read = method in ("GET", "HEAD") and "list-type" not in target
    return READ_DOLLARS if is_read else WRITE_DOLLARS


def count_idle_requests(options, table):
    with Bucket() as bucket, BucketProxy(bucket) as proxy, BucketCluster(proxy, 3) as cluster:
        cluster.await_window()
        # The first backup is followed by work that does not recur.
        time.sleep(options.size(15, 1))
        start = len(proxy.requests)
        time.sleep(options.seconds)
        requests = proxy.requests[start:]
    table.limit("requests of an idle archive", len(requests) * 60 / options.seconds, " a minute")
    dollars = sum(price(*request) for request in requests) * 30 * 86_400 / options.seconds
    table.limit("their price for a month", dollars, " $", options.size(DOLLARS_MAX, None))


BENCHMARK = Benchmark(
    {"instructions": count_instructions, "writes": write, "restores": restore,
     "load": compare_with_load, "slot": restore_slot, "requests": count_requests,
     "idle": count_idle_requests},
    optional=("load", "slot", "requests", "idle"), rounds=5, segments=86_400, seconds=180)
