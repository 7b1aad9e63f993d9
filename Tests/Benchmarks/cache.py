"""The hit rate of a cache under a Zipf load, beside redis-server at equal resident memory. A client
reads keys, and sets those that it misses. Both servers get the same requests at the same pace.

With --small the limits of both servers are equal, and not their resident memory.
"""

import functools
import itertools
import random
import socket

from Tests.Benchmarks.benchmark import Benchmark, lone_servers, turns
from Tests.System.Support.processes import entered
from Tests.System.Support.resp import exchange
from Tests.System.Support.tools import Failure, report

RATIO_MIN = 0.97
# The maxmemory of redis-server, in bytes. It holds about a sixth of the keys.
LIMIT = 128_000_000
KEYS, EXPONENT = 2_000_000, 0.99
HIT = b"$300\r\n%s\r\n" % (b"v" * 300)
PIPELINE = 200
# The caches fill, then the node's limit is adjusted in steps, then the hits are counted.
FILL_REQUESTS, STEP_REQUESTS, STEPS, COUNTED_REQUESTS = 2_400_000, 400_000, 4, 1_200_000
# The node may have so much more resident memory than redis-server while the hits are counted.
RESIDENT_FACTOR_MAX = 1.02


def read_through(connection, keys):
    """Returns the number of hits. These are millions of requests, so no reply is parsed."""
    reads = b"".join(b"*2\r\n$3\r\nGET\r\n$12\r\n%s\r\n" % key for key in keys)
    outcomes = exchange(connection, reads).replace(HIT, b"h").replace(b"$-1\r\n", b"m")
    missed = [key for key, outcome in zip(keys, outcomes) if outcome == ord("m")]
    stored = exchange(
        connection, b"".join(b"*3\r\n$3\r\nSET\r\n$12\r\n%s\r\n%s" % (key, HIT) for key in missed))
    if len(outcomes) != len(keys) or stored != b"+OK\r\n" * len(missed):
        raise Failure(f"a server answers {(outcomes + stored)[-200:]}")
    return len(keys) - len(missed)


def hit_rates(connections, weights, count):
    """Sends the same reads to each server in turn, so that the keys of all grow old alike."""
    hits = [0] * len(connections)
    for _ in range(count // PIPELINE):
        ranks = random.choices(range(len(weights)), cum_weights=weights, k=PIPELINE)
        keys = [b"key:%08d" % rank for rank in ranks]
        for index, connection in enumerate(connections):
            hits[index] += read_through(connection, keys)
    return [100 * each / count for each in hits]


def compare(node, redis, read, policy, scale):
    """The hit rates of the node and of redis-server, in percent."""
    # A process returns memory slowly, so the node's limit approaches its value from below.
    limit = LIMIT // scale if scale > 1 else int(0.9 * (LIMIT - node.resident_mb() * 1e6))
    for server, size in ((node, limit), (redis, LIMIT // scale)):
        server.ask("CONFIG SET", "maxmemory-policy", policy)
        server.ask("CONFIG SET", "maxmemory", size)
    read(FILL_REQUESTS // scale)
    for _ in range(STEPS if scale == 1 else 0):
        limit += int(0.8e6 * (redis.resident_mb() - node.resident_mb()))
        node.ask("CONFIG SET", "maxmemory", limit)
        read(STEP_REQUESTS)
    rates = read(COUNTED_REQUESTS // scale)
    for server, rate in zip((node, redis), rates):
        report(f"{policy}, {server.name}: {rate:.2f} % hits, {server.ask('DBSIZE')} keys, "
               f"{server.resident_mb():.1f} MB resident")
    if scale == 1 and node.resident_mb() > RESIDENT_FACTOR_MAX * redis.resident_mb():
        raise Failure("the node has more resident memory than redis-server")
    return rates


def measure(policy, options, table):
    scale, rounds = options.size(1, 10), []
    weights = list(itertools.accumulate(rank ** -EXPONENT for rank in range(1, KEYS // scale + 1)))
    for turn in turns(policy, options.rounds):
        random.seed(turn)
        with (lone_servers(options.redis) as servers,
              entered(socket.create_connection(each.endpoint, 120) for each in servers) as sockets):
            read = functools.partial(hit_rates, sockets, weights)
            rounds.append(compare(*servers, read, policy, scale))
    table.compare(f"{policy}: hits in percent", *zip(*rounds), True, RATIO_MIN)


BENCHMARK = Benchmark(
    {name: functools.partial(measure, f"allkeys-{name}") for name in ("lru", "lfu")}, rounds=5)
