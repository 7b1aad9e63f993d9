"""How fast a real cluster decides, beside etcd, and whether deciding ever gets in the way of data.

  commits   a topology change through three nodes: how long one takes beside this disk's fdatasync
            and beside processes that only forward and flush, and how many a second many clients
            get, beside etcd's writes; a round takes a minute
  leader    the Raft leader killed fifty times while data is written to the other nodes
  rolling   every node of five restarted in turn, three times, while data is written to the others
  history   slots changed and read while nodes are killed and stopped: whether what the clients saw
            is linearizable
"""

import itertools
import json
import os
import pathlib
import random
import re
import socket
import statistics
import tempfile
import time

import redis

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import (
    HOST, REFUSALS, Process, Repeater, entered, free_ports, wait_until)
from Tests.System.Support.resp import Refusal, request_rate
from Tests.System.Support.tools import Failure, attempt, product, report, run

COMMIT_TO_FLUSH_MAX = 2.0
COMMITS_PER_SECOND_MIN = 10_000
COMMITS = 500
HISTORY_CLIENTS, HISTORY_SLOTS = 8, 16
# Longer than the node itself waits for the outcome of a change.
HISTORY_TIMEOUT = 7

# --- commits ------------------------------------------------------------------------------------


def flush_milliseconds(directory):
    """How long fdatasync takes after a kilobyte was appended."""
    times = []
    with open(f"{directory}/flush", "wb", buffering=0) as file:
        for _ in range(COMMITS):
            file.write(bytes(1_024))
            start = time.perf_counter()
            os.fdatasync(file.fileno())
            times.append((time.perf_counter() - start) * 1e3)
    return statistics.median(times)


def commit_milliseconds(leader, other):
    """A shard whose epoch is the highest has nothing to raise, so two nodes take turns. The sockets
    are bare, because the time of a client library would count against the bar."""
    times = []
    with entered(socket.create_connection(node.endpoint, 10) for node in (other, leader)) as both:
        for _ in range(COMMITS):
            for connection in both:
                start = time.perf_counter()
                connection.sendall(b"CLUSTER BUMPEPOCH\r\n")
                reply = connection.recv(4_096)
            times.append((time.perf_counter() - start) * 1e3)
            if not reply.startswith(b"+BUMPED"):
                raise Failure(f"a change was not made: {reply}")
    return statistics.median(times)


