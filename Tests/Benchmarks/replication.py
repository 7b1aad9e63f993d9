"""What a shard with one replica keeps and what that costs, beside Valkey and Redis in the same run.

  kills        kill -9 of a primary in async, under one client and under 50 at P=16; every write
               that was acknowledged is searched for on the successor. Two idle shards provide the
               Raft majority. The peers are killed too, 20 times at most. After a loss it shows the
               failover's record, and `ss -tim` of the replication link just before the kill.
  stopped      the same, with the primary's data thread stopped by ptrace for 2 s before the kill
  namespaces   these two between network namespaces, and not on loopback; it needs root
  sync         writes that the replica has acknowledged, at one connection and at 50
  copy         a client sends SET and pauses 1 ms while a new replica copies three million keys
  background   the same client during a rewrite, a save, a backup and defragmentation; no peers

In "sync" a connection sends the node one SET, and waits for the reply. It sends a peer SET and
"WAIT 1 0" in one write, waits for both replies, and counts them as one write. The client of all
servers is the valkey-benchmark beside valkey-server. Without Valkey 9 it is a loop in Python, which
can hide a difference, because redis-benchmark cannot send two commands in turn.

The node writes its key log with `--persistence everysec`, so like a peer it waits for no fsync.
Its durability is async, except in the part "sync". The peers run in cluster mode, without snapshots
and without a delay before a copy. As by default they write no log, unless
EMBER_PERSISTENCE=everysec asks both sides for one; EMBER_PERSISTENCE=none asks neither.
"""

import contextlib
import functools
import os
import shutil
import statistics
import time

from Tests.Benchmarks.benchmark import NODE, Benchmark, in_turn, peers, turns
from Tests.Benchmarks.kills import measure_kills
from Tests.Benchmarks.pairs import Pair, write
from Tests.System.Support.processes import entered, wait_until
from Tests.System.Support.resp import encode, load, pipelines, request_rate, send
from Tests.System.Support.tools import run, valkey_server
from Tests.System.Support.workloads import Visitor

# Requests of one run, the floor and the aim; by the number of connections.
SYNC = {1: (20_000, 0.7, 1.2), 50: (100_000, None, None)}
PYTHON_SECONDS = 2
COPIED_KEYS, VALUE = 3_000_000, b"v" * 100
PAUSE, VISITED_SLOTS = 0.001, 1_000
P99_MS_AIM = 1


def scaled(options, count):
    return count // options.size(1, 20)


def programs():
    """The argument of a `Pair` by the name of its servers. The node comes first."""
    return {NODE: None} | peers()


def compare(table, what, results, higher_is_better, *bars):
    for number, name in enumerate(list(results)[1:]):
        table.compare(f"{what}, against {name}", results[NODE], results[name], higher_is_better,
                      *(bars if number == 0 else ()))


@contextlib.contextmanager
def replicated(options):
    """A pair for each name, with all keys of redis-benchmark."""
    with entered(map(Pair, programs().values())) as pairs:
        for pair in pairs:
            pair.follow()
            request_rate(pair.primary.port, scaled(options, 400_000), "-t", "set", pipeline=16)
            pair.await_stream()
        yield dict(zip(programs(), pairs))


def measure_namespaces(options, table):
    for is_stopped in (False, True):
        measure_kills(options, table, is_stopped, has_hosts=True)


def valkey_benchmark():
    """None unless there is one that can send several commands in turn."""
    server = valkey_server()
    program = server and shutil.which("valkey-benchmark", path=os.path.dirname(server))
    return program if program and "multiple commands" in run(program, "--help") else None


