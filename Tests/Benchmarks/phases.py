"""Counters and keys through kills in each phase of a migration, for the benchmark `endurance`."""

import collections
import time

import redis

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.migrations import HALVES, MOVING_SLOTS, VICTIMS, rounds
from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import Client, Refusal, Unreachable, tags
from Tests.System.Support.tools import Failure, report
from Tests.System.Support.workloads import KEYS_PER_SLOT, fill_slots

CLIENTS = 8
PAUSE = 0.001
# What clients get while a slot has no primary.
USUAL_ERRORS = "CLUSTERDOWN", "LOADING"


class Incrementer(Repeater):
    """Increments its keys in turn. Each reply shows whether all increments before it are there."""

    def __init__(self, servers, keys):
        super().__init__()
        self.client = Client(servers)
        # The last reply for each key.
        self.values = dict.fromkeys(keys, 0)
        # Increments since then that may have counted: their connection broke.
        self.unanswered = dict.fromkeys(keys, 0)
        # How often all keys were incremented without an error.
        self.laps = 0
        self.writes = self.lost = self.doubled = 0
        self.errors = set()

    def step(self):
        self.laps += all([self.increment(key) for key in self.values])

    def increment(self, key):
        """Returns whether it was acknowledged."""
        time.sleep(PAUSE)
        try:
            self.note(key, self.client("INCR", key))
            return True
        except Refusal as refusal:
            if refusal.code not in USUAL_ERRORS:
                self.errors.add(str(refusal))
        except redis.RedisError as error:
            self.unanswered[key] += not isinstance(error, Unreachable)
        return False

    def note(self, key, value):
        expected = self.values[key] + 1
        self.lost += max(0, expected - value)
        self.doubled += max(0, value - expected - self.unanswered[key])
        self.writes += 1
        self.values[key] = value
        self.unanswered[key] = 0


def wait_for_laps(clients):
    """Returns when each key was incremented after this call."""
    laps = [client.laps + 2 for client in clients]
    wait_until(lambda: all(client.laps >= lap for client, lap in zip(clients, laps)),
               "increments of all keys", 30)


def agree_on_owners(cluster):
    views = [[(shard["id"], shard["slots"]) for shard in node.get("/v1/topology")["shards"]]
             for node in cluster.nodes]
    return all(view == views[0] for view in views)


def owner(connections, slot, tag):
    """The node that serves the slot, if all others send clients there."""
    replies = {node: connection.attempt("EXISTS", f"{tag}0")
               for node, connection in connections.items()}
    texts = [str(reply) for reply in replies.values()]
    return next((node for node, reply in replies.items()
                 if reply == 1 and texts.count(f"MOVED {slot} {node.address}") == len(texts) - 1),
                None)


def check(cluster, current, faults):
    """Adds up what is wrong with the slots and their keys. Returns how the migrations ended."""
    if not agree_on_owners(cluster):
        raise Failure("the nodes of a settled cluster disagree on the owners of slots")
    connections, primaries = {node: node.connect() for node in cluster.nodes}, cluster.replicas()
    owners = []
    for slot, tag in enumerate(tags(MOVING_SLOTS)):
        counts = [connections[node]("CLUSTER COUNTKEYSINSLOT", slot) for node in primaries]
        # One more is incremented.
        faults["keys lost"] += abs(KEYS_PER_SLOT + 1 - max(counts))
        faults["keys on two shards"] += sum(counts) - max(counts)
        owners.append(owner(connections, slot, tag))
    faults["slots without one owner"] += owners.count(None)
    target = cluster.member(current.target)
    migrations = [cluster.operation(job) for job in current.jobs]
    for migration, slots in zip(migrations, HALVES):
        moved = owners[slots.start:slots.stop].count(target)
        is_right = moved == migration["migration"]["slots_moved"] and (
            moved == len(slots) or migration["state"] == "cancelled")
        faults["migrations that ended otherwise than they say"] += not is_right
    return [migration["state"] for migration in migrations]


def measure_phases(options, table):
    kills, ends, faults = (collections.Counter() for _ in range(3))
    keys = [f"{tag}count" for tag in tags(MOVING_SLOTS)]
    with Cluster(replicas=1, durability="sync") as cluster:
        fill_slots(cluster, MOVING_SLOTS)
        with entered(Incrementer(cluster.nodes, keys[first::CLIENTS])
                     for first in range(CLIENTS)) as clients:
            wait_for_laps(clients)
            for current in rounds(cluster, options.rounds):
                current.disturb()
                kills[current.moment, current.victim] += 1
                ends.update(check(cluster, current, faults))
                wait_for_laps(clients)
                if count := faults.total() + sum(each.lost + each.doubled for each in clients):
                    report(f"migrations: {count} faults so far")
    errors = set().union(*(client.errors for client in clients))
    for error in errors:
        report(f"migrations: a client got {error}")
    writes = sum(client.writes for client in clients)
    table.zero(f"migrations, {options.rounds} kills, {writes:,} writes: lost",
               sum(client.lost for client in clients))
    table.zero("  doubled", sum(client.doubled for client in clients))
    table.zero("  errors beyond redirects", len(errors))
    for what, count in faults.items():
        table.zero(f"  {what}", count)
    for state, count in ends.items():
        table.limit(f"  migrations {state}", count)
    for moment in dict.fromkeys(moment for moment, _ in kills):
        counts = [kills[moment, victim] for victim in VICTIMS]
        victims = ", ".join(f"{victim} {count}" for victim, count in zip(VICTIMS, counts))
        table.limit(f"  killed {moment}: {victims}", sum(counts))
