"""What the tests of imports and exports share: an application that writes every data type, and a
comparison of two sides that uses only ordinary read commands.

    old, new = Side(peers.nodes), Side(cluster.nodes)
    fill(old)
    with Application(old) as application:
        ...
    expect_equal(old, new)
    assert application.lost_writes(new) == []
"""

import contextlib
import random
import time

import redis

from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import Client, Refusal, slot_of
from Tests.System.Support.tools import Unavailable, conda_tools, name_of, programs_in
from Tests.System.Support.workloads import KEYS, Ledger

# The number of elements in the values of each hash tag. Each quarter of the slots has one tag.
SIZES = {"b": 5, "c": 200, "d": 200, "a": 5}
# An import sends a value of so many elements in pieces.
LARGE = 6_000
# Keys without a hash tag, which are spread over all slots.
SPREAD = 500
FAR = 4_000_000_000_000
# A key that expires within so many milliseconds counts as gone, because the sides are read one
# after the other. Writers give each key either much less or much more time.
HORIZON_MS = 60_000
LIBRARY = """#!lua name={name}
redis.register_function('{name}_add', function(keys)
    return redis.call('incrby', keys[1], {step})
end)
"""


def program(name):
    if name == "Redis 7":
        return "redis-server"
    if name == "Redis 6.2":
        return str(conda_tools("redis-6.2", "redis-server=6.2") / "redis-server")
    for path in programs_in("EMBER_TEST_SERVERS"):
        if name_of(path).startswith(name):
            return path
    raise Unavailable(f"add a {name} to EMBER_TEST_SERVERS")


class Side:
    """All servers of one deployment: peers or nodes, a cluster or a primary with its replicas.

    It finds the primaries whenever it is asked, so it stays valid through failovers.
    """

    def __init__(self, servers):
        self.servers = list(servers)

    @property
    def nodes(self):
        """The running primaries."""
        return [server for server in self.servers
                if server.child and server.info("replication")["role"] == "master"]

    def knows(self, command):
        return self.nodes[0].ask("COMMAND", "INFO", command) != [None]

    def load_library(self, name, step=1):
        """Loads a library with the function NAME_add, or replaces it."""
        for primary in self.nodes:
            primary.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(name=name, step=step))


