"""How fast a cluster of three takes over a million keys of a redis-server whose clients write on,
and whether every key is right after the cut-over. Half of the keys expire some day. Each round then
exports the same keys to an empty redis-server.
"""

import random

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater
from Tests.System.Support.resp import Router, load
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import report

KEYS_PER_SECOND_MIN = 200_000
# The speed of an export, as a share of that of the import in the same round.
EXPORT_RATIO_MIN = 0.5
# Keys of one pipeline.
BATCH = 5_000
# A time to live is read at two moments.
TTL_TOLERANCE_MS = 10_000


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


def measure(options, table):
    keys, speeds, wrong, exports = options.size(1_000_000, 20_000), [], [], []
    for _ in turns("import", options.rounds):
        with Peer(cluster_enabled="no") as source, Cluster() as cluster:
            load(source, ([b"SET", b"key:%d" % key, b"%d" % key,
                           *([b"PXAT", b"%d" % (4 * 10**12 + key)] if key % 4 < 2 else [])]
                          for key in range(keys)), BATCH)
            changer = Changer(source, keys)
            changer.start()
            job = cluster.begin_import(source, 120, keys_behind=1_000)
            speeds.append(job["import"]["keys_per_second"])
            cluster.operate(f"/v1/operations/{job['id']}/cutover")
            changer.is_stopping = True
            wrong.append(wrong_keys(cluster, source, keys))
            report(f"  {speeds[-1]:,} keys/s beside {changer.count:,} writes; {wrong[-1]} wrong")
            exports.append(export(cluster, keys))
            report(f"  export: {exports[-1][0]:,} keys/s; {exports[-1][1]} wrong")
    table.least(f"import of {keys:,} keys", speeds, " keys/s", KEYS_PER_SECOND_MIN)
    table.zero("keys that are wrong after it", wrong)
    table.compare("export of these keys, against the import", [speed for speed, _ in exports],
                  speeds, higher_is_better=True, bar=EXPORT_RATIO_MIN)
    table.zero("keys that are wrong after the export", [count for _, count in exports])


BENCHMARK = Benchmark({"imports": measure}, rounds=3)
