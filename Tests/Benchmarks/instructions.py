"""The instructions that a GET and a SET cost, by callgrind. On an idle machine they show a change
of one percent. On a busy one the node's timers add to them.

BASELINE=/path/to/ember-node compares with that program. The keyspace `databases` is compared with
`slots`.
"""

import os
import re
import socket

from Tests.Benchmarks.benchmark import Benchmark
from Tests.System.Support.resp import pipelines
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure, product, require_swift, run

KEYS = 4_000
# A timer that fires during a sample can add a fifth to it, so the smallest sample counts.
SAMPLES = 5
# Requests in one packet.
PIPELINES = 1, 16
# Valgrind 3.19 writes to the mask of `sigsuspend`, and that of libdispatch is a constant.
SHIM = "int pause(void); int sigsuspend(const void *mask) { return pause(); }"


def under_callgrind(program, **settings):
    node = Node("./ember-node", io_threads=1, lease_ms=30_000, thread_timeout_ms=60_000, **settings)
    node.prefix = ("valgrind", "--tool=callgrind", "--separate-threads=yes", "--fair-sched=yes",
                   "--callgrind-out-file=callgrind.out")
    node.environment["LD_PRELOAD"] = "./shim.so"
    # Valgrind 3.19 cannot read Swift's debug information.
    run("objcopy", "--strip-debug", program, node.directory / "ember-node")
    (node.directory / "shim.c").write_text(SHIM)
    require_swift()
    run("clang", "-shared", "-fPIC", "-o", "shim.so", "shim.c", cwd=node.directory)
    return node


def send(node, command, pipeline):
    """One client and exact packets, so that each turn of the node has the same work each run."""
    value, reply = ([b"xxx"], b"+OK\r\n") if command == "SET" else ([], b"$3\r\nxxx\r\n")
    requests = [[command.encode(), b"key:%012d" % key, *value] for key in range(KEYS)]
    with socket.create_connection(node.endpoint, timeout=60) as connection:
        replies = connection.makefile("rb")
        for packet in pipelines(requests, pipeline):
            connection.sendall(packet)
            if (answer := replies.read(len(reply) * pipeline)) != reply * pipeline:
                raise Failure(f"{command} is answered with {answer[:80]}")


def count_threads(node):
    """The instructions of each thread since the last call, by its number."""
    run("callgrind_control", "--dump", node.child.pid)
    counts = {}
    for dump in node.directory.glob("callgrind.*.*-*"):
        totals = re.findall(rb"^totals: (\d+)", dump.read_bytes(), re.MULTILINE)
        counts[dump.name.rpartition("-")[2]] = sum(map(int, totals))
        dump.unlink()
    return counts


def sample(node, command, pipeline):
    run("callgrind_control", "--zero", node.child.pid)
    send(node, command, pipeline)
    return count_threads(node)


def count(program, prepare=lambda node: None, form=Node.take_all_slots, **settings):
    """Instructions of the I/O thread per request, by command and pipeline."""
    counts, io_thread = {}, None
    with under_callgrind(program, **settings) as node:
        form(node)
        node.ask("SET", "a", "b")
        prepare(node)
        send(node, "SET", 16)
        for command in ("GET", "SET"):
            for pipeline in PIPELINES:
                samples = [sample(node, command, pipeline) for _ in range(SAMPLES)]
                threads = {number: min(each.get(number, 0) for each in samples)
                           for number in samples[0]}
                # Single requests keep it the busiest. Later, background work may cost more.
                io_thread = io_thread or max(threads, key=threads.get)
                counts[f"{command}, P={pipeline}"] = threads[io_thread] / KEYS
    return counts


def measure(_, table):
    baseline = os.environ.get("BASELINE")
    ours, theirs = count(product("ember-node")), baseline and count(baseline)
    for what, instructions in ours.items():
        if theirs:
            table.compare(what, [instructions], [theirs[what]], higher_is_better=False)
        else:
            table.limit(what, instructions)
    for what, instructions in count(product("ember-node"), form=Node.take_all_databases).items():
        table.compare(f"{what}, databases beside slots", [instructions], [ours[what]],
                      higher_is_better=False)


BENCHMARK = Benchmark({"instructions": measure})
