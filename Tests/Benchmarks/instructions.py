"""The measurement of Tests/Benchmarks/instructions, which installs what it needs."""

import os
import re
import socket

import bench

KEYS = 4_000
# Requests in one packet.
PIPELINES = (1, 16)
# Valgrind 3.19 writes to the mask of `sigsuspend`, and that of libdispatch is a constant.
SHIM = "int pause(void); int sigsuspend(const void *mask) { return pause(); }"


def requests(command):
    value = [b"xxx"] if command == "SET" else []
    return [[command.encode(), b"key:%012d" % key, *value] for key in range(KEYS)]


def serves(port):
    bench.ask(port, "CLUSTER ADDSLOTSRANGE 0 16383")
    return bench.ask(port, "SET a b") == b"+OK\r\n"


def send(port, command, pipeline):
    """One client, so that each turn of the node has the same work in every run."""
    reply = b"+OK\r\n" if command == "SET" else b"$3\r\nxxx\r\n"
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        replies = connection.makefile("rb")
        for packet in bench.pipelines(requests(command), pipeline):
            connection.sendall(packet)
            if (answer := replies.read(len(reply) * pipeline)) != reply * pipeline:
                raise bench.Trouble(f"{command} is answered with {answer[:80]}")


def busiest_thread(node, directory):
    """The instructions of the thread that has had the most since the last call."""
    bench.run("callgrind_control", "--dump", node.process.pid)
    counts = []
    for dump in directory.glob("callgrind.*.*-*"):
        counts += map(int, re.findall(rb"^totals: (\d+)", dump.read_bytes(), re.MULTILINE))
        dump.unlink()
    return max(counts)


def count(program, directory):
    """Instructions of the I/O thread per request, by command and pipeline."""
    directory.mkdir()
    port = bench.free_ports(1)[0]
    # Valgrind 3.19 cannot read Swift's debug information.
    bench.run("objcopy", "--strip-debug", program, directory / "ember-node")
    (directory / "shim.c").write_text(SHIM)
    bench.run("clang", "-shared", "-fPIC", "-o", directory / "shim.so", directory / "shim.c")
    words = [
        "valgrind", "--tool=callgrind", "--separate-threads=yes", "--fair-sched=yes",
        "--callgrind-out-file=callgrind.out", "./ember-node", "--port", str(port),
        "--data-dir", "data", "--io-threads", "1", "--lease-ms", "30000",
        "--thread-timeout-ms", "60000"]
    counts = {}
    with bench.Server("ember-node", words, directory, LD_PRELOAD="./shim.so") as node:
        bench.wait_until(lambda: serves(port), "the slots", 120, node)
        send(port, "SET", 16)
        for command in ("GET", "SET"):
            for pipeline in PIPELINES:
                bench.run("callgrind_control", "--zero", node.process.pid)
                send(port, command, pipeline)
                counts[f"{command}, P={pipeline}"] = busiest_thread(node, directory) / KEYS
    return counts


def measure(arguments, table, directory):
    ours = count(arguments.program, directory / "ours")
    baseline = os.environ.get("BASELINE")
    theirs = count(os.path.realpath(baseline), directory / "baseline") if baseline else None
    for what, instructions in ours.items():
        if theirs:
            table.compare(what, [instructions], [theirs[what]], higher_is_better=False)
        else:
            table.limit(what, [instructions], "", None)


if __name__ == "__main__":
    bench.main("instructions", measure)