def etcd_writes_per_second():
    """Three members, by their own tool at its highest load: 1,000 clients that want 15,000."""
    urls = [f"http://{HOST}:{port}" for port in free_ports(6)]
    clients, peers = urls[:3], urls[3:]
    cluster = ",".join(f"m{number}={url}" for number, url in enumerate(peers))
    etcdctl = "etcdctl", "--endpoints", ",".join(clients)
    with entered(
            Process("etcd", "etcd", "--name", f"m{number}", "--initial-cluster", cluster,
                    "--listen-client-urls", client, "--advertise-client-urls", client,
                    "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
            for number, (client, peer) in enumerate(zip(clients, peers))) as members:
        wait_until(lambda: attempt(*etcdctl, "endpoint", "health", ETCDCTL_API="3").returncode == 0,
                   "a healthy etcd", 30, members[0])
        result = attempt(*etcdctl, "check", "perf", "--load", "xl", ETCDCTL_API="3")
    output = result.stdout + result.stderr
    if not (found := re.search(r"[Tt]hroughput.*?([\d.]+) writes/s", output)):
        raise Failure(f"etcdctl said: {output[-300:]}")
    return float(found[1])


def measure_commits(options, table):
    bare_commit = product("bare-commit")
    with Cluster() as cluster, tempfile.TemporaryDirectory(prefix="ember-") as directory:
        leader = cluster.leader()
        other = cluster.nodes[cluster.nodes.index(leader) - 1]
        flushes, bares, commits = [], [], []
        for _ in range(options.size(5, 1)):
            flushes.append(flush_milliseconds(directory))
            bares.append(float(run(bare_commit, directory, COMMITS)))
            commits.append(commit_milliseconds(leader, other))
            report(f"commits: {commits[-1]:.2f} ms, processes that only forward and flush "
                   f"{bares[-1]:.2f} ms, fdatasync {flushes[-1]:.2f} ms")
        for what, times, bar in (("a change, beside fdatasync: p50", commits, COMMIT_TO_FLUSH_MAX),
                                 ("  the same without any work in between", bares, None)):
            table.limit(what, statistics.median(a / b for a, b in zip(times, flushes)), "×", bar)
        table.compare("  a change, beside the same without work, ms", commits, bares, False)
        ours, theirs = [], []
        for _ in turns("commits", options.rounds):
            # Each is proposed, committed and applied; most find their change made already.
            ours.append(request_rate(leader.port, options.size(100_000, 5_000), "CLUSTER",
                                     "BUMPEPOCH", clients=500))
            theirs.append(etcd_writes_per_second())
    table.least("changes a second, 500 clients", ours, "", COMMITS_PER_SECOND_MIN)
    table.compare("  beside three members of etcd", ours, theirs, True, 1)


# --- nodes that go and come back ----------------------------------------------------------------


class NodeWriter(Repeater):
    """Writes a key of one node to that node, and keeps what is refused."""

    def __init__(self, node):
        super().__init__()
        self.connection = node.connect(timeout=10)
        self.key = next(key for key in map("key-{}".format, range(10_000)) if node.takes_write(key))
        self.writes = 0
        self.refusals = []
        self.slowest = 0.0

    def step(self):
        start = time.perf_counter()
        try:
            self.connection("SET", self.key, self.writes)
        except Refusal as refusal:
            self.refusals.append(refusal)
            time.sleep(0.01)
        except redis.RedisError:
            time.sleep(0.05)  # The node is the one that went, and that is no refusal.
        else:
            self.writes += 1
            self.slowest = max(self.slowest, time.perf_counter() - start)


def refused_elsewhere(table, what, count, remove_one):
    """`remove_one(cluster, turn, writers)` lets one of five nodes go, and returns it."""
    with Cluster(5) as cluster:
        refused = []
        with entered([NodeWriter(node) for node in cluster.nodes]) as threads:
            writers = dict(zip(cluster.nodes, threads))
            for turn in turns(what, count):
                before = {node: len(writer.refusals) for node, writer in writers.items()}
                gone = remove_one(cluster, turn, writers)
                time.sleep(1.6)  # Every lease of before has run out, or was renewed.
                refused += [refusal for node, writer in writers.items() if node is not gone
                            for refusal in writer.refusals[before[node]:]]
                if not gone.child:
                    gone.start()
                    cluster.await_health()
    report(f"{sum(writer.writes for writer in threads):,} writes, the slowest "
           f"{max(writer.slowest for writer in threads) * 1e3:.0f} ms")
    for refusal in refused[:5]:
        report(f"refused: {refusal}")
    table.zero(f"{count} {what}: writes refused elsewhere", len(refused))


def measure_leader(options, table):
    def kill_leader(cluster, *_):
        leader = wait_until(cluster.leader, "a leader", 30)
        leader.kill()
        wait_until(lambda: cluster.leader() not in (None, leader), "another leader", 30)
        return leader

    refused_elsewhere(table, "leaders killed", options.size(50, 1), kill_leader)


def measure_rolling(options, table):
    """As an upgrade does it: one after the other, each with a clean stop."""
    def restart(cluster, turn, writers):
        node, start = cluster.nodes[turn % len(cluster.nodes)], time.monotonic()
        node.stop()
        node.start()
        wait_until(lambda: node.takes_write(writers[node].key), f"{node.address} serves again", 60)
        report(f"it was away for {time.monotonic() - start:.2f} s")
        return node

    refused_elsewhere(table, "nodes restarted", options.size(15, 1), restart)


# --- a history ----------------------------------------------------------------------------------


class Historian(Repeater):
    """One client that changes and reads a few slots, and writes down what it saw."""

    def __init__(self, number, shards):
        super().__init__()
        self.number = number
        self.shards = shards
        self.random = random.Random(number)
        # Pairs of a start and a line, in the format of `ember-sim check`.
        self.lines = []

    def step(self):
        node = self.random.choice(list(self.shards))
        slot = self.random.randrange(HISTORY_SLOTS)
        kind, command = self.random.choice([
            (f"assign {self.shards[node]}", "ADDSLOTS"), ("unassign any", "DELSLOTS"),
            ("read", None)])
        start = time.monotonic_ns()
        try:
            outcome = self.change(node, slot, command) if command else self.read(node, slot)
        except (*REFUSALS, ValueError, KeyError):
            outcome = None  # It may have happened, and may happen yet.
        end = time.monotonic_ns() if outcome else "-"
        self.lines.append((start, f"{slot} {self.number} {start} {end} {kind} {outcome or '-'}\n"))
        time.sleep(0.002 if outcome else 0.1)

    def read(self, node, slot):
        path = f"/v1/slots/{slot}?consistency=linearizable"
        with node.open(path, timeout=HISTORY_TIMEOUT) as reply:
            return f"{json.load(reply)['shard_id'] or 'none'} {reply.headers['X-Revision']}"

    def change(self, node, slot, command):
        with node.connect(HISTORY_TIMEOUT) as connection:
            reply = connection.attempt("CLUSTER", command, slot)
        if reply == b"OK":
            return "done"
        return "refused" if re.search("already (busy|unassigned)", str(reply)) else None


def disturb(cluster, seconds):
    """Kills and stops nodes, one at a time, and brings them back. The last 5 s are quiet."""
    chance, end = random.Random(1), time.monotonic() + seconds
    while time.monotonic() < end - 5:
        node = chance.choice(cluster.nodes)
        absence, longest = (node.killed, 2) if chance.random() < 0.5 else (node.suspended, 3)
        with absence():
            time.sleep(chance.uniform(0.2, longest))
        time.sleep(chance.uniform(0.5, 2))
    time.sleep(max(0, end - time.monotonic()))


def measure_history(options, table):
    checker = product("ember-sim")
    with Cluster() as cluster:
        shards = {node: node.shard_id for node in cluster.nodes}
        # Slots without owners, so that clients can fight for them.
        for slot in range(HISTORY_SLOTS):
            cluster.nodes[0].ask("CLUSTER DELSLOTS", slot)
        time.sleep(1)
        with entered(Historian(number, shards) for number in range(HISTORY_CLIENTS)) as clients:
            disturb(cluster, options.size(60, 8))
    lines = [line for _, line in sorted(itertools.chain(*(client.lines for client in clients)))]
    path = pathlib.Path(tempfile.gettempdir(), f"ember-history-{os.getpid()}.txt")
    path.write_text("".join(lines))
    verdict = attempt(checker, "check", "--history", path)
    answers = sum(not line.endswith("-\n") for line in lines)
    report(f"history: {answers:,} of {len(lines):,} operations answered")
    if verdict.returncode == 0:
        report("history: " + verdict.stdout.strip().splitlines()[-1])
        path.unlink()
    else:
        report(f"history: kept as {path}\n{verdict.stdout}{verdict.stderr}")
    table.zero("a history under kill -9 and SIGSTOP: violations", verdict.returncode)


BENCHMARK = Benchmark(
    {"commits": measure_commits, "leader": measure_leader, "rolling": measure_rolling,
     "history": measure_history}, rounds=1)
