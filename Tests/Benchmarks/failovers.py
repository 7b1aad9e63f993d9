"""The measurement of Tests/Benchmarks/failovers, which checks that everything needed is installed.

A failure lasts from the last write that the old primary acknowledged to the first one that another
node acknowledges.
"""

import contextlib
import os
import signal
import socket
import statistics
import subprocess
import threading
import time

from bench import (
    Cluster, Server, Trouble, acknowledge_failovers, ask, environment, free_ports, main,
    redis_server, report, request_rate, run, wait_until)
from cuts import measure_cuts, measure_short_lease

SHARDS = 3
# A key of each third of the slots.
KEYS = ("a0", "c", "a")
PAUSE = 0.005
# How long a client waits for a reply before it asks another node. That limits how exactly a stopped
# process is measured.
TIMEOUT = 0.1
# Milliseconds without writes: the median, and the longest.
KILL_BARS = 200, 1_500
STOP_BARS = 2_000, 3_000
HANDOVERS = 50
COUNTERS_PER_SHARD = 334


# --- clients ----------------------------------------------------------------------------------


class Writer(threading.Thread):
    """Changes one key again and again, and searches for the node that takes its writes."""

    def __init__(self, ports, key, command="SET {} 1", pause=PAUSE, timeout=TIMEOUT):
        super().__init__(daemon=True)
        self.ports = ports
        self.line = command.format(key).encode() + b"\r\n"
        self.pause = pause
        self.timeout = timeout
        self.port = ports[0]
        self.connection = None
        self.is_stopping = False
        # When a node acknowledged a write for the last time, by its port.
        self.acknowledged = {}
        self.writes = 0
        self.longest_wait = 0.0
        self.refusals = {}
        self.owner = None

    def run(self):
        since = time.monotonic()
        while not self.is_stopping:
            if self.write():
                now = time.monotonic()
                self.longest_wait = max(self.longest_wait, now - since)
                self.writes += 1
                if self.owner != self.port:
                    self.acknowledged[self.port] = [now, now]
                    self.owner = self.port
                self.acknowledged[self.port][1] = now
                time.sleep(self.pause)
                since = time.monotonic()
            else:
                time.sleep(0.001)

    def write(self):
        try:
            if self.connection is None:
                self.connection = socket.create_connection(("127.0.0.1", self.port), self.timeout)
            self.connection.sendall(self.line)
            reply = self.connection.recv(4_096)
        except OSError:
            reply = b""
        if reply.startswith((b"+OK", b":")):
            return True
        if reply.startswith(b"-MOVED"):
            self.turn_to(int(reply.rpartition(b":")[2]))
        else:
            text = reply.decode().strip() or "no reply"
            self.refusals[text] = self.refusals.get(text, 0) + 1
            self.turn_to(self.ports[(self.ports.index(self.port) + 1) % len(self.ports)])
        return False

    def turn_to(self, port):
        if self.connection:
            self.connection.close()
        self.connection, self.port = None, port

    def stop(self):
        self.is_stopping = True
        self.join()

    def outage(self, lost, limit):
        """Milliseconds without a node that takes writes, after the node at port `lost` went."""
        wait_until(lambda: self.owner not in (lost, None), "another primary", limit)
        return (self.acknowledged[self.owner][0] - self.acknowledged[lost][1]) * 1e3


@contextlib.contextmanager
def writers(ports, limit=20, kind=Writer, **options):
    threads = [kind(ports, key, **options) for key in KEYS]
    for thread in threads:
        thread.start()
    wait_until(lambda: all(thread.owner for thread in threads), "the first writes", limit)
    try:
        yield threads
    finally:
        for thread in threads:
            thread.stop()


# --- failures ---------------------------------------------------------------------------------


is_whole, await_health = Cluster.is_whole, Cluster.await_health


def lose(cluster, writer, ending, rest=1.0):
    """The outage when the primary that `writer` uses gets the signal; the node comes back."""
    lost = writer.owner
    node = cluster.ports.index(lost)
    if ending == signal.SIGSTOP:
        pid = cluster.pids()[node]
        os.kill(pid, signal.SIGSTOP)
        try:
            outage = writer.outage(lost, 30)
        finally:
            os.kill(pid, signal.SIGCONT)
        return outage
    cluster.end([node], ending)
    outage = writer.outage(lost, 30)
    time.sleep(rest)
    cluster.start_again(node)
    return outage