class Clients:
    """A client for each range of slots, so that few commands are redirected."""

    def __init__(self, servers, timeout):
        self.clients = [Client(servers, timeout) for _ in range(16)]

    def of(self, key):
        return self.clients[slot_of(key) // 1_024]

    def close(self):
        for client in self.clients:
            client.turn_to(client.server)


def fill(side, sizes=SIZES, expires_fields=True):
    """Writes values of all types. Functions and fields that expire need a server that has them."""
    expires_fields = expires_fields and side.knows("HPEXPIREAT")
    if side.knows("FCALL"):
        side.load_library("counters")
    with contextlib.closing(Clients(side.nodes, 60)) as clients:
        for tag, count in sizes.items():
            fill_tag(clients.of(tag), f"{{{tag}}}".__add__, count, expires_fields)
        for number in range(SPREAD):
            key = f"spread:{number}"
            clients.of(key)("SET", key, number, *(("PXAT", FAR + number) if number % 3 else ()))


def fill_tag(client, key, count, expires_fields):
    names = [f"{number}-{'x' * (number % 60)}" for number in range(count)]
    for name in ("list", "done"):
        client("RPUSH", key(name), *names, 7, -5_000_000_000)
    client("SADD", key("set"), *names)
    client("SADD", key("numbers"), *range(-2, count * 99_991, 99_991))
    client("ZADD", key("zset"), "-inf", "last",
           *[word for i, name in enumerate(names) for word in (i / 7, name)])
    for name in ("hash", "fields"):
        client("HSET", key(name), *[word for pair in enumerate(names) for word in pair])
    if expires_fields:
        client("HPEXPIREAT", key("fields"), FAR, "FIELDS", 2, 0, 3)
    client("SET", key("string"), "".join(names))
    client("PFADD", key("counter"), *names)
    client("GEOADD", key("cities"), 13.4, 52.5, "Berlin", -0.1, 51.5, "London")
    for stream in ("stream", "jobs"):
        for name in names:
            client("XADD", key(stream), "*", "name", name)
        client("XGROUP", "CREATE", key(stream), "group", 0)
        client("XREADGROUP", "GROUP", "group", "first", "COUNT", 3, "STREAMS", key(stream), ">")
    client("PEXPIREAT", key("set"), FAR)


class Changer(Repeater):
    """Changes the values of `fill`. After a failure it goes on with another command."""

    def __init__(self, side, sizes=SIZES, expires_fields=True, pause=0.05, timeout=2):
        super().__init__(pause=pause)
        self.sizes = sizes
        self.timeout = timeout
        self.expires_fields = expires_fields and side.knows("HPEXPIREAT")
        self.calls_functions = side.knows("FCALL")
        self.clients = Clients(side.servers, timeout)
        # Acknowledged commands.
        self.count = 0

    def __exit__(self, *failure):
        super().__exit__(*failure)
        self.clients.close()

    def changes(self, key, n):
        """An import forwards all of these, so it reads no large value again."""
        return [
            ("LPUSH", key("list"), n, n), ("RPOP", key("list")), ("LSET", key("list"), 1, n),
            ("BLMOVE", key("list"), key("done"), "LEFT", "RIGHT", 0.01),
            ("LREM", key("done"), 1, n), ("SADD", key("set"), n, -n), ("SPOP", key("set")),
            ("EXPIRE", key("set"), 9_000 + n), ("HINCRBY", key("hash"), f"n{n}", 2),
            ("HINCRBYFLOAT", key("hash"), "sum", 0.25), ("HDEL", key("hash"), n),
            ("ZINCRBY", key("zset"), 0.1, n), ("ZPOPMAX", key("zset")),
            ("APPEND", key("string"), n), ("SETBIT", key("string"), n, 1),
            ("PFADD", key("counter"), n), ("HSET", key("fields"), f"n{n}", n),
            *[("HEXPIRE", key("fields"), 9_000, "FIELDS", 1, f"n{n}")] * self.expires_fields,
            ("XADD", key("stream"), "MAXLEN", "~", LARGE, "*", "n", n),
            ("XREADGROUP", "GROUP", "group", f"c{n % 3}", "COUNT", 1, "STREAMS", key("stream"),
             ">"),
        ]

    def other_changes(self, key, n):
        """Keys come and go. Only the group of `jobs` changes, and tracking reports none of that."""
        return [
            ("SET", key(f"brief:{n}"), n, "PX", 200), ("SET", key("new"), n, "EX", 9_000),
            ("RENAME", key("new"), key(f"renamed:{n % 10}")), ("DEL", key(f"renamed:{n // 10}")),
            ("GEOADD", key("cities"), n, n / 2, n % 5),
            ("XREADGROUP", "GROUP", "group", f"c{n % 3}", "COUNT", 1, "STREAMS", key("jobs"), ">"),
            ("XAUTOCLAIM", key("jobs"), "group", f"c{n % 4}", 0, 0, "COUNT", 1),
            *[("FCALL", "counters_add", 1, key("calls"))] * self.calls_functions,
        ]

    def await_commands(self, count, seconds=60):
        goal = self.count + count
        wait_until(lambda: self.count >= goal, f"{count} more commands", seconds)

    def step(self):
        tag, n = random.choice(list(self.sizes)), random.randrange(100)
        key, spread = f"{{{tag}}}".__add__, f"spread:{random.randrange(SPREAD)}"
        commands = self.changes(key, n)
        if self.sizes[tag] < LARGE:
            commands += self.other_changes(key, n)
        with contextlib.suppress(redis.RedisError):
            for words in commands:
                self.clients.of(tag)(*words)
                self.count += 1
            self.clients.of(spread)(*(("INCR", spread) if n % 4 else ("DEL", spread)))


class Application:
    """A `Changer` and some ledgers, which write to a filled side during the `with` block.

    The options are those of the `Changer`. A command that a pause holds back times out, and its
    connection is closed, so no write arrives after the block.
    """

    def __init__(self, side, timeout=2, **options):
        self.changer = Changer(side, timeout=timeout, **options)
        self.ledgers = [Ledger(side.servers, key, timeout, pause=0.01) for key in KEYS]
        self.timeout = timeout

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.enter_context(entered([self.changer, *self.ledgers]))
            self.await_writes()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *failure):
        for writer in (self.changer, *self.ledgers):
            writer.is_stopping = True
        return self.stack.__exit__(*failure)

    def await_writes(self, seconds=60):
        """Returns when each writer has got some more acknowledgements."""
        self.changer.await_commands(300, seconds)
        for ledger in self.ledgers:
            ledger.await_writes(10, seconds)

    def switch_to(self, side):
        """The writers keep running, and send their next commands to the other side."""
        self.changer.clients = Clients(side.servers, self.timeout)
        for ledger in self.ledgers:
            ledger.client = Client(side.servers, self.timeout, follows=("MOVED",))

    @property
    def acknowledged(self):
        """The number of writes in the ledgers."""
        return sum(len(ledger.kept) for ledger in self.ledgers)

    def lost_writes(self, side):
        """When each write was acknowledged that the side lacks, by `time.time()`. Call it after the
        block. No write may be there twice."""
        audits = [ledger.audit(side) for ledger in self.ledgers]
        assert not any(doubled for _, doubled in audits), "some writes are there twice"
        return sorted(when for lost, _ in audits for when in lost)


