"""Clients that record all that they send and get.

Each client stays with one node, and follows no redirection. So a primary that has been replaced
without knowing it still gets requests, and a node that hangs holds up only its own clients.
"""

import collections
import contextlib
import itertools
import random
import threading
import time

import redis

from Tests.System.Support.processes import Repeater
from Tests.System.Support.resp import Refusal
from Tests.System.Robustness.commands import APPENDS, AUDITS, CHANNEL, COMMANDS, STORES, WRITES
from Tests.System.Robustness.history import TAGS, Operation

# In seconds. A client whose node serves none of the lists asks less often.
TIMEOUT, MEAN_PAUSE, MEAN_IDLE_PAUSE = 1, 0.04, 0.15
# In seconds. SUBSCRIBE may wait 2 s for other nodes, so a subscriber has more time than a client.
SUBSCRIBER_TIMEOUT, PING_INTERVAL = 4, 0.5


def complete(operation, connection):
    """Performs the operation, and fills in its outcome."""
    try:
        COMMANDS[operation.kind](operation, connection)
    except Refusal as refusal:
        operation.refusal = refusal.code
    except redis.RedisError:
        connection.disconnect()
        return
    operation.answered = time.monotonic()


class RecordingClient(Repeater):
    def __init__(self, workload, number, node, kinds, seed):
        super().__init__()
        self.workload = workload
        self.number = number
        self.node = node
        self.kinds = kinds
        self.random = random.Random(f"{seed} client {number}")
        self.connection = node.connect(TIMEOUT)
        # The indices of the tags for which the node has served the last request.
        self.served = set()
        # Held during each operation.
        self.lock = threading.Lock()

    def step(self):
        self.pause = self.random.uniform(0, 2 * (MEAN_PAUSE if self.served else MEAN_IDLE_PAUSE))
        try:
            self.connection.connect()
        except redis.RedisError:
            return
        index = self.random.choice([*range(len(TAGS)), *sorted(self.served)])
        kind = self.random.choice(self.kinds)
        elements = tuple(next(self.workload.elements) for _ in range(APPENDS.get(kind, 0)))
        value = next(self.workload.elements) if kind in STORES else None
        with self.lock:
            operation = Operation(self.workload.lists[index], self.number, self.node.address, kind,
                                  time.monotonic(), appends=elements, value=value)
            complete(operation, self.connection)
            self.workload.record(operation)
        if operation.has_succeeded:
            self.served.add(index)
        else:
            self.served.discard(index)


class Subscriber(Repeater):
    """Records the messages that one node delivers, also while that node is cut off."""

    def __init__(self, workload, node):
        super().__init__(pause=MEAN_IDLE_PAUSE)
        self.workload = workload
        self.node = node

    def step(self):
        with contextlib.suppress(redis.RedisError), self.node.connect(SUBSCRIBER_TIMEOUT) as link:
            link("SUBSCRIBE", CHANNEL)
            while not self.is_stopping:
                # A host that has lost its power closes no connection.
                if not link.can_read(PING_INTERVAL):
                    link.send_command("PING")
                if (reply := link.read_response())[0] == b"message":
                    self.workload.record_message(self.node, *map(int, reply[2].split()))


class Workload(contextlib.ExitStack):
    """Each node has two clients that write, one that only reads, as writes may hang, and one
    subscriber."""

    def __init__(self, nodes, keyspace, seed):
        super().__init__()
        # With databases, a replica answers every read. So only the reads in transactions and
        # scripts that also write are known to come from a primary.
        reads = ("replica-read", "replica-mget") + (("read", "mget") if keyspace == "slots" else ())
        self.kinds = *WRITES, *reads, "message"
        roles = itertools.product(nodes, (WRITES, WRITES, reads))
        self.clients = [RecordingClient(self, number, node, kinds, seed)
                        for number, (node, kinds) in enumerate(roles, start=1)]
        self.subscribers = [Subscriber(self, node) for node in nodes]
        self.elements = itertools.count(1)
        # The numbers of the lists in use, one for each tag.
        self.lists = range(len(TAGS))
        self.operations = []
        # The latest acknowledged write of each tag.
        self.last_writes = {}
        # The values in the names of the keys that expire, by the number of their list.
        self.expiring = collections.defaultdict(list)
        self.announced = set()

    def __enter__(self):
        for client in self.subscribers + self.clients:
            self.enter_context(client)
        return self

    def record(self, operation):
        self.operations.append(operation)
        if operation.is_acknowledged_write:
            self.last_writes[operation.tag] = operation
        if operation.deadline:
            self.expiring[operation.list_number].append(operation.value)

    def record_message(self, node, list_number, element):
        """All subscribers get a message, and the first one to get it proves the most."""
        if element not in self.announced:
            self.announced.add(element)
            now = time.monotonic()
            self.record(Operation(list_number, 0, node.address, "message", now, now, value=element))

    def has_written_since(self, moment):
        return all(tag in self.last_writes and self.last_writes[tag].called > moment
                   for tag in TAGS)

    def begin_new_lists(self):
        """Returns the numbers of the former lists, when no client uses them any more."""
        former = self.lists
        self.lists = range(former.stop, former.stop + len(TAGS))
        for client in self.clients:
            with client.lock:
                pass
        return former

    def audit(self, list_number, cluster):
        """Reads the list and its other keys at the node that takes their writes. Returns whether
        that has succeeded."""
        node = self.last_writes[TAGS[list_number % len(TAGS)]].node
        with cluster.at(node).connect(TIMEOUT) as connection:
            for kind in AUDITS:
                operation = Operation(list_number, 0, node, kind, time.monotonic(),
                                      asked=tuple(self.expiring[list_number]))
                complete(operation, connection)
                self.record(operation)
                if not operation.has_succeeded:
                    return False
        return True
