"""How small the data types are, beside redis-server in the same run.

  memory  resident bytes for an element with names and values of 16 bytes, against the best peer;
          measured while two million elements become four

PEERS=/path/redis-server:/path/valkey-server names more servers.
"""

import math
import random
import statistics
import time

from Tests.Benchmarks.benchmark import NODE, Benchmark, lone_servers
from Tests.System.Support.resp import pipelines, send
from Tests.System.Support.tools import report

ELEMENTS = 2_000_000
# We may take so many times the memory of the best peer.
MEMORY_FACTOR_MAX = 1.15
# Allocators return memory to the system after a while.
REST_SECONDS = 2


def text():
    """16 bytes that are no number."""
    return b"x%015x" % random.getrandbits(60)


def elements(element, count):
    return [word for index in range(count) for word in element(index)]


def large(command, element):
    """One key with all elements, a hundred in a request."""
    return lambda count: (
        [command, b"large", *elements(element, 100)] for _ in range(count // 100))


def tens(command, element):
    """Keys with ten elements each."""
    return lambda count: ([command, text(), *elements(element, 10)] for _ in range(count // 10))


def field(_):
    return text(), text()


def member(_):
    return (text(),)


def scored(index):
    return b"%d" % index, text()


def scored_at_random(_):
    return scored(random.getrandbits(30))


ROWS = {
    "string key": lambda count: ([b"SET", text(), text()] for _ in range(count)),
    "field of a large hash": large(b"HSET", field),
    "member of a large set": large(b"SADD", member),
    "member of a large sorted set": large(b"ZADD", scored_at_random),
    "field of a hash of ten": tens(b"HSET", field),
    "member of a set of ten": tens(b"SADD", member),
    "member of a sorted set of ten": tens(b"ZADD", scored),
    "list item": large(b"RPUSH", member),
    "stream entry": lambda count: (
        [b"XADD", b"large", b"*", b"field:0123456789", text()] for _ in range(count)),
}


def bytes_per_element(servers, halves, count, rest):
    """The growth by the second half of the requests, by the name of the server.

    An empty server is no baseline: it has free memory from its start, which it uses or returns.
    """
    resident = []
    for half in halves:
        for server in servers:
            send(server, half)
        time.sleep(rest)
        resident.append([server.resident_mb() for server in servers])
    # Few elements may fit into free memory. That is no result.
    return {server.name: (after - before) * 1e6 / count if after > before else math.nan
            for server, before, after in zip(servers, *resident)}


def measure_memory(options, table):
    count, rest = ELEMENTS // options.size(1, 50), options.size(REST_SECONDS, 0)
    for what, make in ROWS.items():
        halves, results = [list(pipelines(make(count), batch=100)) for _ in range(2)], {}
        for _ in range(options.rounds):
            with lone_servers(options.redis, *options.more_peers) as servers:
                for name, size in bytes_per_element(servers, halves, count, rest).items():
                    results.setdefault(name, []).append(size)
        medians = {name: statistics.median(sizes) for name, sizes in results.items()}
        report(f"{what}: " + ", ".join(f"{name} {size:.1f}" for name, size in medians.items()))
        ours = results.pop(NODE)
        best = min(results, key=medians.get)
        table.compare(f"{what}: bytes, against {best}", ours, results[best], False,
                      round(1 / MEMORY_FACTOR_MAX, 3), 1)


BENCHMARK = Benchmark({"memory": measure_memory}, rounds=5)
