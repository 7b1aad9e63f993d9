"""The measurement of Tests/Benchmarks/moves, which checks that everything needed is installed."""

import contextlib
import json
import os
import socket
import statistics
import time
import urllib.request

from bench import (
    Cluster, Server, Trouble, ask, free_ports, main, redis_server, report, resident_mb, run,
    valkey_server, wait_until)
from visitors import Client, Visitor, tags

KEYS_PER_SLOT = 100
VALUE = "x" * 100
RESHARD_SLOTS = 200
MIGRATION_SLOTS = 1_000
MIGRATION_RATIO_MIN = 8.0
# Beyond the longest wait of the same clients while nothing moves.
WAIT_MS_MAX = 50.0
# Four gigabytes in MIGRATION_SLOTS.
LARGE_VALUE = "x" * 16_000
LARGE_KEYS_PER_SLOT = 250
LARGE_SECONDS_MAX = 300
# Of each client between its commands.
LARGE_PAUSE = 0.002
SAMPLE_INTERVAL = 0.2
# Before the move.
QUIET_SAMPLES = 50


def fill(port, slots):
    client = Client(port)
    for tag in tags(slots):
        pairs = " ".join(f"{{{tag}}}{key} {VALUE}" for key in range(KEYS_PER_SLOT))
        if client.ask("MSET " + pairs) != b"+OK\r\n":
            raise Trouble("the keys cannot be written")


def count_keys(port):
    return int(ask(port, "DBSIZE")[1:])


@contextlib.contextmanager
def redis_cluster(directory, program="redis-server", replicas=0):
    """The ports of three primaries, of which each has a third of the slots."""
    ports = free_ports(3 * (replicas + 1))
    with contextlib.ExitStack() as servers:
        for port in ports:
            words = [program, "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                     "--appendonly", "yes" if replicas else "no", "--appenddirname", f"aof-{port}",
                     "--dbfilename", f"{port}.rdb", "--repl-diskless-sync-delay", "0",
                     "--cluster-enabled", "yes", "--cluster-config-file", f"nodes-{port}.conf",
                     "--cluster-allow-replica-migration", "no"]
            server = servers.enter_context(Server(f"redis-server-{port}", words, directory))
            wait_until(lambda: ask(port, "PING") == b"+PONG\r\n", "PONG", server=server)
        run("redis-cli", "--cluster", "create", *[f"127.0.0.1:{port}" for port in ports],
            "--cluster-replicas", replicas, "--cluster-yes")
        yield primaries(ports)


def primaries(ports):
    """Waits for the cluster and its replicas. The owner of the first slot comes first."""
    wait_until(lambda: all(b"cluster_state:ok" in ask(port, "CLUSTER", "INFO") for port in ports),
               "a whole cluster")
    wait_until(lambda: sum(b"master_link_status:up" in ask(port, "INFO", "replication")
                           for port in ports) == len(ports) - 3, "replicas that follow")
    rows = map(str.split, run("redis-cli", "-p", ports[0], "CLUSTER", "NODES").splitlines())
    owners = sorted((int(row[8].partition("-")[0]), row[1]) for row in rows if len(row) > 8)
    return [int(address.partition("@")[0].rpartition(":")[2]) for _, address in owners]


def reshard(source, target, slots):
    identities = [run("redis-cli", "-p", port, "CLUSTER", "MYID").strip()
                  for port in (source, target)]
    run("redis-cli", "--cluster", "reshard", f"127.0.0.1:{source}", "--cluster-from",
        identities[0], "--cluster-to", identities[1], "--cluster-slots", slots, "--cluster-yes")


