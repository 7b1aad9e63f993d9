"""Nodes that die in each phase of a migration, for Tests/Benchmarks/endurance.

Two migrations bring the slots from one shard to another, so that the second waits for the first.
One node is killed with -9 meanwhile. The next round moves the slots back.
"""

import collections
import itertools
import json
import random
import threading
import time

from bench import Cluster, report, run, wait_until
from failovers import SHARDS, await_health, replicas
from moves import KEYS_PER_SLOT, Client, fill, tags

# A source hands over up to 64 slots at a time, so each migration does that twice.
SLOTS = 256
HALVES = range(0, SLOTS // 2), range(SLOTS // 2, SLOTS)
# Copies 64 slots in some 300 ms.
BYTES_PER_SECOND = 4_000_000
CLIENTS = 8
PAUSE = 0.001
# The phases of a migration. Half of the kills come at their beginning, and half up to so many
# seconds later. So some come just after the slots have changed hands.
DELAYS = {"waiting": 0.2, "copying": 0.2, "securing": 0.05, "ready": 0.05, "handing_over": 0.05}
VICTIMS = "source", "target", "leader"
# How often a migration is asked for its phase. It ends before that.
POLL_LIMIT = 5_000
# What clients get while a slot has no primary.
USUAL_ERRORS = b"-CLUSTERDOWN", b"-LOADING"


class Incrementer(threading.Thread):
    """Increments its keys in turn. Each reply shows whether all increments before it are there."""

    def __init__(self, ports, keys):
        super().__init__(daemon=True)
        self.ports = ports
        self.client = Client(ports[0])
        # The last reply for each key.
        self.values = dict.fromkeys(keys, 0)
        # Increments since then that may have counted: their connection broke.
        self.unanswered = dict.fromkeys(keys, 0)
        self.is_stopping = False
        # How often all keys were incremented without an error.
        self.laps = 0
        self.writes = self.lost = self.doubled = 0
        self.errors = set()

    def run(self):
        while not self.is_stopping:
            self.laps += all([self.increment(key) for key in self.values])

    def increment(self, key):
        """Returns whether it was acknowledged."""
        time.sleep(PAUSE)
        try:
            reply = self.client.ask(f"INCR {key}")
        except ConnectionRefusedError:
            reply = b"-CLUSTERDOWN"  # Nobody has got it.
        except OSError:
            reply = b""
        if reply.startswith(b":"):
            self.note(key, int(reply[1:]))
            return True
        if not reply:
            self.unanswered[key] += 1
        elif not reply.startswith(USUAL_ERRORS):
            self.errors.add(reply.decode().strip())
        self.client = Client(random.choice(self.ports))
        return False

    def note(self, key, value):
        expected = self.values[key] + 1
        self.lost += max(0, expected - value)
        self.doubled += max(0, value - expected - self.unanswered[key])
        self.writes += 1
        self.values[key], self.unanswered[key] = value, 0

    def stop(self):
        self.is_stopping = True
        self.join()


# --- migrations -------------------------------------------------------------------------------


def migrate(cluster, slots, shard, cutover="automatic"):
    order = {"slots": [f"{slots[0]}-{slots[-1]}"], "target_shard_id": shard,
             "options": {"bytes_per_second": BYTES_PER_SECOND, "cutover": cutover}}
    return cluster.post("/v1/migrations", json.dumps(order))["id"]


def phase_of(cluster, job):
    """The phase that the source reports, or how the migration has ended."""
    migration = cluster.get(f"/v1/migrations/{job}")
    if migration["state"] != "running":
        return migration["state"]
    progress = migration["migration"]["moves"][0]["progress"]
    return progress["state"] if progress else "unknown"


def has_ended(cluster, job):
    return cluster.get(f"/v1/migrations/{job}")["state"] != "running"


def wait_for_end(cluster, job):
    wait_until(lambda: has_ended(cluster, job), f"the end of migration {job}", 60)


def primary(cluster, shard):
    return next(cluster.ports.index(node["resp_port"])
                for node in cluster.get("/v1/topology")["nodes"]
                if node["shard_id"] == shard and node["role"] == "primary")


def await_moment(cluster, job, phase):
    """Waits for the phase, or a little longer. Returns which moment it is."""
    for _ in range(POLL_LIMIT):
        found = phase_of(cluster, job)
        if found in (phase, "succeeded"):
            break
    if found != phase:
        return f"too late for {phase}"
    time.sleep(random.choice((0, DELAYS[phase] * random.random())))
    return f"{'while' if phase_of(cluster, job) == phase else 'soon after'} {phase}"


def disturb(cluster, source, target, phase, victim):
    """Kills a node while slots move. Returns the migrations, and the moment of the kill."""
    shard = {"source": source, "target": target}.get(victim)
    node = primary(cluster, shard) if shard else cluster.leader()
    jobs = [migrate(cluster, HALVES[0], target, "manual" if phase == "ready" else "automatic"),
            migrate(cluster, HALVES[1], target)]
    moment = await_moment(cluster, jobs[phase == "waiting"], phase)
    cluster.end([node])
    time.sleep(random.random())
    cluster.start_again(node)
    # The first may still wait for its cut-over.
    action = random.choice(("cutover", "cutover", "cancel"))
    for job in jobs:
        wait_until(lambda: has_ended(cluster, job)
                   or cluster.post(f"/v1/operations/{job}/{action}"), f"{action} of {job}")
    for job in jobs:
        wait_for_end(cluster, job)
    return jobs, moment


# --- checks -----------------------------------------------------------------------------------


def opinions(cluster):
    """What the nodes say about the owners of all slots. There is one opinion if they agree."""
    topologies = [cluster.get("/v1/topology", node) for node in range(len(cluster.ports))]
    return {str([(shard["id"], shard["slots"]) for shard in topology["shards"]])
            for topology in topologies}


def owner(client, ports, slot, tag):
    """The port of the node that serves the slot, if all others send clients there."""
    replies = [client.ask_once(port, f"EXISTS {{{tag}}}0") for port in ports]
    for port, reply in zip(ports, replies):
        redirection = f"-MOVED {slot} 127.0.0.1:{port}\r\n".encode()
        if reply == b":1\r\n" and replies.count(redirection) == len(ports) - 1:
            return port
    return None


def check(cluster, jobs, target, faults):
    """Adds up what is wrong with the slots and their keys. Returns how the migrations ended."""
    wait_until(lambda: len(opinions(cluster)) == 1, "the same owners on all nodes")
    client = Client(cluster.base_port)
    primaries = replicas(cluster.ports)
    owners = []
    for slot, tag in enumerate(tags(SLOTS)):
        counts = [int(client.ask_once(port, f"CLUSTER COUNTKEYSINSLOT {slot}")[1:])
                  for port in primaries]
        # One more is incremented.
        faults["keys lost"] += abs(KEYS_PER_SLOT + 1 - max(counts))
        faults["keys on two shards"] += sum(counts) - max(counts)
        owners.append(owner(client, cluster.ports, slot, tag))
    faults["slots without one owner"] += owners.count(None)
    port = cluster.ports[primary(cluster, target)]
    migrations = [cluster.get(f"/v1/migrations/{job}") for job in jobs]
    for migration, slots in zip(migrations, HALVES):
        moved = owners[slots.start:slots.stop].count(port)
        is_right = moved == migration["migration"]["slots_moved"] and (
            moved == len(slots) or migration["state"] == "cancelled")
        faults["migrations that ended otherwise than they say"] += not is_right
    return [migration["state"] for migration in migrations]


# --- all of it --------------------------------------------------------------------------------


def wait_for_laps(clients):
    """Returns when each key was incremented after this call."""
    laps = [client.laps + 2 for client in clients]
    wait_until(lambda: all(client.laps >= lap for client, lap in zip(clients, laps)),
               "increments of all keys", 30)


def kill_nodes(rounds, cluster, clients):
    """Counts the kills by moment and victim, the ends of migrations, and the faults."""
    shards = [run("redis-cli", "-p", port, "CLUSTER", "MYSHARDID").strip()
              for port in cluster.ports[:2]]
    kills, ends, faults = (collections.Counter() for _ in range(3))
    wait_for_laps(clients)
    steps = itertools.cycle(itertools.product(DELAYS, VICTIMS))
    for turn, (phase, victim) in zip(range(rounds), steps):
        source, target = shards[::1 if turn % 2 == 0 else -1]
        jobs, moment = disturb(cluster, source, target, phase, victim)
        kills[moment, victim] += 1
        await_health(cluster)
        ends.update(check(cluster, jobs, target, faults))
        wait_for_laps(clients)
        count = faults.total() + sum(client.lost + client.doubled for client in clients)
        report(f"migrations: round {turn + 1} of {rounds}: {victim} killed {moment}, "
               f"{count} faults so far")
        # What was cancelled moves now.
        wait_for_end(cluster, migrate(cluster, range(SLOTS), target))
    return kills, ends, faults


def measure_steps(arguments, directory, table):
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster:
        cluster.patch("/v1/cluster/config",
                      {"durability": "sync", "sync_without_replicas": "degrade"})
        await_health(cluster)
        fill(cluster.base_port, SLOTS)
        keys = [f"{{{tag}}}count" for tag in tags(SLOTS)]
        clients = [Incrementer(cluster.ports, keys[first::CLIENTS]) for first in range(CLIENTS)]
        for client in clients:
            client.start()
        try:
            kills, ends, faults = kill_nodes(arguments.rounds, cluster, clients)
        finally:
            for client in clients:
                client.stop()
    errors = set().union(*(client.errors for client in clients))
    for error in errors:
        report(f"migrations: a client got {error}")
    writes = sum(client.writes for client in clients)
    table.limit(f"migrations, {arguments.rounds} kills, {writes:,} writes: lost",
                [sum(client.lost for client in clients)], "", 0)
    table.limit("  doubled", [sum(client.doubled for client in clients)], "", 0)
    table.limit("  errors beyond redirects", [len(errors)], "", 0)
    for what, count in faults.items():
        table.limit(f"  {what}", [count], "", 0)
    for end, count in ends.items():
        table.limit(f"  migrations {end}", [count], "", None)
    for moment in dict.fromkeys(moment for moment, _ in kills):
        counts = [kills[moment, victim] for victim in VICTIMS]
        victims = ", ".join(f"{victim} {count}" for victim, count in zip(VICTIMS, counts))
        table.limit(f"  killed {moment}: {victims}", [sum(counts)], "", None)
