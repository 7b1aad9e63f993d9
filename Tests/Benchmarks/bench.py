"""What the benchmark programs share: processes, ports, and the table of results.

Every server is a child of the program on loopback, in a temporary directory, and is ended by its
pid. A ratio says how ember-node does beside the other program: above 1 it is the better one.
"""

import argparse
import contextlib
import itertools
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from typing import NamedTuple

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
TICKS = os.sysconf("SC_CLK_TCK")


class Trouble(Exception):
    """What keeps the program from measuring, as one sentence."""


# --- processes --------------------------------------------------------------------------------


class Server:
    """A program that runs until the end of the `with` block."""

    def __init__(self, name, words, directory, **environment):
        self.name = name
        self.log = directory / f"{name}.log"
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                words, cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, **environment})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        try:
            self.process.wait(timeout=20)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def check(self):
        if self.process.poll() is not None:
            raise Trouble(f"{self.name} ended: {self.log.read_text(errors='replace')[-500:]}")

    def cpu_seconds(self):
        """Processor time of the program and of its children, since they started."""
        return sum(cpu_seconds(pid) for pid in [self.process.pid, *children(self.process.pid)])


def redis_server():
    return os.environ.get("REDIS") or "redis-server"


def valkey_server():
    """None where Valkey is not installed."""
    return os.environ.get("VALKEY") or shutil.which("valkey-server")


def peers():
    """The servers to compare with. Bars are set against the first."""
    return [program for program in (valkey_server(), redis_server()) if program]


def name_of(peer):
    """Such as `Valkey 9.1`."""
    text = run(peer, "--version")
    version = re.search(r"v=(\d+\.\d+)", text)[1]
    is_valkey = "valkey" in (os.path.basename(peer) + text).lower()
    return f"{'Valkey' if is_valkey else 'Redis'} {version}"


@contextlib.contextmanager
def environment(**settings):
    before = dict(os.environ)
    os.environ.update(settings)
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(before)


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


def children(pid):
    lists = pathlib.Path(f"/proc/{pid}/task").glob("*/children")
    return [int(child) for path in lists for child in path.read_text().split()]