def measure_sync(options, table):
    def rate(clients, count, name):
        pair = pairs[name]
        if not program:
            seconds = PYTHON_SECONDS / options.size(1, 20)
            wait = (encode([b"WAIT", b"1", b"0"]), b"+OK\r\n:1\r\n") if pair.peer else ()
            return sum(write(pair.primary, clients, 1, "key", seconds, *wait)) / seconds
        # It counts each command as a request.
        wait, commands = ([";", "WAIT", 1, 0], 2) if pair.peer else ([], 1)
        return request_rate(
            pair.primary.port, scaled(options, count) * commands, "--", "SET", "key:__rand_int__",
            "xxx", *wait, clients=clients, program=program) / commands

    program = valkey_benchmark()
    with replicated(options) as pairs:
        pairs[NODE].require_sync()
        for clients, (count, *bars) in SYNC.items():
            what = f"sync, clients={clients}: writes/s{'' if program else ' from Python'}"
            rates = in_turn(what, options.rounds, pairs, functools.partial(rate, clients, count))
            compare(table, what, rates, True, *bars)


def many_keys(count):
    return list(pipelines([b"SET", b"key:%012d" % number, VALUE] for number in range(count)))


def waits_during(work, server):
    """The p99 and the longest wait of a paced client in milliseconds, and the seconds of `work`."""
    with Visitor([server], VISITED_SLOTS, pause=PAUSE) as visitor:
        wait_until(lambda: len(visitor.waits) > VISITED_SLOTS, "the first writes")
        first, start = len(visitor.waits), time.monotonic()
        work()
        seconds = time.monotonic() - start
    waits = sorted(visitor.waits[first:])
    return waits[len(waits) * 99 // 100], waits[-1], seconds


def measure_copy(options, table):
    def copy(name):
        with Pair(programs()[name]) as pair:
            send(pair.primary, requests)
            result = waits_during(pair.follow, pair.primary)
            pair.await_stream()
        return result

    requests = many_keys(scaled(options, COPIED_KEYS))
    results = in_turn("copy", options.rounds, programs(), copy)
    p99, longest, seconds = (
        {name: [each[column] for each in rounds] for name, rounds in results.items()}
        for column in range(3))
    compare(table, "copy: p99 of a client, ms", p99, False)
    table.limit("  the aim", statistics.median(p99[NODE]), " ms", P99_MS_AIM)
    compare(table, "copy: longest wait, ms", longest, False)
    compare(table, "copy: seconds", seconds, False, None, 1)


def background_work(node, count):
    """Gives the node each kind of work in turn, and yields its name and `waits_during`."""
    def shows(field):
        return node.info("persistence", "memory")[field]

    def waits_for(command, field):
        def carry_out():
            node.ask(command)
            wait_until(lambda: shows(field), f"the start of {command}")
            wait_until(lambda: not shows(field), f"the end of {command}", 300)

        return waits_during(carry_out, node)

    url = f"{node.url}/v1/shards/{node.shard_id}/rdb"
    node.ask("CONFIG SET activedefrag no")
    wait_until(lambda: not shows("aof_rewrite_in_progress"), "the node's own rewrite", 300)
    yield "rewrite", waits_for("BGREWRITEAOF", "aof_rewrite_in_progress")
    yield "save", waits_for("BGSAVE", "rdb_bgsave_in_progress")
    yield "backup", waits_during(lambda: run("curl", "-sSf", "-o", os.devnull, url), node)
    load(node, ([b"DEL", b"key:%012d" % number] for number in range(0, count, 2)))
    yield "defragmentation", waits_for("CONFIG SET activedefrag yes", "active_defrag_running")


def measure_background(options, table):
    count, results = scaled(options, COPIED_KEYS), {}
    requests = many_keys(count)
    for _ in turns("background", options.rounds):
        with Pair() as pair:
            send(pair.primary, requests)
            for what, result in background_work(pair.primary, count):
                results.setdefault(what, []).append(result)
    for what, rounds in results.items():
        p99, longest, seconds = map(statistics.median, zip(*rounds))
        table.limit(f"{what}: p99 of a client", p99, " ms")
        table.limit("  longest wait", longest, " ms")
        table.limit("  it takes", seconds, " s")


BENCHMARK = Benchmark(
    {"kills": measure_kills, "stopped": functools.partial(measure_kills, is_stopped=True),
     "namespaces": measure_namespaces, "sync": measure_sync,
     "copy": measure_copy, "background": measure_background}, rounds=5, kills=200)
