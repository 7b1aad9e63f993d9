"""Live servers with values of all types are imported while a client changes them. Then payloads and
RDB files go to and from each server. No key may differ, and no large value be read twice.

EMBER_TEST_SERVERS=/path/redis-server:/path/valkey-server names more servers than the one in PATH.
"""

import random
import shutil

import pytest

from Tests.Harness.cluster import Cluster
from Tests.Harness.processes import Repeater, wait_until
from Tests.Harness.resp import Refusal
from Tests.Harness.servers import Peer
from Tests.Harness.tools import name_of, programs_in

# Elements of a large value. It is sent in pieces.
LARGE = 6_000
SIZES = {"small": 5, "medium": 200, "large": LARGE}
FAR = 4_000_000_000_000


def fill(client):
    for size, count in SIZES.items():
        names = [f"{number}-{'x' * (number % 60)}" for number in range(count)]
        key = f"{{{size}}}".__add__
        for name in ("list", "done"):
            client("RPUSH", key(name), *names, 7, -5_000_000_000)
        client("SADD", key("set"), *names)
        client("SADD", key("numbers"), *range(-2, count * 99_991, 99_991))
        client("ZADD", key("zset"), "-inf", "last",
               *[word for i, name in enumerate(names) for word in (i / 7, name)])
        for name in ("hash", "fields"):
            client("HSET", key(name), *[word for pair in enumerate(names) for word in pair])
        if client("COMMAND", "INFO", "HPEXPIREAT") != [None]:
            client("HPEXPIREAT", key("fields"), FAR, "FIELDS", 2, 0, 3)
        client("SET", key("string"), "".join(names))
        client("PFADD", key("counter"), *names)
        client("GEOADD", key("cities"), 13.4, 52.5, "Berlin", -0.1, 51.5, "London")
        for name in names:
            client("XADD", key("stream"), "*", "name", name)
        client("XGROUP", "CREATE", key("stream"), "group", 0)
        client("XREADGROUP", "GROUP", "group", "first", "COUNT", 3, "STREAMS", key("stream"), ">")
        client("PEXPIREAT", key("set"), FAR)


class Changer(Repeater):
    """Changes the values until the cut-over holds it back. It ends with the source."""

    def __init__(self, source):
        super().__init__(pause=0.02)
        self.client = source.connect()
        self.count = 0

    def commands(self, key, n):
        return [
            ("LPUSH", key("list"), n, n), ("RPOP", key("list")), ("LSET", key("list"), 1, n),
            ("BLMOVE", key("list"), key("done"), "LEFT", "RIGHT", 0.01),
            ("LREM", key("done"), 1, n), ("SADD", key("set"), n, -n), ("SPOP", key("set")),
            ("EXPIRE", key("set"), 9_000 + n), ("HINCRBY", key("hash"), f"n{n}", 2),
            ("HINCRBYFLOAT", key("hash"), "sum", 0.25), ("HDEL", key("hash"), n),
            ("ZINCRBY", key("zset"), 0.1, n), ("ZPOPMAX", key("zset")),
            ("APPEND", key("string"), n), ("SETBIT", key("string"), n, 1),
            ("PFADD", key("counter"), n), ("HSET", key("fields"), f"n{n}", n),
            ("HEXPIRE", key("fields"), 9_000, "FIELDS", 1, f"n{n}"),
            ("XADD", key("stream"), "MAXLEN", "~", LARGE, "*", "n", n),
            ("XREADGROUP", "GROUP", "group", f"c{n % 3}", "COUNT", 1, "STREAMS", key("stream"),
             ">"),
        ]

    def wait(self, count):
        goal = self.count + count
        wait_until(lambda: self.count > goal, f"{count} more commands", seconds=60)

    def step(self):
        key = f"{{{random.choice(list(SIZES))}}}".__add__
        for command in self.commands(key, random.randrange(100)):
            self.client.attempt(*command)
            self.count += 1


class DumpWatch(Repeater):
    """Notes which large keys the source dumps. It ends with the source."""

    def __init__(self, source):
        super().__init__()
        self.client = source.connect()
        self.client("MONITOR")
        self.keys = []

    def step(self):
        key = self.client.read_response().partition(b'"DUMP" ')[2]
        # A HyperLogLog has 12 KiB at most.
        if key.startswith(b'"{large}') and b"counter" not in key:
            self.keys.append(key)