@contextlib.contextmanager
def replicated(arguments, directory, durability="async"):
    """Three healthy shards of two nodes."""
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster:
        cluster.patch("/v1/cluster/config",
                      {"durability": durability, "sync_without_replicas": "degrade"})
        await_health(cluster)
        yield cluster


def measure_losses(arguments, directory, table, what, bars, ending=signal.SIGKILL,
                   durability="async", **settings):
    with environment(**settings), replicated(arguments, directory, durability) as cluster:
        outages = []
        with writers(cluster.ports) as threads:
            for turn in range(arguments.rounds):
                outages.append(lose(cluster, threads[turn % SHARDS], ending))
                await_health(cluster)
                acknowledge_failovers("127.0.0.1", cluster.base_port)
        show(table, what, outages, *bars)


def measure_stalls(arguments, directory, table):
    """How long writes in `sync` wait for a replica that is gone."""
    stalls = {signal.SIGKILL: [], signal.SIGSTOP: []}
    with replicated(arguments, directory, "sync") as cluster:
        with writers(cluster.ports, timeout=10) as threads:
            for turn in range(arguments.rounds):
                for ending, found in stalls.items():
                    found.append(lose_replica(cluster, threads[turn % SHARDS], ending))
                    await_health(cluster)
    show(table, "sync, replica killed", stalls[signal.SIGKILL], None, 300)
    show(table, "sync, replica stopped", stalls[signal.SIGSTOP], None, 1_500)


def lose_replica(cluster, writer, ending):
    """The longest wait of `writer` in milliseconds when its shard's replica gets the signal."""
    node = cluster.ports.index(replicas(cluster.ports)[writer.owner])
    pid = cluster.pids()[node]
    writer.longest_wait = 0
    with contextlib.ExitStack() as stack:
        if ending == signal.SIGSTOP:
            os.kill(pid, ending)
            stack.callback(os.kill, pid, signal.SIGCONT)
        else:
            cluster.end([node], ending)
            stack.callback(cluster.start_again, node)
        count = writer.writes
        wait_until(lambda: writer.writes > count + 10, "writes without the replica")
        return writer.longest_wait * 1e3


def measure_leader(arguments, directory, table, what, durability="async"):
    with replicated(arguments, directory, durability) as cluster:
        outages = []
        with writers(cluster.ports) as threads:
            for _ in range(arguments.rounds):
                leader = cluster.ports[cluster.leader()]
                replica = replicas(cluster.ports)
                # With its replica, a shard would lose everything.
                victim = next(thread for thread in threads
                              if leader not in (thread.owner, replica[thread.owner]))
                lost = {thread: thread.owner for thread in threads
                        if thread is victim or thread.owner == leader}
                nodes = [cluster.ports.index(port) for port in {leader, victim.owner}]
                cluster.end(nodes)
                outages.append(max(thread.outage(port, 30) for thread, port in lost.items()))
                time.sleep(1)
                for node in nodes:
                    cluster.start_again(node)
                await_health(cluster)
        show(table, what, outages, None, 3_000)


def measure_failures(arguments, directory, table, what, durability):
    """Each kind of failure, in other circumstances."""
    for word, bars, ending in (("killed", KILL_BARS, signal.SIGKILL),
                               ("stopped", STOP_BARS, signal.SIGSTOP)):
        measure_losses(arguments, directory, table, f"{what}, primary {word}", bars, ending,
                       durability)
    measure_leader(arguments, directory, table, f"{what}, leader and primary killed", durability)


def show(table, what, outages, middle_bar, worst_bar):
    table.limit(f"{what}: p50", [statistics.median(outages)], " ms", middle_bar)
    table.limit(f"{what}: all", outages, " ms", worst_bar)


@contextlib.contextmanager
def busy_loops():
    loops = [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(2)]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


# --- handovers --------------------------------------------------------------------------------


def replicas(ports):
    """The port of the replica for each port of a primary."""
    primaries = {}
    for port in ports:
        role = ask(port, "ROLE").split(b"\r\n")
        if role[2] == b"slave":
            primaries[int(role[5][1:])] = port
    return primaries


