"""A cluster of several nodes whose files are one directory, so that it can be packed and reopened.

The Raft log stores the address of each node, so a reopened node needs its old address. Each
recording therefore gets a random network inside 127.0.0.0/8. No other test listens there, and two
runs of the same recording take turns.

The log and the archive also store times. A reopened cluster gets a wall clock that continues where
the recording ended, so that no window, pause or backup expires, whatever the date is.
"""

import contextlib
import datetime
import os
import random
import shutil
import socket
import time
import types

from Tests.System.Compatibility.fixtures import node_settings
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.machines import LibraryFaults
from Tests.System.Support.processes import end, wait_until
from Tests.System.Support.resp import Client
from Tests.System.Support.servers import Node, Peer

# No other test uses these ports or their HTTP ports, so no listener on all addresses has them.
PORT, SENTINEL_PORT, TLS_PORT = 3790, 3791, 3792
# The last number of the address of the Redis that imports and exports use.
PEER = 100


def new_network():
    """The first three numbers of its addresses."""
    return f"127.{random.randint(100, 250)}.{random.randint(1, 250)}"


@contextlib.contextmanager
def reserved(network):
    """An abstract socket is the lock, because it has the same scope as the addresses, and ends
    with its process."""
    with socket.socket(socket.AF_UNIX) as lock:
        wait_until(lambda: lock.bind(f"\0ember-fixture-{network}") or True,
                   f"another run has finished with {network}.0/24", 600)
        yield


def recorded_clock_offset(files):
    """The seconds by which a wall clock must be ahead to continue where an unpacked fixture ends.
    The recorder writes expected.json last, and the tarball keeps its time."""
    return int((files / "expected.json").stat().st_mtime - time.time()) + 2


class Stage(Cluster):
    """Nodes have numbers from 1, and node N has the address NETWORK.N and the directory nodes/N."""

    def __init__(self, files, network, keyspace="slots"):
        super().__init__(ports=[PORT], keyspace=keyspace, is_formed=False)
        self.files = files
        self.network_prefix = network
        # The seconds by which the wall clock of each new node is ahead.
        self.clock_offset = 0
        # The settings of each node beyond the common ones, by its number.
        self.own_settings = {}

    def launch(self):
        self.stack.enter_context(reserved(self.network_prefix))

    def host(self, number):
        address = f"{self.network_prefix}.{number}"
        # A proxy cannot reach the nodes.
        os.environ["no_proxy"] += f",{address}"
        data = self.files / f"nodes/{number}"
        return types.SimpleNamespace(address=address, prefix=(), data=data)

    def address(self, number):
        return f"{self.network_prefix}.{number}:{PORT}"

    def make(self, number, **settings):
        self.own_settings[number] = settings
        (self.files / "nodes").mkdir(exist_ok=True)
        node = Node(port=PORT, host=self.host(number), persistence="always",
                    **node_settings(self.files) | settings)
        node.number = number
        node.faults = LibraryFaults(node.directory)
        node.prefix = node.faults.preload
        self.stack.enter_context(node.faults.clock_ahead(self.clock_offset))
        return node

    def add(self, *numbers, **settings):
        """Starts nodes side by side, and returns them when they are ready."""
        nodes = [self.make(number, **settings) for number in numbers]
        self.start_all(nodes)
        return nodes

    def reopen(self, layout):
        """Starts the nodes of an unpacked recording, and does not wait for them."""
        self.clock_offset = recorded_clock_offset(self.files)
        for number, settings in layout["nodes"].items():
            node = self.make(int(number), **settings)
            self.stack.push(node)
            self.nodes.append(node)
            node.start()

    def node(self, number):
        return next(node for node in self.nodes if node.number == number)

    def discard(self, *nodes):
        """The nodes are lost for good, with their files."""
        end(nodes)
        for node in nodes:
            self.nodes.remove(node)
            shutil.rmtree(node.data)

    def peer(self):
        """A standalone Redis, which the caller starts."""
        return Peer(port=PORT, host=self.host(PEER), cluster_enabled="no")

    def timestamp(self, **later):
        """The nodes' present, or so many days or seconds after it, as the API writes it."""
        now = datetime.datetime.fromtimestamp(time.time() + self.clock_offset, datetime.UTC)
        moment = now + datetime.timedelta(**later)
        return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")

    def client(self):
        """Follows redirections."""
        return Client([node for node in self.nodes if node.child])

    def serving(self):
        """The primary of each shard that has slots, unless it is lost."""
        addresses = [node["address"] for node in self.list("/v1/nodes", "nodes")
                     if node["role"] == "primary" and node["slot_count"]]
        return [node for node in self.nodes if node.address in addresses]
