"""The measurements of Tests/Benchmarks/datatypes, which installs what they need."""

import contextlib
import math
import os
import random
import statistics
import tempfile
import time

from bench import (
    Server, Trouble, free_ports, main, name_of, pipelines, redis_server, report, resident_mb, run,
    send)
from doors import prepare

ELEMENTS = 2_000_000
# We may take so many times the memory of the best peer.
MEMORY_FACTOR_MAX = 1.15
# Allocators return memory to the system after a while.
REST_SECONDS = 2
MEAN_RATIO_MIN, MEAN_RATIO_AIM, RATIO_MIN = 0.9, 1.3, 0.7
REQUESTS = 600_000
# In the order of redis-benchmark, in which the pops find what the pushes have left.
TESTS = """ping_inline ping_mbulk set get incr lpush rpush lpop rpop sadd hset spop zadd zpopmin
    lrange_100 lrange_300 lrange_500 lrange_600 mset""".split()
# The MSET of redis-benchmark has keys of several slots.
MSET = ["MSET", *["{t}key:__rand_int__", "xxx"] * 10]


@contextlib.contextmanager
def servers(program, directory):
    """Pairs of a new server and its port. The node comes first, and redis-server second."""
    peers = [redis_server(), *filter(None, os.environ.get("PEERS", "").split(":"))]
    ports = free_ports(1 + len(peers))
    with contextlib.ExitStack() as stack:
        home = directory / stack.enter_context(tempfile.TemporaryDirectory(dir=directory))
        words = [program, "--data-dir", "node", "--port", str(ports[0]), "--persistence", "none"]
        started = [stack.enter_context(Server("ember-node", words, home))]
        for peer, port in zip(peers, ports[1:]):
            words = [peer, "--port", str(port), "--bind", "127.0.0.1", "--cluster-enabled", "yes",
                     "--cluster-config-file", f"{port}.conf", "--save", "", "--appendonly", "no"]
            started.append(stack.enter_context(Server(name_of(peer), words, home)))
        for server, port in zip(started, ports):
            prepare(server, port, has_user=False)
        yield list(zip(started, ports))


# --- memory -----------------------------------------------------------------------------------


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


def bytes_per_element(started, halves, count):
    """The growth by the second half of the requests, by the name of the server.

    An empty server is no baseline: it has free memory from its start, which it uses or returns.
    """
    resident = []
    for half in halves:
        for _, port in started:
            send(port, half)
        time.sleep(REST_SECONDS)
        resident.append([resident_mb(server.process.pid) for server, _ in started])
    # Few elements may fit into free memory. That is no result.
    return {server.name: (after - before) * 1e6 / count if after > before else math.nan
            for (server, _), before, after in zip(started, *resident)}


def measure_memory(arguments, table, directory, scale):
    count = ELEMENTS // scale
    for what, make in ROWS.items():
        halves, results = [list(pipelines(make(count), batch=100)) for _ in range(2)], {}
        for _ in range(arguments.rounds):
            with servers(arguments.program, directory) as started:
                for name, size in bytes_per_element(started, halves, count).items():
                    results.setdefault(name, []).append(size)
        medians = {name: statistics.median(sizes) for name, sizes in results.items()}
        report(f"{what}: " + ", ".join(f"{name} {size:.1f}" for name, size in medians.items()))
        ours = results.pop("ember-node")
        best = min(results, key=medians.get)
        table.compare(f"{what}: bytes, against {best}", ours, results[best], False,
                      round(1 / MEMORY_FACTOR_MAX, 3), 1)


# --- speed ------------------------------------------------------------------------------------


def rate(port, test, count):
    """Requests per second."""
    if test.startswith("lrange"):
        count //= int(test.partition("_")[2]) // 10
    output = run("redis-benchmark", "-h", "127.0.0.1", "-p", port, "-n", max(count, 1_000),
                 "-c", 50, "-P", 16, "-r", 100_000, "--csv",
                 *(MSET if test == "mset" else ["-t", test]))
    fields = output.strip().splitlines()[-1].replace('"', "").split(",")
    if not fields[0].lower().startswith(test):
        raise Trouble(f"redis-benchmark says: {output.strip()[-200:]}")
    return float(fields[1])


def measure_speed(arguments, table, directory, scale):
    # By the name of the server, then by test; one number for each round.
    rates = {}
    for turn in range(arguments.rounds):
        report(f"speed: round {turn + 1} of {arguments.rounds}")
        with servers(arguments.program, directory) as started:
            for test in TESTS:
                for server, port in started[::1 if turn % 2 == 0 else -1]:
                    measured = rate(port, test, REQUESTS // scale)
                    rates.setdefault(server.name, {}).setdefault(test, []).append(measured)
    ours = rates.pop("ember-node")
    for number, (name, theirs) in enumerate(rates.items()):
        # The floors are set against redis-server.
        floors = (RATIO_MIN, MEAN_RATIO_MIN) if number == 0 else (None, None)
        for test in TESTS:
            table.compare(f"{test.upper()}: requests/s, against {name}", ours[test], theirs[test],
                          True, floors[0])
        means = [[statistics.geometric_mean(one) for one in zip(*each.values())]
                 for each in (ours, theirs)]
        table.compare(f"geometric mean, against {name}", *means, True, floors[1], MEAN_RATIO_AIM)


def measure(arguments, table, directory):
    parts = set(arguments.parts) - {"small"} or {"memory", "speed"}
    scale = 50 if "small" in arguments.parts else 1
    if "memory" in parts:
        measure_memory(arguments, table, directory, scale)
    if "speed" in parts:
        measure_speed(arguments, table, directory, scale)


if __name__ == "__main__":
    main("datatypes", measure)
