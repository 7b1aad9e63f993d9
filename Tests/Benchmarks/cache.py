"""The measurement of Tests/Benchmarks/cache, which installs what it needs."""

import itertools
import os
import random
import socket

from bench import Trouble, ask, main, report, resident_mb
from datatypes import servers

RATIO_MIN = 0.97
# The maxmemory of redis-server, in bytes. It holds about a sixth of the keys.
LIMIT = 128_000_000
KEYS, EXPONENT = 2_000_000, 0.99
VALUE = b"v" * 300
HIT = b"$%d\r\n%s\r\n" % (len(VALUE), VALUE)
PIPELINE = 200
# The caches fill, then the node's limit is adjusted in steps, then the hits are counted.
FILL_REQUESTS, STEP_REQUESTS, STEPS, COUNTED_REQUESTS = 2_400_000, 400_000, 4, 1_200_000
# The node may have so much more resident memory than redis-server while the hits are counted.
RESIDENT_FACTOR_MAX = 1.02


class Client:
    """Reads through a cache."""

    def __init__(self, server, port):
        self.server, self.port = server, port
        self.connection = socket.create_connection(("127.0.0.1", port), timeout=120)

    def configure(self, name, value):
        if (reply := ask(self.port, "CONFIG", "SET", name, str(value))) != b"+OK\r\n":
            raise Trouble(f"{self.server.name} answers {reply}")

    def resident(self):
        return resident_mb(self.server.process.pid) * 1e6

    def exchange(self, requests):
        self.connection.sendall(b"".join(requests) + b"PING\r\n")
        replies = b""
        while not replies.endswith(b"+PONG\r\n"):
            if not (more := self.connection.recv(1 << 20)):
                raise Trouble(f"{self.server.name} has closed the connection")
            replies += more
        return replies.removesuffix(b"+PONG\r\n")

    def read(self, keys):
        """Returns the number of hits."""
        replies = self.exchange(b"*2\r\n$3\r\nGET\r\n$12\r\n%s\r\n" % key for key in keys)
        outcomes = replies.replace(HIT, b"h").replace(b"$-1\r\n", b"m")
        missed = [key for key, outcome in zip(keys, outcomes) if outcome == ord("m")]
        stored = self.exchange(b"*3\r\n$3\r\nSET\r\n$12\r\n%s\r\n%s" % (key, HIT) for key in missed)
        if len(outcomes) != len(keys) or stored != b"+OK\r\n" * len(missed):
            raise Trouble(f"{self.server.name} answers {(outcomes + stored)[-200:]}")
        return len(keys) - len(missed)


def hit_rates(clients, weights, count):
    """Sends the same reads to each client in turn, so that the keys of all grow old alike."""
    hits = [0] * len(clients)
    for _ in range(count // PIPELINE):
        ranks = random.choices(range(len(weights)), cum_weights=weights, k=PIPELINE)
        keys = [b"key:%08d" % rank for rank in ranks]
        for index, client in enumerate(clients):
            hits[index] += client.read(keys)
    return [100 * each / count for each in hits]


def compare(started, policy, weights, scale):
    """The hit rates of the node and of redis-server, in percent."""
    node, redis = clients = [Client(*pair) for pair in started]
    # A process returns memory slowly, so the node's limit approaches its value from below.
    limit = LIMIT // scale if scale > 1 else int(0.9 * (LIMIT - node.resident()))
    for client, size in ((node, limit), (redis, LIMIT // scale)):
        client.configure("maxmemory-policy", policy)
        client.configure("maxmemory", size)
    hit_rates(clients, weights, FILL_REQUESTS // scale)
    for _ in range(STEPS if scale == 1 else 0):
        limit += int(0.8 * (redis.resident() - node.resident()))
        node.configure("maxmemory", limit)
        hit_rates(clients, weights, STEP_REQUESTS)
    rates = hit_rates(clients, weights, COUNTED_REQUESTS // scale)
    for client, rate in zip(clients, rates):
        key_count = int(ask(client.port, "DBSIZE")[1:])
        report(f"{policy}, {client.server.name}: {rate:.2f} % hits, {key_count} keys, "
               f"{client.resident() / 1e6:.1f} MB resident")
        client.connection.close()
    if scale == 1 and node.resident() > RESIDENT_FACTOR_MAX * redis.resident():
        raise Trouble("the node has more resident memory than redis-server")
    return rates


def measure(arguments, table, directory):
    os.environ.pop("PEERS", None)
    scale = 10 if "small" in arguments.parts else 1
    weights = list(itertools.accumulate(rank ** -EXPONENT for rank in range(1, KEYS // scale + 1)))
    for name in [part for part in ("lru", "lfu") if part in arguments.parts] or ("lru", "lfu"):
        rounds = []
        for turn in range(arguments.rounds):
            random.seed(turn)
            with servers(arguments.program, directory) as started:
                rounds.append(compare(started, f"allkeys-{name}", weights, scale))
        ours, theirs = zip(*rounds)
        table.compare(f"allkeys-{name}: hits in percent", ours, theirs, True, RATIO_MIN)


if __name__ == "__main__":
    main("cache", measure)