def value(client, key):
    kind = client("TYPE", key)
    if kind == b"string":
        return client("GET", key)
    if kind == b"list":
        return client("LRANGE", key, 0, -1)
    if kind == b"set":
        return sorted(client("SMEMBERS", key))
    if kind == b"zset":
        words = client("ZRANGE", key, 0, -1, "WITHSCORES")
        return words[::2], [float(score) for score in words[1::2]]
    if kind == b"hash":
        words = client("HGETALL", key)
        names = sorted(words[::2])
        times = client.attempt("HPEXPIRETIME", key, "FIELDS", len(names), *names)
        times = [] if isinstance(times, Refusal) else times
        return dict(zip(words[::2], words[1::2])), [p for p in zip(names, times) if p[1] > 0]
    groups = [dict(zip(g[::2], g[1::2])) for g in client("XINFO", "GROUPS", key)]
    pending = [(name, consumer, count) for group in groups for name, consumer, _, count
               in client("XPENDING", key, group[b"name"], "-", "+", 1_000_000)]
    return client("XRANGE", key, "-", "+"), [g[b"last-delivered-id"] for g in groups], pending


def contents(client):
    return {key: (value(client, key), client("PEXPIRETIME", key)) for key in client("KEYS", "*")}


def expect_same(what, expected, client):
    found = contents(client)
    wrong = sorted(key for key in {*expected, *found} if expected.get(key) != found.get(key))
    assert wrong == [], what


def import_live(cluster, source):
    changer, watch = Changer(source), DumpWatch(source)
    changer.start()
    watch.start()
    job = cluster.begin_import(source, 60)
    changer.wait(1_500)
    source.ask("CLIENT KILL", "TYPE", "replica")
    changer.wait(1_500)
    assert watch.is_alive(), watch.error
    cluster.operate(f"/v1/operations/{job['id']}/cutover")
    assert watch.keys == [], "large keys were read again"


def copy_by_dump(keys, source, target):
    for key in keys:
        expiry = max(0, source("PEXPIRETIME", key))
        target("RESTORE", key, expiry, source("DUMP", key), "ABSTTL", "REPLACE")


def peer(program, file=None):
    server = Peer(program, cluster_enabled="no", sanitize_dump_payload="yes")
    if file:
        shutil.copy(file, server.directory / "dump.rdb")
    return server


def check_way_in(program, cluster, backup):
    """Returns the contents, which the cluster has then."""
    node = cluster.nodes[0]
    ours = node.connect()
    with peer(program) as source:
        theirs = source.connect()
        fill(theirs)
        import_live(cluster, source)
        expected = contents(theirs)
        expect_same("a live import", expected, ours)
        assert cluster.is_equal(node.shard_id)
        ours("FLUSHALL")
        copy_by_dump(expected, theirs, ours)
        expect_same("its payloads", expected, ours)
        theirs("SAVE")
        shutil.copy(source.directory / "dump.rdb", node.data / "theirs.rdb")
    ours("FLUSHALL")
    cluster.operate("/v1/imports", {"file": "theirs.rdb"})
    expect_same("its RDB file", expected, ours)
    cluster.emberctl("backup", "create", backup)
    ours("FLUSHALL")
    cluster.emberctl("restore", backup, "--yes")
    expect_same("a backup, restored", expected, ours)
    return expected


def check_way_back(program, cluster, backup, expected):
    node = cluster.nodes[0]
    ours = node.connect()
    ours("SAVE")
    cluster.emberctl("backup", "create", backup)
    cluster.emberctl("backup", "export", backup, backup / "rdb")
    for file in (node.data / "dump.rdb", next(backup.glob("rdb/*.rdb"))):
        with peer(program, file) as target:
            expect_same(f"our file {file}", expected, target.connect())
    with peer(program) as target:
        theirs = target.connect()
        copy_by_dump(expected, ours, theirs)
        expect_same("our payloads", expected, theirs)
        theirs("FLUSHALL")
        for key in expected:
            ours("PERSIST", key)
            ours("MIGRATE", *target.endpoint, key, 0, 60_000)
        expect_same("MIGRATE", {key: (pair[0], -1) for key, pair in expected.items()}, theirs)


@pytest.mark.parametrize("program", ["redis-server", *programs_in("EMBER_TEST_SERVERS")])
def test_all_types_come_from_a_server_and_go_back(program, tmp_path):
    with Cluster(1, 1) as cluster:
        expected = check_way_in(program, cluster, tmp_path / "first")
        # Valkey does not read the encoding of Redis for fields that expire.
        if name_of(program).startswith("Valkey"):
            for key in [key for key in expected if key.endswith(b"fields")]:
                cluster.nodes[0].ask("DEL", key)
                del expected[key]
        check_way_back(program, cluster, tmp_path / "last", expected)
