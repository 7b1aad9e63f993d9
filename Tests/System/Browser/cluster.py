"""Real nodes for the tests of the console: three shards of two, with tokens, zones and clients."""

import contextlib
import math
import random

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import REFUSALS, Repeater, wait_until
from Tests.System.Support.resp import Router, slot_of
from Tests.System.Support.servers import Node, with_token


def until(claim):
    return wait_until(claim, "a claim", 60, interval=0.1)


class BusyCluster(Cluster):
    def __init__(self, **node_settings):
        super().__init__(replicas=1)
        self.node_settings = node_settings
        self.numbers = random.Random(1)

    def make_node(self, port):
        number = self.ports.index(port) if port in self.ports else len(self.ports)
        zone = "eu-west-" + "abc"[number % 3]
        return Node(port=port, zone=zone, host_label=f"host-{number + 1}", max_memory=32 << 20,
                    **with_token(), **self.node_settings)

    def launch(self):
        super().launch()
        # The browser competes with six nodes for the CPU, which must not make them `degraded`.
        self.configure(slow_latency_ms=0)
        self.write(f"user:{number}" for number in range(40_000))
        self.stack.enter_context(Repeater(self.write_some, pause=0.5))

    def shards(self):
        """Those with slots, in the order of these."""
        shards = [shard for shard in self.get("/v1/shards")["shards"] if shard["slots"]]
        return sorted(shards, key=lambda shard: shard["slots"][0]["start"])

    def owners(self):
        if None in (owners := super().owners()):
            raise ConnectionError("the first node does not know the owner of every slot now")
        return owners

    def node(self, reference):
        return self.get(f"/v1/nodes/{reference}")

    def write(self, keys):
        """Some ranges of slots get longer values."""
        return Router(self)(("SET", key, "x" * int(40 + 500 * math.sin(slot_of(key) / 1500) ** 8))
                            for key in keys)

    def write_some(self):
        with contextlib.suppress(*REFUSALS):
            self.write(f"user:{self.numbers.randrange(60_000)}"
                       for _ in range(self.numbers.randrange(100, 300)))
