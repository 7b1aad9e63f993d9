"""How fast a cluster of three takes over a million keys of a redis-server whose clients write on,
and whether every key is right after the cut-over. Half of the keys expire some day. Each round then
exports the same keys to an empty redis-server. The default feed is compared with replication.

The part `list` measures how much of the source's time an import takes while large values keep
changing: one list of 100 MB, or 100 lists of 1 MB. The many lists change faster than they can be
copied, so their writer stops before the cutover.
"""

import random
import time

from Tests.Benchmarks.benchmark import Benchmark, alternating, turns
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater
from Tests.System.Support.resp import Router, load
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import report

# Of an import by replication.
KEYS_PER_SECOND_MIN = 200_000
# The speeds of the default feed and of an export, as shares of replication's in the same round.
DEFAULT_RATIO_MIN = 0.5
EXPORT_RATIO_MIN = 0.5
# Keys of one pipeline.
BATCH = 5_000
# A time to live is read at two moments.
TTL_TOLERANCE_MS = 10_000
SOURCE_PERCENT_MAX = 10
ELEMENT_BYTES = 100


class Changer(Repeater):
    """Increments, deletes and adds keys. The source holds it back after the cut-over."""

    def __init__(self, source, keys):
        super().__init__(pause=0.005)
        self.connection = source.connect()
        self.keys = keys
        self.count = 0

    def step(self):
        keys = [random.randrange(self.keys * 2) for _ in range(20)]
        commands = [("INCR" if key % 2 else "DEL", f"key:{key}") for key in keys]
        self.connection.pipeline([*commands, ("SET", f"new:{self.count}", self.count)])
        self.count += len(commands) + 1


def is_same(old, new):
    if isinstance(old, int) and old > 0:
        return abs(old - new) < TTL_TOLERANCE_MS
    return old == new


def wrong_keys(cluster, source, keys):
    router, old, wrong = Router(cluster), source.connect(), 0
    for start in range(0, keys * 2, BATCH):
        commands = [(word, f"key:{key}") for key in range(start, start + BATCH)
                    for word in ("GET", "PTTL")]
        wrong += sum(not is_same(*pair) for pair in zip(old.pipeline(commands), router(commands)))
    return wrong + abs(old("DBSIZE") - sum(node.ask("DBSIZE") for node in cluster.nodes))


def export(cluster, keys):
    """The keys per second, and the number of keys that are wrong after the cut-over."""
    with Peer(cluster_enabled="no") as target:
        job = cluster.post("/v1/exports", {"target": target.address})
        job = cluster.await_following(job, 120, keys_behind=1_000)
        cluster.operate(f"/v1/operations/{job['id']}/cutover")
        return job["export"]["keys_per_second"], wrong_keys(cluster, target, keys)


def take_over(keys, fields):
    """The keys per second and the number of wrong keys. With the default feed, the same for an
    export."""
    with Peer(cluster_enabled="no") as source, Cluster() as cluster:
        load(source, ([b"SET", b"key:%d" % key, b"%d" % key,
                       *([b"PXAT", b"%d" % (4 * 10**12 + key)] if key % 4 < 2 else [])]
                      for key in range(keys)), BATCH)
        changer = Changer(source, keys)
        changer.start()
        job = cluster.begin_import(source, 120, keys_behind=1_000, **fields)
        speed = job["import"]["keys_per_second"]
        cluster.operate(f"/v1/operations/{job['id']}/cutover")
        changer.is_stopping = True
        wrong = wrong_keys(cluster, source, keys)
        report(f"  {job['import']['feed']}: {speed:,} keys/s beside {changer.count:,} writes; "
               f"{wrong} wrong")
        return (speed, wrong), None if fields else export(cluster, keys)


def measure(options, table):
    keys, defaults, replications, exports = options.size(1_000_000, 20_000), [], [], []
    for turn in turns("import", options.rounds):
        for fields in alternating([{}, {"feed": "replication"}], turn):
            imported, exported = take_over(keys, fields)
            (replications if fields else defaults).append(imported)
            if exported:
                exports.append(exported)
                report(f"  export: {exported[0]:,} keys/s; {exported[1]} wrong")
    speeds = [speed for speed, _ in replications]
    table.least(f"import of {keys:,} keys by replication", speeds, " keys/s", KEYS_PER_SECOND_MIN)
    table.compare("with the default feed, against replication", [speed for speed, _ in defaults],
                  speeds, higher_is_better=True, bar=DEFAULT_RATIO_MIN)
    table.zero("keys that are wrong after them", [count for _, count in defaults + replications])
    table.compare("export of these keys, against replication", [speed for speed, _ in exports],
                  speeds, higher_is_better=True, bar=EXPORT_RATIO_MIN)
    table.zero("keys that are wrong after the export", [count for _, count in exports])


def element():
    """It compresses about as well as JSON does."""
    return random.randbytes(ELEMENT_BYTES // 4).hex().encode() * 2


def is_same_list(name, source, router):
    with source.connect() as old:
        starts = range(0, old("LLEN", name) + 1, BATCH)
        pages = [("LRANGE", name, start, start + BATCH - 1) for start in starts]
        return all(router([page]) == [old(*page)] for page in pages)


def follow_lists(count, byte_count, seconds):
    """The share of the source's time in percent, the seconds of the cutover, and the number of
    wrong lists. The share includes the writes themselves, a hundred a second."""
    names = [f"list:{number}" for number in range(count)]
    with Peer(cluster_enabled="no") as source, Cluster(shards=1) as cluster:
        load(source, ([b"RPUSH", name.encode(), *(element() for _ in range(100))] for name in names
                      for _ in range(byte_count // count // ELEMENT_BYTES // 100)), 100)
        writer = source.connect(timeout=None)

        def change():
            name = random.choice(names)
            writer.pipeline([("RPUSH", name, element()), ("LPOP", name)])

        # The source holds the writer back after the cutover, so nobody waits for its end.
        changer = Repeater(change, pause=0.01)
        changer.start()
        began, before = time.monotonic(), source.cpu_seconds()
        job = cluster.begin_import(source, 120)
        time.sleep(seconds)
        percent = 100 * (source.cpu_seconds() - before) / (time.monotonic() - began)
        reads = source.info("commandstats")["cmdstat_dump"]
        changer.is_stopping = count > 1
        began = time.monotonic()
        cluster.operate(f"/v1/operations/{job['id']}/cutover")
        cutover = time.monotonic() - began
        changer.is_stopping = True
        report(f"  {count} lists: {percent:.1f} %, cutover in {cutover:.1f} s; DUMP: {reads}")
        router = Router(cluster)
        return percent, cutover, sum(not is_same_list(name, source, router) for name in names)


def measure_lists(options, table):
    megabytes = options.size(100, 10)
    for count in (1, 100):
        what = f"{count} × {megabytes / count:g} MB of changing lists"
        percents, cutovers, wrong = zip(*(follow_lists(count, megabytes * 10**6, options.seconds)
                                          for _ in turns(what, options.rounds)))
        table.limit(f"{what}: time of the source", percents, " %", SOURCE_PERCENT_MAX)
        table.limit(f"{what}: cutover", cutovers, " s")
        table.zero(f"{what}: wrong lists", wrong)


BENCHMARK = Benchmark({"imports": measure, "list": measure_lists}, rounds=3, seconds=60)