def pairs(words):
    return dict(zip(words[::2], words[1::2]))


def value(client, key):
    kind = client("TYPE", key)
    if kind == b"string":
        return client("GET", key)
    if kind == b"list":
        return client("LRANGE", key, 0, -1)
    if kind == b"set":
        return set(client("SMEMBERS", key))
    if kind == b"zset":
        words = client("ZRANGE", key, 0, -1, "WITHSCORES")
        return words[::2], [float(score) for score in words[1::2]]
    if kind == b"hash":
        fields = pairs(client("HGETALL", key))
        names = sorted(fields)
        times = client.attempt("HPEXPIRETIME", key, "FIELDS", len(names), *names)
        times = [] if isinstance(times, Refusal) else times
        return fields, [pair for pair in zip(names, times) if pair[1] > 0]
    assert kind == b"stream", (key, kind)
    groups = {group[b"name"]: consumer_group(client, key, group)
              for group in map(pairs, client("XINFO", "GROUPS", key))}
    last = pairs(client("XINFO", "STREAM", key))[b"last-generated-id"]
    return client("XRANGE", key, "-", "+"), last, groups


def consumer_group(client, key, group):
    name = group[b"name"]
    consumers = {pairs(words)[b"name"] for words in client("XINFO", "CONSUMERS", key, name)}
    pending = [(entry, consumer, count) for entry, consumer, _, count
               in client("XPENDING", key, name, "-", "+", 1_000_000)]
    return group[b"last-delivered-id"], consumers, pending


def expiry_time(client, key):
    """As `PEXPIRETIME`, which Redis 6.2 lacks."""
    if not isinstance(reply := client.attempt("PEXPIRETIME", key), Refusal):
        return reply
    left = client("PTTL", key)
    return left if left < 0 else left + round(time.time() * 1e3)


def contents(client):
    """The value and the expiry time of each key in the database of a connection."""
    horizon = time.time() * 1e3 + HORIZON_MS
    times = {key: expiry_time(client, key) for key in client("KEYS", "*")}
    return {key: (value(client, key), when) for key, when in times.items()
            if when == -1 or when > horizon}


def all_contents(side):
    """The `contents` of all primaries and databases, by database and key."""
    found = {}
    for primary in side.nodes:
        with primary.connect() as client:
            for database in [int(name[2:]) for name in client.info("keyspace") if name[:2] == "db"]:
                if database:
                    client("SELECT", database)
                for key, content in contents(client).items():
                    assert (database, key) not in found, f"two primaries have the key {key}"
                    found[database, key] = content
    return found


def libraries(side):
    """The code of the function libraries on each primary."""
    if not side.knows("FCALL"):
        return {frozenset()}
    return {frozenset(pairs(words)[b"library_code"]
                      for words in primary.ask("FUNCTION", "LIST", "WITHCODE"))
            for primary in side.nodes}


def expect_equal(one, other, tolerance_ms=0):
    """Both sides have the same keys, values, expiry times and functions, and are not empty.

    Nobody may write meanwhile. Returns the number of keys.
    """
    first, second = all_contents(one), all_contents(other)
    assert first, "there is nothing to compare"
    assert sorted(first.keys() ^ second.keys()) == [], "only one side has these keys"
    wrong = [key for key, (content, when) in first.items()
             if content != second[key][0] or abs(when - second[key][1]) > tolerance_ms]
    assert not wrong, f"{wrong} differ: {first[wrong[0]]!r:.1000} and {second[wrong[0]]!r:.1000}"
    assert libraries(one) == libraries(other)
    return len(first)


def is_paused(server, seconds=1):
    """Whether it holds writes back. `PUBLISH` waits like a write, but is never redirected."""
    with server.connect(timeout=seconds) as connection:
        try:
            connection("PUBLISH", "probe", 1)
        except redis.TimeoutError:
            return True
    return False
