"""The kinds of faults, and the order in which a seed draws them."""

import contextlib
import itertools
import random
import time
from collections.abc import Callable
from typing import NamedTuple

from Tests.System.Support.hosted import DEFAULT_LEASE_MS
from Tests.System.Support.machines import power_cut
from Tests.System.Support.processes import REFUSALS, end, entered, stalling
from Tests.System.Support.resp import slot_of
from Tests.System.Support.zones import ZONES
from Tests.System.Robustness.history import TAGS
from Tests.System.Robustness.losses import STALL_SECONDS, Harm

# A fault ends well within the default lease of 1.5 s, about when the lease does, or well after it.
# A rare one outlasts `max_lag_ms` and `--restart-wait-ms`, which are 10 s.
WEIGHTS_OF_DURATIONS = {(0.1, 0.8): 10, (1.2, 2.0): 10, (2.5, 3.5): 10, (12, 12): 1}
# Half of the stalls last this long before the other faults begin, so that the lease is raised.
LONG_STALLS_SECONDS = 20


class Scene:
    """The cluster at the start of a round. All faults of the round aim at the same shard."""

    def __init__(self, cluster, generator):
        self.cluster = cluster
        self.random = generator
        self.slot = slot_of(generator.choice(TAGS))
        self.shards = cluster.shards()
        self.shard_id = next(iter(self.shards))
        if cluster.keyspace == "slots":
            self.shard_id = cluster.get(f"/v1/slots/{self.slot}")["shard_id"]
        self.members = self.shards.get(self.shard_id)
        self.leader = cluster.leader()
        self.lease_ms = cluster.effective_lease_ms()
        # The links on which the latest fault drops packets, each as a set of two addresses.
        self.links = []

    def duration(self):
        """A raised lease makes a fault longer by as much, or it would cause no failover."""
        ranges, weights = zip(*WEIGHTS_OF_DURATIONS.items())
        seconds = self.random.uniform(*self.random.choices(ranges, weights)[0])
        return seconds + (self.lease_ms - DEFAULT_LEASE_MS) / 1_000

    def one(self):
        primary = self.members[0]
        return [self.random.choice((primary, primary, primary, self.members[-1], self.leader))]

    def shard(self):
        return self.members

    def several(self):
        return self.others([])[:self.random.randint(2, len(self.cluster.nodes))]

    def everyone(self):
        return self.cluster.nodes

    def others(self, victims):
        """In random order."""
        nodes = [node for node in self.cluster.nodes if node not in victims]
        return self.random.sample(nodes, len(nodes))

    def note(self, text):
        self.cluster.timeline.note(f"    {text}")

    def record_links(self, some, others):
        self.links += [{one.address, other.address} for one in some for other in others]

    def dropping(self, senders, receivers):
        self.record_links(senders, receivers)
        sources, targets = (", ".join(node.host.address for node in nodes)
                            for nodes in (senders, receivers))
        self.note(f"no packet passes from {sources} to {targets}")
        return self.cluster.network.dropping(f"ip saddr {{ {sources} }} ip daddr {{ {targets} }}")

    def separating(self, some, others):
        """Clients still reach both sides."""
        return entered([self.dropping(some, others), self.dropping(others, some)])

    def request(self, method, path, body):
        """The cluster carries it out while the other faults of the round begin."""
        self.note(f"{method} {path} {body}")
        return contextlib.nullcontext(self.leader.call(method, path, body, timeout=5))


def change_spec(scene, _):
    shapes = ((2, 2), (2, 1), (3, 1)) if scene.cluster.keyspace == "slots" else ((1, 1), (1, 2))
    shards, replicas = scene.random.choice(shapes)
    zones = scene.random.sample(ZONES, scene.random.randrange(len(ZONES)))
    return scene.request("PUT", "/v1/cluster/spec", {
        "shards": shards, "replicas_per_shard": replicas, "preferred_zones": zones, "hold_ms": 0})


def move_slots(scene, _):
    target = scene.random.choice([each for each in scene.shards if each != scene.shard_id])
    return scene.request("POST", "/v1/migrations?wait=0s", {
        "slots": [f"{scene.slot - 64}-{scene.slot + 64}"], "target_shard_id": target})


def hand_over(scene, _):
    return scene.request("POST", "/v1/failovers?wait=0s", {"shard_id": scene.shard_id})


def jump_clock(scene, victims):
    seconds = scene.random.choice((-86_400, -60, -2, 2, 60, 86_400))
    scene.note(f"by {seconds} s")
    return victims[0].host.clock_ahead(seconds)


@contextlib.contextmanager
def stall(scene, victims):
    seconds, is_long = scene.random.choice(STALL_SECONDS), scene.random.random() < 0.5
    scene.note(f"in spells of about {seconds} s")
    with stalling(victims, seconds, seed=scene.random.random()):
        if is_long:
            time.sleep(LONG_STALLS_SECONDS)
            with contextlib.suppress(*REFUSALS):
                scene.lease_ms = scene.cluster.effective_lease_ms()
                scene.note(f"the lease is {scene.lease_ms} ms")
        yield