class Counters(Writer):
    """Increments the counters of one slot in turn."""

    def __init__(self, ports, key):
        super().__init__(ports, key, pause=0.001, timeout=10)
        self.names = [f"{{{key}}}{number}" for number in range(COUNTERS_PER_SHARD)]
        self.counts = [0] * COUNTERS_PER_SHARD

    def write(self):
        place = self.writes % COUNTERS_PER_SHARD
        self.line = f"INCR {self.names[place]}\r\n".encode()
        is_done = super().write()
        self.counts[place] += is_done
        return is_done

    def wrong_increments(self):
        values = run("redis-cli", "-p", self.owner, "MGET", *self.names).splitlines()
        return sum(abs(int(value or 0) - count)
                   for value, count in zip(values, self.counts, strict=True))


def measure_handovers(arguments, directory, table, durability):
    with replicated(arguments, directory, durability) as cluster:
        waits = []
        with writers(cluster.ports, kind=Counters) as threads:
            for turn in range(HANDOVERS):
                writer = threads[turn % SHARDS]
                await_health(cluster)
                writer.longest_wait = 0
                replica = replicas(cluster.ports)[writer.owner]
                if ask(replica, "CLUSTER", "FAILOVER") != b"+OK\r\n":
                    raise Trouble("CLUSTER FAILOVER is refused")
                wait_until(lambda: writer.owner == replica, "the replica takes over")
                time.sleep(0.1)
                waits.append(writer.longest_wait * 1e3)
        refusals = {text for thread in threads for text in thread.refusals}
        for text in refusals:
            report(f"handovers: refused: {text}")
        lost = sum(thread.wrong_increments() for thread in threads)
        table.limit(f"{durability}, {HANDOVERS} handovers: longest wait, p50",
                    [statistics.median(waits)], " ms", 15)
        table.limit("  the longest", [max(waits)], " ms", None)
        table.limit("  increments lost or doubled", [lost], "", 0)
        table.limit("  errors beyond redirects", [len(refusals)], "", 0)


# --- redis-server -----------------------------------------------------------------------------


