"""How long a cutover stops writes when the values are large or the target is far away, and whether
both sides are equal afterwards. One node copies to or from a standalone Valkey, or Redis if Valkey
is not installed.

A client changes random keys all the time. Each cutover is requested as soon as the operation allows
it, just after every key has changed once more. The pause is the time from the client's last
acknowledged write until the reply that reports the success.

  large    an export of 300 strings of 900 KB, of which 20 change each second
  import   the same as an import
  fields   an export of 8,000 hashes with expiring fields, with a round trip of 10 ms
  flood    as `large`, but the client changes the strings as fast as it can; the cutover must either
           keep the same bar, or fail without having refused a write
"""

import contextlib
import os
import random
import time

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.System.Clients.moves import expiry_time, value
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.links import DelayedLink
from Tests.System.Support.processes import Repeater, wait_until
from Tests.System.Support.resp import Refusal, load
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import Failure, report

# In seconds.
PAUSE_BAR = 2
ROUND_TRIP = 0.010
# A cutover waits a minute for the copy to catch up, and another for the last keys.
CUTOVER_LIMIT = 130


class Strings:
    """Random bytes, which no server can compress."""

    def __init__(self, options, pause=0.05):
        self.count = options.size(300, 100)
        self.pause = pause

    def create(self, key):
        return [b"SET", b"key:%d" % key, os.urandom(900_000)]

    def change(self, key):
        return [b"SETRANGE", b"key:%d" % key, b"%d" % random.randrange(899_000), os.urandom(8)]


class Hashes:
    pause = 0.002

    def __init__(self, options):
        self.count = options.size(8_000, 2_000)

    def create(self, key):
        return [b"HSETEX", b"key:%d" % key, b"EX", b"%d" % random.randrange(80_000, 90_000),
                b"FIELDS", b"2", b"a", os.urandom(8), b"b", os.urandom(8)]

    change = create


class Changer(Repeater):
    """It is never joined, because the source of an import holds its last write back."""

    def __init__(self, server, data):
        super().__init__(pause=data.pause)
        self.connection = server.connect()
        self.data = data
        self.acknowledged_at = None
        self.refusals = 0

    def step(self):
        reply = self.connection.attempt(*self.data.change(random.randrange(self.data.count)))
        if isinstance(reply, Refusal):
            self.refusals += 1
        else:
            self.acknowledged_at = time.monotonic()


def wrong_keys(source, target):
    with source.connect() as one, target.connect() as other:
        keys = one("KEYS", "*")
        wrong = sum(not other("EXISTS", key) or value(one, key) != value(other, key)
                    or expiry_time(one, key) != expiry_time(other, key) for key in keys)
        return wrong + abs(len(keys) - other("DBSIZE"))


def cut_over(cluster, job):
    """The operation when its cutover has succeeded or failed."""
    def outcome():
        found = cluster.operation(job)
        is_open = found["state"] == "running" and found["phase"] in ("cutting_over", "finishing")
        return not is_open and found

    cluster.post(f"/v1/operations/{job['id']}/cutover")
    return wait_until(outcome, "the end of the cutover", CUTOVER_LIMIT, interval=0.02)


def trial(options, data, is_import=False, delay=0, may_fail=False):
    """The pause in seconds, the keys that are wrong, and the keys per second of the first copy."""
    with contextlib.ExitStack() as stack:
        peer = stack.enter_context(Peer(options.control, cluster_enabled="no"))
        cluster = stack.enter_context(Cluster(1))
        source, target = (peer, cluster.nodes[0]) if is_import else (cluster.nodes[0], peer)
        load(source, map(data.create, range(data.count)), 20)
        changer = Changer(source, data)
        changer.start()
        stack.callback(setattr, changer, "is_stopping", True)
        address = (stack.enter_context(DelayedLink(peer, delay)) if delay else peer).address
        job = (cluster.post("/v1/imports", {"source": address}) if is_import
               else cluster.post("/v1/exports", {"target": address}))
        job = cluster.await_following(job, 300)
        speed = job[job["kind"]]["keys_per_second"]
        load(source, map(data.change, range(data.count)), data.count)
        began = time.monotonic()
        job = cut_over(cluster, job)
        ended = time.monotonic()
        if changer.error:
            raise changer.error
        if job["state"] != "succeeded":
            if not may_fail or changer.refusals:
                raise Failure(f"the cutover has failed after {changer.refusals} refusals: {job}")
            report(f"  no write was refused in {ended - began:.0f} s: {job['blockers']}")
            return 0, 0, speed
        pause, wrong = ended - changer.acknowledged_at, wrong_keys(source, target)
        report(f"  the cutover took {ended - began:.2f} s, and stopped writes for {pause:.2f} s")
        return pause, wrong, speed


def part(what, make_data, **settings):
    def measure(options, table):
        data = make_data(options)
        results = [trial(options, data, **settings) for _ in turns(what, options.rounds)]
        pauses, wrong, speeds = zip(*results)
        table.limit(f"{what}: pause of writes", pauses, " s", bar=PAUSE_BAR)
        table.zero(f"{what}: keys that are wrong", wrong)
        table.least(f"{what}: first copy", speeds, " keys/s", None)

    return measure


BENCHMARK = Benchmark({
    "large": part("export of large values", Strings),
    "import": part("import of large values", Strings, is_import=True),
    "fields": part("export of expiring fields", Hashes, delay=ROUND_TRIP),
    "flood": part("export of a flood", lambda options: Strings(options, pause=0), may_fail=True),
}, rounds=3)