def partition(scene, victims):
    side = victims + scene.others(victims)[:scene.random.randrange(2)]
    return scene.separating(side, scene.others(side))


def partition_one_way(scene, victims):
    return scene.dropping(*scene.random.sample([victims, scene.others(victims)], 2))


def partition_with_bridge(scene, victims):
    """One node reaches both sides."""
    _, *others = scene.others(victims)
    count = scene.random.randrange(2)
    return scene.separating(victims + others[:count], others[count:])


def lose_packets(scene, victims):
    scene.record_links(victims, scene.others(victims))
    return victims[0].host.losing_packets(30)


@contextlib.contextmanager
def kill(_, victims):
    end(victims)
    yield
    for node in victims:
        node.start()


def cut_power(_, victims):
    return power_cut(*victims)


def restart_and_cut_power(scene, victims):
    """A restarted node reads writes from the page cache, and must not take them for flushed."""
    with kill(scene, victims):
        scene.note("the nodes are killed, and start again")
    time.sleep(scene.random.uniform(0.2, 2.5))
    scene.cluster.check()
    scene.note("the power is cut")
    return power_cut(*victims)


class Kind(NamedTuple):
    harm: Harm
    choose_victims: Callable
    # Takes the scene and the victims, and gives a context manager.
    inject: Callable
    weight: int = 1
    # A node has only one such fault at a time. For example, a stalled disk would block a kill.
    is_exclusive: bool = False


# Faults that overlap begin in this order, so that a request still finds a cluster that accepts it.
KINDS = {
    "spec-change": Kind(Harm.NONE, Scene.everyone, change_spec),
    "move": Kind(Harm.NONE, Scene.shard, move_slots, weight=2),
    "handover": Kind(Harm.NONE, Scene.shard, hand_over),
    "clock-jump": Kind(Harm.NONE, Scene.one, jump_clock),
    "stalls": Kind(Harm.STALLS, Scene.several, stall, weight=2),
    "partition": Kind(Harm.NETWORK, Scene.one, partition, weight=2),
    "one-way-partition": Kind(Harm.NETWORK, Scene.one, partition_one_way),
    "bridged-partition": Kind(Harm.NETWORK, Scene.one, partition_with_bridge),
    "packet-loss": Kind(Harm.NETWORK, Scene.one, lose_packets),
    "hanging-fsync": Kind(Harm.DISK, Scene.one, lambda _, nodes: nodes[0].host.hanging_fsync()),
    "stalled-disk": Kind(Harm.DISK, Scene.one, lambda _, nodes: nodes[0].host.stalled_disk(),
                         is_exclusive=True),
    "full-disk": Kind(Harm.DISK, Scene.one, lambda _, nodes: nodes[0].host.full_disk(),
                      is_exclusive=True),
    "pause": Kind(Harm.PAUSE, Scene.one, lambda _, nodes: nodes[0].suspended(), is_exclusive=True),
    "kill": Kind(Harm.KILL, Scene.one, kill, is_exclusive=True),
    "kill-shard": Kind(Harm.KILL, Scene.shard, kill, is_exclusive=True),
    "kill-restart-power-cut": Kind(Harm.POWER, Scene.shard, restart_and_cut_power,
                                   is_exclusive=True),
    "power-cut": Kind(Harm.POWER, Scene.one, cut_power, weight=3, is_exclusive=True),
    "power-cut-shard": Kind(Harm.POWER, Scene.shard, cut_power, weight=2, is_exclusive=True),
    "power-cut-all": Kind(Harm.POWER, Scene.everyone, cut_power, is_exclusive=True),
}


def claim_victims(name, scene, taken):
    """Returns the name under which the fault counts, and its victims. An exclusive fault avoids
    the nodes in `taken`, and adds its own."""
    kind = KINDS[name]
    wanted = kind.choose_victims(scene)
    if not kind.is_exclusive:
        return name, wanted
    if kind.choose_victims is Scene.one and wanted[0] in taken:
        wanted = scene.others(taken)[:1]
    victims = [node for node in wanted if node not in taken]
    taken.extend(victims)
    return name if len(victims) == len(wanted) else f"partial {name}", victims


def schedule(names, seed):
    """Yields the names of the faults of each round. They are dealt like cards, so that even a
    short run has each kind in its proportion."""
    generator = random.Random(f"{seed} schedule")
    deck = [name for name in names for _ in range(KINDS[name].weight)]
    while True:
        cards = iter(generator.sample(deck, len(deck)))
        while hand := list(itertools.islice(cards, generator.choice((1, 2, 2, 3, 3)))):
            yield sorted(hand, key=list(KINDS).index)
