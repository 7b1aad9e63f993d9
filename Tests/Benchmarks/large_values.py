"""The measurement of Tests/Benchmarks/large-values, which installs what it needs."""

import contextlib
import json
import random
import re
import shutil
import statistics
import time

from bench import Cluster, Trouble, ask, load, main, report, run, wait_until
from failovers import Writer, is_whole
from steps import primary
from visitors import tags

# In slot 0.
KEY = str(tags(1)[0])
MEMBERS = 10_000_000
ITEMS, ITEM = 10_000_000, "x" * 100
ELEMENTS_PER_REQUEST = 500
HOLD_MS_MAX, HOLD_MS_AIM = 100, 10
STEP_SECONDS_MAX = 600


class SortedSet:
    name, counter = "sorted set", "ZCARD"

    def __init__(self, scale):
        self.count = MEMBERS // scale

    def request(self, numbers):
        return [b"ZADD", KEY.encode(), *(
            word for number in numbers for word in (b"%d" % random.getrandbits(30),
                                                    b"member:%09d" % number))]

    def change(self, _):
        return f"ZADD {KEY} {random.getrandbits(30)} member:{random.randrange(self.count):09}"


class List:
    name, counter = "list", "LLEN"

    def __init__(self, scale):
        self.count = ITEMS // scale

    def request(self, numbers):
        return [b"RPUSH", KEY.encode(), *[ITEM.encode()] * len(numbers)]

    def change(self, number):
        """A queue moves on, and items in its middle change."""
        return (f"RPUSH {KEY} {number}", f"LTRIM {KEY} -{self.count} -1",
                f"LSET {KEY} {random.randrange(self.count)} {number}")[number % 3]


class Changer(Writer):
    """Changes the value all the time, and never makes it smaller than it was written."""

    def __init__(self, ports, value):
        super().__init__(ports, KEY, pause=0.0005, timeout=5)
        self.value = value

    def write(self):
        self.line = self.value.change(self.writes).encode() + b"\r\n"
        return super().write()


def info(port, name):
    return int(re.search(rf"^{name}:(\d+)", run("redis-cli", "-p", port, "INFO"), re.M)[1])


class Steps:
    """Takes one value through all steps."""

    def __init__(self, cluster, value, results):
        self.cluster, self.value, self.results = cluster, value, results
        self.shard, self.other = (
            run("redis-cli", "-p", port, "CLUSTER", "MYSHARDID").strip()
            for port in cluster.ports[:2])

    @property
    def port(self):
        return self.cluster.ports[primary(self.cluster, self.shard)]

    @contextlib.contextmanager
    def step(self, name):
        for port in self.cluster.ports:
            ask(port, "CONFIG", "RESETSTAT")
        begin = time.monotonic()
        yield
        wait_until(lambda: is_whole(self.cluster), f"health after {name}", STEP_SECONDS_MAX)
        seconds = time.monotonic() - begin
        if not self.cluster.post(f"/v1/shards/{self.shard}/verify")["is_equal"]:
            raise Trouble(f"the replica differs after the {self.value.name} was {name}")
        count = int(ask(self.port, self.value.counter, KEY)[1:])
        if count < self.value.count and name != "deleted":
            raise Trouble(f"{count} elements are left after the {self.value.name} was {name}")
        holds = [info(port, "partition_hold_max_usec") / 1e3 for port in self.cluster.ports]
        report(f"{self.value.name} {name} in {seconds:.1f} s; longest holds in ms: {holds}")
        self.results.setdefault(f"{self.value.name} {name}", []).append(max(holds))

    def run(self):
        count = self.value.count
        with self.step("written"):
            load(self.port, (
                self.value.request(range(first, min(first + ELEMENTS_PER_REQUEST, count)))
                for first in range(0, count, ELEMENTS_PER_REQUEST)), batch=4)
        changer = Changer(self.cluster.ports, self.value)
        changer.start()
        try:
            for name, action in (("synchronised", self.synchronise), ("migrated", self.migrate),
                                 ("recovered", self.recover)):
                with self.step(name):
                    action()
                    writes = changer.writes
                    wait_until(lambda: changer.writes > writes + 10, "writes", STEP_SECONDS_MAX)
        finally:
            changer.stop()
        with self.step("deleted"):
            if ask(self.port, "DEL", KEY) != b":1\r\n":
                raise Trouble(f"the {self.value.name} cannot be deleted")

    def synchronise(self):
        """The replica comes back without its keys."""
        replica = next(self.cluster.ports.index(node["resp_port"])
                       for node in self.cluster.get("/v1/topology")["nodes"]
                       if node["shard_id"] == self.shard and node["role"] == "replica")
        port = self.port
        self.cluster.end([replica])
        shutil.rmtree(self.cluster.directory / f"node-{replica + 1}" / "keys")
        self.cluster.start_again(replica)
        wait_until(lambda: info(port, "sync_full") > 0, "a full synchronisation", 60)
        wait_until(lambda: ask(self.cluster.ports[replica], "DBSIZE") == b":1\r\n",
                   "the end of the synchronisation", STEP_SECONDS_MAX)

    def migrate(self):
        order = {"slots": ["0-0"], "target_shard_id": self.other,
                 "options": {"bytes_per_second": 0}}
        path = "/v1/migrations/" + self.cluster.post("/v1/migrations", json.dumps(order))["id"]
        wait_until(lambda: self.cluster.get(path)["state"] != "running", "the migration",
                   STEP_SECONDS_MAX)
        if (job := self.cluster.get(path))["state"] != "succeeded":
            raise Trouble(f"the migration has not succeeded: {job}")
        self.shard, self.other = self.other, self.shard

    def recover(self):
        everybody = range(len(self.cluster.ports))
        self.cluster.end(everybody)
        for node in everybody:
            self.cluster.start_again(node)


def measure(arguments, table, directory):
    parts = set(arguments.parts) - {"small"} or {"zset", "list"}
    scale = 100 if "small" in arguments.parts else 1
    values = [kind(scale) for part, kind in (("zset", SortedSet), ("list", List)) if part in parts]
    results = {}
    for value in values * arguments.rounds:
        with Cluster(arguments.program, directory, 2, 1,
                     EMBER_MEASURE_PARTITION_HOLDS="yes") as cluster:
            wait_until(lambda: is_whole(cluster), "a healthy cluster", 60)
            Steps(cluster, value, results).run()
    for what, holds in results.items():
        aim = "met" if statistics.median(holds) <= HOLD_MS_AIM else "missed"
        table.limit(f"{what}: longest hold (aim {HOLD_MS_AIM} ms {aim})", holds, " ms", HOLD_MS_MAX)


if __name__ == "__main__":
    main("large-values", measure, rounds=1)
