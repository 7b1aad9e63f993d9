"""The measurements of Tests/Benchmarks/replication, which installs what they need."""

import contextlib
import os
import re
import shutil
import statistics
import time

from bench import (
    ask, load, main, name_of, peers, pipelines, report, request_rate, run, send, valkey_server,
    wait_until)
from kills import measure_kills
from pairs import Pair, write
from visitors import Visitor

NODE = "ember-node"
# Requests of one run, the floor and the aim; by the length of the pipeline.
ASYNC = {1: (150_000, 0.8, 1.0), 16: (1_000_000, 1.0, 1.4)}
# The same by the number of connections.
SYNC = {1: (20_000, 0.7, 1.2), 50: (100_000, None, None)}
WAIT = b"*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n"
PYTHON_SECONDS = 2
COPIED_KEYS, VALUE = 3_000_000, b"v" * 100
PAUSE, VISITED_SLOTS = 0.001, 1_000
P99_MS_AIM = 1


class Comparisons:
    """Each comparison measures the node and the peers in turn, and adds its rows to the table."""

    def __init__(self, arguments, table, directory):
        self.table, self.directory, self.rounds = table, directory, arguments.rounds
        self.scale = 20 if "small" in arguments.parts else 1
        self.programs = {NODE: arguments.program, **{name_of(peer): peer for peer in peers()}}

    def pair(self, name):
        return Pair(self.programs[name], name != NODE, self.directory)

    @contextlib.contextmanager
    def replicated(self):
        """A pair for each name, with all keys of redis-benchmark."""
        with contextlib.ExitStack() as stack:
            pairs = {name: stack.enter_context(self.pair(name)) for name in self.programs}
            for pair in pairs.values():
                pair.follow()
                request_rate(pair.primary, "set", 16, 400_000 // self.scale)
                pair.await_stream()
            yield pairs

    def in_turn(self, what, measure_one):
        """The results of the rounds, by the name of the server."""
        results = {name: [] for name in self.programs}
        for turn in range(self.rounds):
            report(f"{what}: round {turn + 1} of {self.rounds}")
            for name in list(results)[::1 if turn % 2 == 0 else -1]:
                results[name].append(measure_one(name))
        return results

    def compare(self, what, results, higher_is_better, *bars):
        for number, name in enumerate(list(results)[1:]):
            self.table.compare(f"{what}, against {name}", results[NODE], results[name],
                               higher_is_better, *(bars if number == 0 else ()))

    def measure_async(self):
        def rate(pair, pipeline, count):
            result = request_rate(pair.primary, "set", pipeline, count // self.scale)
            pair.await_stream()
            return result

        with self.replicated() as pairs:
            for pipeline, (count, *bars) in ASYNC.items():
                what = f"async, 50 clients, P={pipeline}: SET/s"
                rates = self.in_turn(what, lambda name: rate(pairs[name], pipeline, count))
                self.compare(what, rates, True, *bars)

    def measure_sync(self):
        client = valkey_benchmark()
        with self.replicated() as pairs:
            pairs[NODE].require_sync()
            for clients, (count, *bars) in SYNC.items():
                what = f"sync, clients={clients}: writes/s{'' if client else ' from Python'}"
                rates = self.in_turn(what, lambda name: (
                    acknowledged_rate(client, pairs[name], clients, count // self.scale) if client
                    else acknowledged_rate_in_python(pairs[name], clients, self.scale)))
                self.compare(what, rates, True, *bars)

    def many_keys(self):
        return list(pipelines(
            [b"SET", b"key:%012d" % n, VALUE] for n in range(COPIED_KEYS // self.scale)))

    def measure_copy(self):
        requests = self.many_keys()
        results = self.in_turn("copy", lambda name: self.copy(name, requests))
        p99, longest, seconds = (
            {name: [each[column] for each in rounds] for name, rounds in results.items()}
            for column in range(3))
        self.compare("copy: p99 of a client, ms", p99, False)
        self.table.limit("  the aim", [statistics.median(p99[NODE])], " ms", P99_MS_AIM)
        self.compare("copy: longest wait, ms", longest, False)
        self.compare("copy: seconds", seconds, False, None, 1)

    def copy(self, name, requests):
        with self.pair(name) as pair:
            send(pair.primary, requests)
            result = waits_during(pair.follow, pair.primary)
            pair.await_stream()
        return result

    def measure_background(self):
        requests, results = self.many_keys(), {}
        for turn in range(self.rounds):
            report(f"background: round {turn + 1} of {self.rounds}")
            with self.pair(NODE) as pair:
                send(pair.primary, requests)
                for what, result in background_work(pair.primary, COPIED_KEYS // self.scale):
                    results.setdefault(what, []).append(result)
        for what, rounds in results.items():
            p99, longest, seconds = map(statistics.median, zip(*rounds))
            self.table.limit(f"{what}: p99 of a client", [p99], " ms", None)
            self.table.limit("  longest wait", [longest], " ms", None)
            self.table.limit("  it takes", [seconds], " s", None)


def waits_during(work, port):
    """The p99 and the longest wait of a paced client in milliseconds, and the seconds of `work`."""
    visitor = Visitor(port, VISITED_SLOTS, pause=PAUSE)
    visitor.start()
    wait_until(lambda: len(visitor.waits) > VISITED_SLOTS, "the first writes")
    first, start = len(visitor.waits), time.monotonic()
    work()
    seconds = time.monotonic() - start
    visitor.stop()
    waits = sorted(visitor.waits[first:])
    return waits[len(waits) * 99 // 100], waits[-1], seconds


def background_work(port, count):
    """Gives the node each kind of work in turn, and yields its name and `waits_during`."""
    def shows(field):
        return re.search(rf"^{field}:[1-9]".encode(), ask(port, "INFO persistence memory"), re.M)

    def carry_out(command, field):
        ask(port, command)
        wait_until(lambda: shows(field), f"the start of {command}")
        wait_until(lambda: not shows(field), f"the end of {command}", 300)

    shard = run("redis-cli", "-p", port, "CLUSTER", "MYSHARDID").strip()
    url = f"http://127.0.0.1:{port + 1_000}/v1/shards/{shard}/rdb"
    ask(port, "CONFIG SET activedefrag no")
    wait_until(lambda: not shows("aof_rewrite_in_progress"), "the node's own rewrite", 300)
    yield "rewrite", waits_during(
        lambda: carry_out("BGREWRITEAOF", "aof_rewrite_in_progress"), port)
    yield "save", waits_during(lambda: carry_out("BGSAVE", "rdb_bgsave_in_progress"), port)
    yield "backup", waits_during(lambda: run("curl", "-sSf", "-o", os.devnull, url), port)
    load(port, ([b"DEL", b"key:%012d" % n] for n in range(0, count, 2)))
    yield "defragmentation", waits_during(
        lambda: carry_out("CONFIG SET activedefrag yes", "active_defrag_running"), port)


def valkey_benchmark():
    """None unless there is one that can send several commands in turn."""
    server = valkey_server() and shutil.which(valkey_server())
    program = server and shutil.which("valkey-benchmark", path=os.path.dirname(server))
    return program if program and "multiple commands" in run(program, "--help") else None


def acknowledged_rate(program, pair, clients, count):
    commands = [["SET", "key:__rand_int__", "xxx"], [";", "WAIT", 1, 0]][:2 if pair.is_peer else 1]
    output = run(program, "-h", "127.0.0.1", "-p", pair.primary, "-c", clients, "-r", 100_000,
                 "-n", count * len(commands), "--csv", "--", *sum(commands, []))
    # It counts each command as a request.
    return float(output.strip().splitlines()[-1].split('","')[1]) / len(commands)


def acknowledged_rate_in_python(pair, clients, scale):
    seconds = PYTHON_SECONDS / scale
    wait = (WAIT, b"+OK\r\n:1\r\n") if pair.is_peer else ()
    return sum(write(pair.endpoints[0], clients, 1, "key", seconds, *wait)) / seconds


def measure(arguments, table, directory):
    named = set(arguments.parts) - {"small"}
    parts = named or {"kills", "stopped", "async", "sync", "copy", "background"}
    if parts == {"namespaces"}:
        parts = {"kills", "stopped"}
    if "small" in arguments.parts:
        arguments.kills, arguments.rounds = min(2, arguments.kills), 1
    for has_hosts in ["namespaces" in named] if named else [False, True]:
        for part in ("kills", "stopped"):
            if part in parts:
                measure_kills(arguments, directory, table, part == "stopped", has_hosts)
    for part in ("async", "sync", "copy", "background"):
        if part in parts:
            getattr(Comparisons(arguments, table, directory), f"measure_{part}")()


if __name__ == "__main__":
    main("replication", measure, kills=200)