def begin_migration(source, target, slots, wait="0s", **options):
    """The job, as it is when it has ended or the time to wait is over."""
    body = {"slots": [f"0-{slots - 1}"], "options": options,
            "target_shard_id": run("redis-cli", "-p", target, "CLUSTER", "MYSHARDID").strip()}
    request = urllib.request.Request(
        f"http://127.0.0.1:{source + 1_000}/v1/migrations?wait={wait}",
        data=json.dumps(body).encode(), headers={"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=90) as reply:
        return json.load(reply)


def migrate(source, target, slots):
    job = begin_migration(source, target, slots, "60s", bytes_per_second=0)
    if job["state"] != "succeeded":
        raise Trouble(f"the migration has not succeeded: {job}")


def migrate_valkey(source, target, slots):
    identity = run("redis-cli", "-p", target, "CLUSTER", "MYID").strip()
    reply = ask(source, "CLUSTER MIGRATESLOTS SLOTSRANGE 0", str(slots - 1), "NODE", identity)
    if reply != b"+OK\r\n":
        raise Trouble(f"Valkey does not move the slots: {reply}")
    last, end = f"{{{tags(slots)[-1]}}}0", time.monotonic() + 60
    while not ask(source, "EXISTS", last).startswith(b"-MOVED"):
        if time.monotonic() > end:
            raise Trouble("Valkey has not moved the slots within 60 s")
        time.sleep(0.005)


def timed(move, ports, turn, slots):
    """Keys per second."""
    source, target = ports[:2][::1 if turn % 2 == 0 else -1]
    before = count_keys(target)
    start = time.monotonic()
    move(source, target, slots)
    seconds = time.monotonic() - start
    moved = slots * KEYS_PER_SLOT
    wait_until(lambda: count_keys(target) == before + moved, "all keys at the target")
    return moved / seconds


def measure_reshard(ours, theirs, rounds, table):
    for ports in (ours, theirs):
        fill(ports[0], RESHARD_SLOTS)
    speeds = {}
    for turn in range(rounds):
        report(f"reshard: round {turn + 1} of {rounds}")
        for name, ports in (("ours", ours), ("theirs", theirs)):
            speeds.setdefault(name, []).append(timed(reshard, ports, turn, RESHARD_SLOTS))
    # No bar: each MIGRATE waits for the disks of both sides, and Redis waits for none.
    table.compare("redis-cli --cluster reshard: keys/s", speeds["ours"], speeds["theirs"], True)


def measure_migration(ours, theirs, rounds, table, title, their_move=reshard, bar=None):
    for ports in (ours, theirs):
        fill(ports[0], MIGRATION_SLOTS)
    speeds, waits = {}, []
    for turn in range(rounds):
        report(f"migration: round {turn + 1} of {rounds}")
        for name, ports, move in (("ours", ours, migrate), ("theirs", theirs, their_move)):
            writer = Visitor(ports[0], MIGRATION_SLOTS)
            writer.start()
            time.sleep(2)
            quiet = max(writer.waits)
            speeds.setdefault(name, []).append(timed(move, ports, turn, MIGRATION_SLOTS))
            writer.stop()
            wait = max(writer.waits)
            report(f"  {name}: {speeds[name][-1]:,.0f} keys/s, clients waited {wait:.1f} ms at "
                   f"most, and {quiet:.1f} ms before")
            if name == "ours":
                waits.append(max(0, wait - quiet))
    table.compare(f"{title}: keys/s", speeds["ours"], speeds["theirs"], True, bar)
    table.limit("  longest wait of a client, beyond that before", waits, " ms", WAIT_MS_MAX)


def fill_large(port):
    """Writes a key of each slot, then the next one of each, as clients would."""
    slots = tags(MIGRATION_SLOTS)
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        replies = connection.makefile("rb")
        for key in range(LARGE_KEYS_PER_SLOT):
            lines = [f"SET {{{tag}}}{key} {LARGE_VALUE}\r\n" for tag in slots]
            connection.sendall("".join(lines).encode())
            if any(replies.readline() != b"+OK\r\n" for _ in lines):
                raise Trouble("the large values cannot be written")


def sample(ports, pids):
    """Resident memory, memory of keys, and backlogs: megabytes of these nodes together."""
    keys, backlogs = 0, 0
    for port in ports:
        url = f"http://127.0.0.1:{port + 1_000}/metrics"
        with urllib.request.urlopen(url, timeout=10) as reply:
            page = reply.read().decode()
        keys += gauge(page, "ember_keyspace_memory_bytes") / 1e6
        backlogs += gauge(page, "ember_replication_backlog_bytes") / 1e6
    time.sleep(SAMPLE_INTERVAL)
    return sum(map(resident_mb, pids)), keys, backlogs


def gauge(page, name):
    return int(page.partition(f"\n{name} ")[2].partition("\n")[0])


def move_large(ports, pids):
    """Seconds, and the peaks of `sample`."""
    start = time.monotonic()
    job = begin_migration(*ports, MIGRATION_SLOTS)
    samples = []
    while job["state"] in ("queued", "running") and time.monotonic() < start + LARGE_SECONDS_MAX:
        samples.append(sample(ports, pids))
        url = f"http://127.0.0.1:{ports[0] + 1_000}/v1/operations/{job['id']}"
        with urllib.request.urlopen(url, timeout=10) as reply:
            job = json.load(reply)
    if job["state"] != "succeeded":
        raise Trouble(f"the migration has not succeeded: {job}")
    return time.monotonic() - start, *map(max, zip(*samples))


def measure_large(program, directory, rounds, table):
    data = MIGRATION_SLOTS * LARGE_KEYS_PER_SLOT * len(LARGE_VALUE) / 1e6
    measurements = []
    with Cluster(program, directory) as cluster:
        fill_large(cluster.base_port)
        visitors = [Visitor(cluster.base_port, MIGRATION_SLOTS, command, LARGE_PAUSE)
                    for command in (f"SET {{}} {LARGE_VALUE}", "GET {}")]
        for visitor in visitors:
            visitor.start()
        for turn in range(rounds):
            report(f"large: round {turn + 1} of {rounds}")
            nodes = [each[:2][::1 if turn % 2 == 0 else -1]
                     for each in (cluster.ports, cluster.pids())]
            for _ in range(QUIET_SAMPLES):
                sample(*nodes)
            quiet = take_p99(visitors)
            seconds, memory, keys, backlogs = move_large(*nodes)
            wait = take_p99(visitors)
            report(f"  p99 of clients: {wait:.2f} ms, and {quiet:.2f} ms before")
            measurements.append(
                (seconds, backlogs, keys / data * 100, memory / data * 100, wait / quiet * 100))
        for visitor in visitors:
            visitor.stop()
    times, backlogs, keys, memory, waits = zip(*measurements)
    table.limit(f"{data:,.0f} MB in large values, at 100 MB/s", times, " s", None)
    # The gauge stands at 0 on nodes that do not refresh it without replicas. That proves nothing.
    table.limit("  backlogs of both nodes", backlogs, " MB", 64 if all(backlogs) else None)
    table.limit("  keys of both nodes, of the data", keys, " %", None)
    table.limit("  resident memory of both nodes, of the data", memory, " %", 125)
    table.limit("  p99 of clients, of that before", waits, " %", 200)


def take_p99(visitors):
    """Milliseconds, of the commands since the last call."""
    waits = []
    for visitor in visitors:
        waits += visitor.waits
        visitor.waits = []
    return statistics.quantiles(waits, n=100)[98]


def measure(arguments, table, directory):
    program, rounds = arguments.program, arguments.rounds
    for part in arguments.parts or ["reshard", "migration", "replicated", "large"]:
        home = directory / part
        home.mkdir()
        replicas = 1 if part == "replicated" else 0
        os.environ["EMBER_PERSISTENCE"] = "everysec" if replicas else "none"
        if part == "large":
            measure_large(program, home, rounds, table)
            continue
        server = valkey_server() if part == "valkey" else redis_server()
        if not server:
            raise Trouble("valkey-server is not installed; see --help")
        with Cluster(program, home, 3, replicas) as cluster, \
                redis_cluster(home, server, replicas) as theirs:
            both = (primaries(cluster.ports), theirs, rounds, table)
            if part == "reshard":
                measure_reshard(*both)
            elif part == "migration":
                measure_migration(*both, "a migration under load", bar=MIGRATION_RATIO_MIN)
            elif part == "replicated":
                measure_migration(*both, "a migration with replicas and everysec")
            else:
                measure_migration(*both, "a migration, against Valkey's", migrate_valkey)


if __name__ == "__main__":
    main("moves", measure, rounds=5)
