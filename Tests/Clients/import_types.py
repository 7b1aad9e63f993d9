"""The checks of Tests/Clients/import-types, which installs what they need."""

import contextlib
import json
import os
import pathlib
import random
import shutil
import socket
import sys
import tempfile
import threading
import time

from bench import Cluster, Server, Trouble, free_ports, run, wait_until

# Elements of a large value. It is sent in pieces.
LARGE = 6_000
SIZES = {"small": 5, "medium": 200, "large": LARGE}
FAR = 4_000_000_000_000


class Refusal(str):
    """An error reply."""


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.file = self.socket.makefile("rb")

    def send(self, *words):
        words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        self.socket.sendall(
            b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
        return self.reply()

    def __call__(self, *words):
        reply = self.send(*words)
        if isinstance(reply, Refusal):
            raise Trouble(f"{str(words)[:100]}: {reply}")
        return reply

    def reply(self):
        line = self.file.readline()
        if not line:
            raise OSError("the connection has ended")
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            return Refusal(rest.decode())
        if kind == b"+":
            return rest
        count = int(rest)
        if kind == b":" or count < 0:
            return count if kind == b":" else None
        if kind == b"$":
            return self.file.read(count + 2)[:-2]
        return [self.reply() for _ in range(count)]

    def knows(self, command):
        return self("COMMAND", "INFO", command) != [None]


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
        if client.knows("HPEXPIREAT"):
            client("HPEXPIREAT", key("fields"), FAR, "FIELDS", 2, 0, 3)
        client("SET", key("string"), "".join(names))
        client("PFADD", key("counter"), *names)
        client("GEOADD", key("places"), 13.4, 52.5, "Berlin", -0.1, 51.5, "London")
        for name in names:
            client("XADD", key("stream"), "*", "name", name)
        client("XGROUP", "CREATE", key("stream"), "group", 0)
        client("XREADGROUP", "GROUP", "group", "first", "COUNT", 3, "STREAMS", key("stream"), ">")
        client("PEXPIREAT", key("set"), FAR)


class Writer(threading.Thread):
    """Changes the values until the cut-over holds it back."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client = Client(port)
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

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                key = f"{{{random.choice(list(SIZES))}}}".__add__
                for command in self.commands(key, random.randrange(100)):
                    self.client.send(*command)
                    self.count += 1
                time.sleep(0.02)


class DumpWatch(threading.Thread):
    """Notes which large keys the source dumps."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client = Client(port)
        self.client("MONITOR")
        self.keys = []

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                key = self.client.reply().partition(b'"DUMP" ')[2]
                # A HyperLogLog has 12 KiB at most.
                if key.startswith(b'"{large}') and b"counter" not in key:
                    self.keys.append(key.decode())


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
        times = client.send("HPEXPIRETIME", key, "FIELDS", len(names), *names)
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
    if wrong:
        raise Trouble(f"{what}: these keys differ: {wrong}")
    print(f"  {what}: {len(found)} keys are equal", flush=True)


def expect_success(cluster, path):
    wait_until(lambda: cluster.get(path)["state"] != "running", "the import ends", seconds=60)
    if (ended := cluster.get(path))["state"] != "succeeded":
        raise Trouble(f"the import has not succeeded: {ended}")


def import_live(cluster, port):
    writer, watch = Writer(port), DumpWatch(port)
    writer.start()
    watch.start()
    job = cluster.post("/v1/imports", json.dumps({"source": f"127.0.0.1:{port}"}))
    path = f"/v1/operations/{job['id']}"

    def follows():
        progress = cluster.get(path)
        if progress["state"] != "running":
            raise Trouble(f"the import has ended: {progress}")
        return progress["phase"] == "following"

    wait_until(follows, "the import follows the source", seconds=60)
    writer.wait(1_500)
    Client(port)("CLIENT", "KILL", "TYPE", "replica")
    writer.wait(1_500)
    cluster.post(path + "/cutover")
    expect_success(cluster, path)
    if watch.keys:
        raise Trouble(f"large keys were read {len(watch.keys)} times: {set(watch.keys)}")


def copy_by_dump(keys, source, target):
    for key in keys:
        expiry = max(0, source("PEXPIRETIME", key))
        target("RESTORE", key, expiry, source("DUMP", key), "ABSTTL", "REPLACE")


@contextlib.contextmanager
def server(program, directory, file=None):
    directory.mkdir()
    if file:
        shutil.copy(file, directory / "dump.rdb")
    port = free_ports(1)[0]
    words = [program, "--port", str(port), "--bind", "127.0.0.1", "--save", "",
             "--repl-diskless-sync-delay", "0", "--sanitize-dump-payload", "yes"]

    def answers():
        with contextlib.suppress(OSError):
            return Client(port).send("PING") == b"PONG"

    with Server("server", words, directory) as process:
        wait_until(answers, f"{program} answers", server=process)
        yield port


def check(program, cluster, directory):
    ours = Client(cluster.base_port)
    ours("FLUSHALL")
    with server(program, directory / "source") as port:
        source = Client(port)
        fill(source)
        import_live(cluster, port)
        expected = contents(source)
        expect_same("a live import", expected, ours)
        shard = cluster.get("/v1/shards")["shards"][0]["id"]
        if not (found := cluster.post(f"/v1/shards/{shard}/verify"))["is_equal"]:
            raise Trouble(f"the replica differs: {found}")
        ours("FLUSHALL")
        copy_by_dump(expected, source, ours)
        expect_same("its payloads", expected, ours)
        source("SAVE")
        is_valkey = b"valkey_version" in source("INFO", "server")
    ours("FLUSHALL")
    shutil.copy(directory / "source" / "dump.rdb", cluster.directory / "node-1" / "theirs.rdb")
    job = cluster.post("/v1/imports", json.dumps({"file": "theirs.rdb"}))
    expect_success(cluster, f"/v1/operations/{job['id']}")
    expect_same("its RDB file", expected, ours)
    check_backup(cluster, directory / "backup", expected)
    # Valkey does not read the encoding of Redis for fields that expire.
    for key in [key for key in expected if is_valkey and key.endswith(b"fields")]:
        ours("DEL", key)
        del expected[key]
    check_way_back(program, cluster, directory, expected)


def emberctl(cluster, *words):
    run(pathlib.Path(cluster.program).with_name("emberctl"), *words,
        EMBER_ENDPOINTS=f"127.0.0.1:{cluster.base_port + 1_000}")


def check_backup(cluster, backup, expected):
    ours = Client(cluster.base_port)
    emberctl(cluster, "backup", backup)
    ours("FLUSHALL")
    emberctl(cluster, "restore", backup, "--yes")
    expect_same("a backup, restored", expected, ours)


def check_way_back(program, cluster, directory, expected):
    ours = Client(cluster.base_port)
    ours("SAVE")
    emberctl(cluster, "backup", directory / "last")
    files = {"SAVE": cluster.directory / "node-1" / "dump.rdb",
             "backup": next((directory / "last").glob("*.rdb"))}
    for name, file in files.items():
        with server(program, directory / f"from-{name}", file) as port:
            expect_same(f"our file of {name}", expected, Client(port))
    with server(program, directory / "target") as port:
        copy_by_dump(expected, ours, Client(port))
        expect_same("our payloads", expected, Client(port))
        Client(port)("FLUSHALL")
        for key in expected:
            ours("PERSIST", key)
            ours("MIGRATE", "127.0.0.1", port, key, 0, 60_000)
        expect_same("MIGRATE", {key: (pair[0], -1) for key, pair in expected.items()}, Client(port))


def main():
    programs = ["redis-server", *filter(None, os.environ.get("EMBER_TEST_SERVERS", "").split(":"))]
    with tempfile.TemporaryDirectory() as name:
        with Cluster(sys.argv[1], pathlib.Path(name), shards=1, replicas=1) as cluster:
            for number, program in enumerate(programs):
                print(run(program, "--version").strip(), flush=True)
                directory = pathlib.Path(name) / str(number)
                directory.mkdir()
                check(program, cluster, directory)


if __name__ == "__main__":
    try:
        main()
    except Trouble as trouble:
        sys.exit(f"error: {trouble}")
