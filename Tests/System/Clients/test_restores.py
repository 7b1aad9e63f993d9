"""Clients increment counters while a restore with default options brings them back, from a
directory, a backup in the archive or a restore point, in both keyspaces."""

import collections
import random
import time

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import SLOTS, Refusal, Router, slot_of
from Tests.System.Support.tools import Failure, report

STORED = 1_000
COUNTERS = [b"counter:%d" % number for number in range(20_000)]
CLOSED = ("TRYAGAIN", "LOADING")
WAYS = ("directory", "backup", "point")


class OneShard:
    """Routes all keys to the primary of a cluster with databases, which has no CLUSTER SLOTS."""

    def __init__(self, cluster):
        self.primary = next(node for node in cluster.nodes if node.ask("ROLE")[0] == b"master")

    def owners(self):
        return [self.primary] * SLOTS


class Saved:
    """The counters, saved in every way."""

    def __init__(self, cluster, routes, directory):
        self.cluster = cluster
        self.router = Router(routes)
        self.primaries = set(self.router.owners)
        self.router(("SET", key, STORED) for key in COUNTERS)
        wait_until(lambda: cluster.get("/v1/archive")["windows"], "a restorable window", 60)
        cluster.emberctl("backup", "create", directory)
        backup = cluster.operate("/v1/backups")["id"]
        cluster.post("/v1/restore_points", {"name": "saved"})
        self.sources = {"directory": [directory], "backup": ["--backup", backup],
                        "point": ["--point", "saved"]}

    def flush(self):
        for node in self.primaries:
            node.ask("FLUSHALL")

    def restore(self, way, *options):
        return self.cluster.emberctl("restore", *self.sources[way], *options, "--yes")

    def values(self):
        return [int(value) for value in self.router(("GET", key) for key in COUNTERS)]


@pytest.fixture(params=["slots", "databases"])
def saved(request, tmp_path):
    shape = (3, 0) if request.param == "slots" else (1, 1)
    (tmp_path / "archive").mkdir()
    with Cluster(*shape, keyspace=request.param, archive_url=tmp_path / "archive") as cluster:
        routes = cluster if request.param == "slots" else OneShard(cluster)
        yield Saved(cluster, routes, tmp_path / "saved")


class Application(Repeater):
    """Increments the counters of one primary, from the moment that the restore has reached it."""

    def __init__(self, node, keys):
        super().__init__(pause=0.001)
        self.connection = node.connect()
        self.keys = keys
        self.has_begun = False
        self.increments = collections.Counter()

    def step(self):
        key = random.choice(self.keys)
        reply = self.connection.attempt("INCR" if self.has_begun else "GET", key)
        if isinstance(reply, Refusal):
            assert reply.code in CLOSED, reply
            self.has_begun = True
        elif self.has_begun:
            self.increments[key] += 1


def applications(saved):
    owners = saved.router.owners
    return [Application(node, [key for key in COUNTERS if owners[slot_of(key)] is node])
            for node in saved.primaries]


def test_a_counter_has_its_stored_value_plus_the_acknowledged_increments(saved):
    for way in WAYS:
        saved.flush()
        clients = applications(saved)
        with entered(clients):
            saved.restore(way)
            wait_until(lambda clients=clients: all(len(each.increments) > 100 for each in clients),
                       "increments after the restore")
        increments = sum((client.increments for client in clients), collections.Counter())
        assert saved.values() == [STORED + increments[key] for key in COUNTERS], way
        report(f"{way}: all counters are right after {increments.total():,} increments")


def lose_the_race(saved, way):
    """Repeats the restore while a key comes and goes, until the plan misses the key and the second
    count finds it. Returns the error."""
    key = COUNTERS[0]
    node = saved.router.owners[slot_of(key)]
    with node.connect() as connection:
        def flicker():
            connection.attempt("SET", key, 1)
            time.sleep(0.002)
            connection.attempt("DEL", key)

        for _ in range(100):
            saved.flush()
            with Repeater(flicker, pause=0.002):
                try:
                    saved.restore(way)
                except Failure as failure:
                    if "before the slots were closed" in str(failure):
                        return str(failure)
                    assert "already" in str(failure)
    raise Failure("no write came between the plan and the closure")


def test_a_restore_that_finds_keys_of_a_client_writes_nothing_and_opens_the_slots(saved):
    cluster = saved.cluster
    for way in ("directory", "point"):
        assert "--on-conflict keep" in lose_the_race(saved, way)
        cluster.wait()
        assert not cluster.get("/v1/cluster/findings?code=slots_closed")["findings"]
        assert sum(node.ask("DBSIZE") for node in saved.primaries) <= 1
        saved.restore(way, "--on-conflict", "keep")
        assert saved.values()[1:] == [STORED] * (len(COUNTERS) - 1)
        assert not cluster.get("/v1/cluster/findings?code=restore_unfinished")["findings"]


def test_exact_keys_are_restored_alone_and_named_in_the_plan(saved, tmp_path):
    cluster, names = saved.cluster, [b"cart[7]", b"\x00\xff", b"cart7"]
    saved.router(("SET", name, "old") for name in names)
    cluster.emberctl("backup", "create", tmp_path / "carts")
    cluster.post("/v1/restore_points", {"name": "carts"})
    for source in ([tmp_path / "carts"], ["--point", "carts"]):
        saved.router(("SET", name, "new") for name in names)
        plan = cluster.emberctl("restore", *source, "--key", "cart[7]", "--key-base64", "AP8=",
                                "--on-conflict", "replace", "--yes")
        assert "cart[7]" in plan and r"\x00\xff" in plan and "cart7" not in plan
        assert saved.router(("GET", name) for name in names) == [b"old", b"old", b"new"]