def resident_mb(pid):
    """VmRSS, in units of 1,000,000 bytes."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"^VmRSS:\s+(\d+) kB$", status, re.MULTILINE)[1]) * 1024 / 1e6


def free_ports(count):
    """Ports that nobody listens on, of which the first may also be bound with 1000 and 10000 more,
    as may as many above it."""
    for base in range(21_000 + os.getpid() % 2_000, 31_000, count):
        wanted = [base + i + offset for i in range(count) for offset in (0, 1_000, 10_000)]
        if all(is_free(port) for port in wanted):
            return list(range(base, base + count))
    raise Trouble("no free ports between 21000 and 31000")


def is_free(port):
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        with socket.socket(socket.AF_INET, kind) as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
    return True


def run(*words, **environment):
    result = subprocess.run(
        [str(word) for word in words], capture_output=True, text=True,
        env={**os.environ, **environment})
    if result.returncode != 0:
        raise Trouble(f"{words[0]} failed: {(result.stderr or result.stdout).strip()[-500:]}")
    return result.stdout


def wait_until(claim, what, seconds=20, server=None):
    deadline = time.monotonic() + seconds
    while True:
        try:
            if claim():
                return
        except OSError:
            pass  # It does not listen yet.
        if server:
            server.check()
        if time.monotonic() > deadline:
            raise Trouble(f"{what}: not within {seconds} s")
        time.sleep(0.05)


def ask(port, *words, host="127.0.0.1"):
    """The first bytes of the reply to one Redis command."""
    with socket.create_connection((host, port), timeout=5) as connection:
        connection.sendall((" ".join(words) + "\r\n").encode())
        return connection.recv(4_096)


def load(port, requests, batch=1_000):
    """Sends requests, which are lists of bytes, in pipelines. None may be refused."""
    send(port, pipelines(requests, batch))


def pipelines(requests, batch=1_000):
    """The bytes of so many requests at a time."""
    requests = iter(requests)
    while some := list(itertools.islice(requests, batch)):
        yield b"".join(
            b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)
            for words in some)


def send(port, encoded):
    """Sends one pipeline after the other. No request may be refused."""
    with socket.create_connection(("127.0.0.1", port), timeout=120) as connection:
        for pipeline in encoded:
            connection.sendall(pipeline + b"PING\r\n")
            replies = b"\n"
            while not replies.endswith(b"+PONG\r\n"):
                if not (more := connection.recv(65_536)):
                    raise Trouble(f"port {port} has closed the connection")
                replies += more
            if b"\n-" in replies:
                error = replies.partition(b"\n-")[2].splitlines()[0]
                raise Trouble(f"port {port} answers {error}")


def secret_file(path):
    """Writes a cluster secret or a bootstrap token, and returns the path."""
    path.touch(0o600)
    path.write_text(secrets.token_hex(32))
    return path


def certificate(directory):
    """Makes a P-256 certificate for loopback, and returns the files of it and of its key."""
    files = directory / "server.crt", directory / "server.key"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", "/CN=ember", "-addext", "subjectAltName=IP:127.0.0.1",
        "-out", files[0], "-keyout", files[1])
    return files


def acknowledge_failovers(host, port):
    """Without this, five failovers of a shard would block its next one."""
    url = f"http://{host}:{port + 1_000}/v1/failovers"
    with urllib.request.urlopen(url, timeout=10) as reply:
        failovers = json.load(reply)["operations"]
    for failover in failovers:
        if failover["failover"] and not failover["failover"]["is_acknowledged"]:
            request = urllib.request.Request(f"{url}/{failover['id']}/acknowledge", method="POST")
            urllib.request.urlopen(request, timeout=10).close()


def request_rate(port, command, pipeline, count, *options, **environment):
    """Requests per second of 50 connections, by redis-benchmark."""
    # Enough keys that no store is measured on one cache line.
    output = run("redis-benchmark", "-h", "127.0.0.1", "-p", port, "-t", command, "-n", count,
                 "-c", 50, "-P", pipeline, "-r", 100_000, "--csv", *options, **environment)
    fields = output.strip().splitlines()[-1].replace('"', "").split(",")
    if fields[0].lower() != command:
        raise Trouble(f"redis-benchmark says: {output.strip()[-200:]}")
    return float(fields[1])


# --- results ----------------------------------------------------------------------------------


class Result(NamedTuple):
    value: float
    # These two are None unless the row is a comparison.
    reference: float = None
    ratio: float = None


class Table:
    HEADER = ("", "ember-node", "reference", "ratio", "rounds", "bar", "")

    def __init__(self):
        self.rows = []
        # By the first column, for Tests/Benchmarks/readme.
        self.results = {}

    def compare(self, what, ours, theirs, higher_is_better, bar=None, aim=None):
        ratios = [a / b if higher_is_better else b / a for a, b in zip(ours, theirs)]
        ratio = statistics.median(ratios)
        self.results[what] = Result(statistics.median(ours), statistics.median(theirs), ratio)
        limit, verdict = self.verdict(bar, bar is not None and ratio >= bar, "≥", "")
        if aim is not None:
            limit += f", aim {aim:g}"
            verdict += ", aim met" if ratio >= aim else ", aim missed"
            limit, verdict = limit.removeprefix(", "), verdict.removeprefix(", ")
        self.rows.append((
            what, number(statistics.median(ours)), number(statistics.median(theirs)),
            f"{ratio:.2f}", " ".join(f"{each:.2f}" for each in ratios), limit, verdict))

    def limit(self, what, values, unit, bar):
        worst = max(values)
        self.results[what] = Result(worst)
        self.rows.append((
            what, f"{worst:.1f}{unit}", "", "", " ".join(f"{each:.1f}" for each in values),
            *self.verdict(bar, bar is not None and worst <= bar, "≤", unit)))

    def forbid(self, faults):
        """Adds a row for each count of faults, and exits with status 1 unless all are 0."""
        for what, count in faults.items():
            self.limit(what, [count], "", 0)
        if any(faults.values()):
            self.show()
            sys.exit(1)

    def least(self, what, values, unit, bar):
        middle = statistics.median(values)
        self.rows.append((
            what, f"{number(middle)}{unit}", "", "", " ".join(number(each) for each in values),
            *self.verdict(bar, middle >= bar, "≥", unit)))

    @staticmethod
    def verdict(bar, is_met, relation, unit):
        if bar is None:
            return "", ""
        return f"{relation} {bar:,g}{unit}", "PASS" if is_met else "MISS"

    def show(self, file=None):
        rows = [self.HEADER, *self.rows]
        widths = [max(len(row[column]) for row in rows) for column in range(len(self.HEADER))]
        for row in rows:
            first, *others = (text.ljust(width) for text, width in zip(row, widths))
            print("  ".join([first, *others]).rstrip(), file=file)


def number(value):
    return f"{value:,.0f}" if value >= 1_000 else f"{value:.2f}"


def report(text):
    print(text, file=sys.stderr, flush=True)


# --- a cluster --------------------------------------------------------------------------------


class Cluster:
    """Nodes as `deploy/local-cluster` makes them."""

    def __init__(self, program, directory, shards=3, replicas=0, ports=None, **environment):
        self.ports = ports or free_ports(shards * (replicas + 1))
        self.replicas = replicas
        self.directory = directory / "cluster"
        self.program = program
        self.environment = environment
        # Of nodes that were ended, for their return.
        self.commands = {}

    @property
    def base_port(self):
        return self.ports[0]

    @property
    def endpoints(self):
        return [("127.0.0.1", port) for port in self.ports]

    def command(self, word):
        run(REPOSITORY / "deploy" / "local-cluster", word, "--nodes", len(self.ports),
            "--replicas", self.replicas, "--base-port", self.base_port, "--dir", self.directory,
            EMBER_NODE=self.program, **self.environment)

    def __enter__(self):
        self.command("start")
        return self

    def __exit__(self, *_):
        self.command("clean")

    def pids(self):
        return [int((self.directory / f"node-{i + 1}.pid").read_text())
                for i in range(len(self.ports))]

    def restart(self, node, pause, ending=signal.SIGKILL):
        """Ends a node, with -9 by default, and starts it again so many seconds later."""
        self.end([node], ending)
        time.sleep(pause)
        self.start_again(node)

    def end(self, nodes, ending=signal.SIGKILL):
        """Ends these nodes at one moment."""
        pids = [self.pids()[node] for node in nodes]
        self.save_commands(nodes)
        for pid in pids:
            os.kill(pid, ending)
        wait_until(lambda: not any(map(is_running, pids)), f"the end of processes {pids}", 20)

    def save_commands(self, nodes):
        """`start_again` needs this from the time when the node still ran."""
        for node in nodes:
            words = pathlib.Path(f"/proc/{self.pids()[node]}/cmdline").read_bytes()
            self.commands[node] = words.split(b"\0")[:-1]

    def start_again(self, node):
        # Through a shell that ends at once, so that the node is no child of ours to be reaped.
        start = '"$@" </dev/null >>"$PREFIX.log" 2>&1 & echo $! >"$PREFIX.pid"'
        prefix = str(self.directory / f"node-{node + 1}")
        subprocess.run(
            ["sh", "-c", start, "sh", *self.commands[node]], cwd=self.directory, check=True,
            env={**os.environ, **self.environment, "PREFIX": prefix})

    def get(self, path, node=0):
        """The JSON that a node answers."""
        url = f"http://127.0.0.1:{self.ports[node] + 1_000}{path}"
        with urllib.request.urlopen(url, timeout=10) as reply:
            return json.load(reply)

    def list(self, path, name):
        """The items of all pages."""
        page = self.get(f"{path}?page_size=1000")
        items = page[name]
        while token := page["next_page_token"]:
            page = self.get(f"{path}?page_size=1000&page_token={token}")
            items += page[name]
        return items

    def patch(self, path, change, node=0):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.ports[node] + 1_000}{path}", json.dumps(change).encode(),
            {"Content-Type": "application/json"}, method="PATCH")
        with urllib.request.urlopen(request, timeout=10) as reply:
            return json.load(reply)

    def post(self, path, body=""):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.base_port + 1_000}{path}", data=body.encode(),
            headers={"Content-Type": "application/json"} if body else {})
        with urllib.request.urlopen(request, timeout=90) as reply:
            return json.load(reply)

    def is_whole(self):
        """Whether every replica could take over."""
        return all(self.get("/v1/cluster", node)["health"] == "healthy"
                   for node in range(len(self.ports)))

    def await_health(self):
        wait_until(self.is_whole, "a healthy cluster", 60)

    def leader(self):
        """The position of the node that leads, as some node knows it; None when none does."""
        for node in range(len(self.ports)):
            try:
                leader = self.get("/v1/cluster", node)["leader_id"]
                nodes = self.get("/v1/nodes", node)["nodes"]
            except OSError:
                continue
            for each in nodes:
                if each["id"] == leader:
                    return self.ports.index(int(each["address"].rpartition(":")[2]))
        return None

    @property
    def topology_url(self):
        return f"http://127.0.0.1:{self.base_port + 1_000}/v1/topology"


def is_running(pid):
    try:
        state = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except FileNotFoundError:
        return False
    return state != "Z"


def wait_for_pong(node, port):
    deadline = time.monotonic() + 10
    while time.monotonic() < deadline:
        try:
            if ask(port, "PING") == b"+PONG\r\n":
                return
        except OSError:
            time.sleep(0.001)
        node.check()
    raise Trouble("no PONG within 10 s")


# --- the program ------------------------------------------------------------------------------


def main(name, measure, rounds=5, **options):
    """Runs `measure(arguments, table, directory)` and shows the table.

    `options` are the defaults of further options that take a number.
    """
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("parts", nargs="*")
    for option, default in {"rounds": rounds, **options}.items():
        parser.add_argument(f"--{option}", type=int, default=default)
    arguments = parser.parse_intermixed_args()
    # The node reads EMBER_ variables as settings; this one was for us.
    os.environ.pop("EMBER_NODE", None)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"ember-{name}-"))
    table = Table()
    try:
        measure(arguments, table, directory)
    except Trouble as trouble:
        sys.exit(f"{name}: {trouble}")
    finally:
        shutil.rmtree(directory, ignore_errors=True)
    if table.rows:
        table.show()