class RedisCluster:
    """Shards of two redis-servers: three, unless more ports are named."""

    def __init__(self, directory, timeout=15_000, ports=None):
        self.ports = ports or free_ports(2 * SHARDS)
        self.directory = directory / f"redis-{timeout}"
        self.timeout = timeout
        self.servers = {}

    def start(self, port):
        # A replica leaves a file with the keys of its primary there.
        home = self.directory / str(port)
        home.mkdir(parents=True, exist_ok=True)
        words = [redis_server(), "--port", str(port), "--bind", "127.0.0.1", "--dir", home,
                 "--save", "", "--appendonly", "no", "--cluster-enabled", "yes",
                 "--cluster-node-timeout", str(self.timeout), "--repl-diskless-sync-delay", "0"]
        self.servers[port] = Server(f"redis-server-{port}", words, self.directory)

    def __enter__(self):
        for port in self.ports:
            self.start(port)
        wait_until(lambda: all(ask(port, "PING") == b"+PONG\r\n" for port in self.ports), "PONG")
        run("redis-cli", "--cluster", "create", *[f"127.0.0.1:{port}" for port in self.ports],
            "--cluster-replicas", "1", "--cluster-yes")
        return self

    def __exit__(self, *_):
        for server in self.servers.values():
            server.__exit__()

    def is_whole(self):
        states = [ask(port, "CLUSTER", "INFO") for port in self.ports]
        links = [ask(port, "INFO", "replication") for port in self.ports]
        return (all(b"cluster_state:ok" in state for state in states)
                and sum(b"master_link_status:up" in link for link in links) == len(links) // 2)

    def kill(self, port):
        self.servers[port].process.kill()
        self.servers[port].process.wait()


def measure_redis(arguments, directory, table):
    for timeout in (15_000, 2_000, 500):
        with RedisCluster(directory, timeout) as cluster:
            wait_until(cluster.is_whole, "redis-servers with replicas", 60)
            outages = []
            with writers(cluster.ports) as threads:
                for turn in range(min(3, arguments.rounds)):
                    writer = threads[turn]
                    lost = writer.owner
                    cluster.kill(lost)
                    outages.append(writer.outage(lost, 60))
                    cluster.start(lost)
                    wait_until(cluster.is_whole, "redis-servers with replicas", 60)
            show(table, f"redis-server, node timeout {timeout} ms, killed", outages, None, None)


# --- rates ------------------------------------------------------------------------------------


def redis_pair(directory, persistence):
    """A redis-server alone, and one with a replica."""
    alone, primary, replica = free_ports(3)
    servers = []
    for port, others in ((alone, []), (primary, []), (replica, ["--replicaof", "127.0.0.1",
                                                                str(primary)])):
        home = directory / f"redis-{port}"
        home.mkdir()
        servers.append(Server(
            f"redis-server-{port}",
            [redis_server(), "--port", str(port), "--bind", "127.0.0.1", "--dir", home, "--save",
             "", "--appendonly", "yes" if persistence == "everysec" else "no",
             "--repl-diskless-sync-delay", "0", *others], directory))
    wait_until(lambda: b"state=online" in ask(primary, "INFO", "replication"), "a replica")
    return servers, alone, primary


def measure_rates(arguments, directory, table):
    for persistence in ("none", "everysec"):
        homes = [directory / f"{persistence}-{shape}" for shape in ("alone", "pair")]
        for home in homes:
            home.mkdir()
        with contextlib.ExitStack() as stack:
            stack.enter_context(environment(EMBER_PERSISTENCE=persistence))
            single = stack.enter_context(Cluster(arguments.program, homes[0], 1))
            pair = stack.enter_context(Cluster(arguments.program, homes[1], 1, 1))
            await_health(pair)
            servers, alone, primary = redis_pair(homes[0], persistence)
            for server in servers:
                stack.enter_context(server)
            port_of = {"ours": single.ports[0], "ours replicated": served_port(pair),
                     "theirs": alone, "theirs replicated": primary}
            for pipeline, count in ((1, 80_000), (16, 800_000)):
                compare_rates(arguments.rounds, table, port_of, persistence, pipeline, count)
            if persistence == "none":
                compare_durability(arguments.rounds, table, pair)


def served_port(cluster):
    return next(port for port in cluster.ports if ask(port, "SET", "a", "1") == b"+OK\r\n")


def compare_rates(rounds, table, port_of, persistence, pipeline, count):
    rates = {name: [] for name in port_of}
    for turn in range(rounds + 1):
        report(f"rates: {persistence}, P={pipeline}, round {turn} of {rounds}")
        for name in list(port_of)[::1 if turn % 2 == 0 else -1]:
            rate = request_rate(port_of[name], "set", pipeline, count)
            if turn > 0:  # The first round fills the stores.
                rates[name].append(rate)
    shares = {name: [with_replica / without for with_replica, without
                     in zip(rates[f"{name} replicated"], rates[name])]
              for name in ("ours", "theirs")}
    table.compare(f"SET with a replica / without, {persistence}, P={pipeline}", shares["ours"],
                  shares["theirs"], True, 0.95)


def compare_durability(rounds, table, cluster):
    port = served_port(cluster)
    rates = {"async": [], "sync": []}
    for _ in range(rounds):
        for durability, found in rates.items():
            cluster.patch("/v1/cluster/config", {"durability": durability})
            found.append(request_rate(port, "set", 16, 400_000))
    table.compare("SET, P=16: sync / async", rates["sync"], rates["async"], True, 0.5)


# --- all of it --------------------------------------------------------------------------------


def measure(arguments, table, directory):
    parts = arguments.parts or [
        "killed", "busy", "unwitnessed", "stopped", "leader", "sync", "stalls", "handovers",
        "redis", "rates"]
    if "killed" in parts:
        measure_losses(arguments, directory, table, "primary killed", KILL_BARS)
    if "busy" in parts:
        with busy_loops():
            measure_failures(arguments, directory, table, "busy machine", "async")
    if "unwitnessed" in parts:
        measure_losses(arguments, directory, table, "primary killed, no witness", (2_000, None),
                       EMBER_WITNESS="no")
    if "stopped" in parts:
        measure_losses(arguments, directory, table, "primary stopped", STOP_BARS, signal.SIGSTOP)
    if "cut" in parts:
        measure_cuts(arguments, directory, table, KEYS)
    if "lease" in parts:
        measure_short_lease(arguments, directory, table, KEYS)
    if "leader" in parts:
        measure_leader(arguments, directory, table, "leader and primary killed")
    if "sync" in parts:
        measure_failures(arguments, directory, table, "sync", "sync")
    if "stalls" in parts:
        measure_stalls(arguments, directory, table)
    if "handovers" in parts:
        for durability in ("async", "sync"):
            measure_handovers(arguments, directory, table, durability)
    if "redis" in parts:
        measure_redis(arguments, directory, table)
    if "rates" in parts:
        measure_rates(arguments, directory, table)


if __name__ == "__main__":
    main("failovers", measure, rounds=20)
