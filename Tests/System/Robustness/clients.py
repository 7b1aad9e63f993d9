"""Clients that record all that they send and get.

Each client stays with one node, and follows no redirection. So a primary that has been replaced
without knowing it still gets requests, and a node that hangs holds up only its own clients.
"""

import contextlib
import itertools
import random
import threading
import time

import redis

from Tests.System.Support.processes import Repeater
from Tests.System.Support.resp import Refusal
from Tests.System.Robustness.history import TAGS, Operation

# How many elements each kind of operation appends.
APPENDS = {"append": 1, "transaction": 2, "script": 2, "read": 0, "replica-read": 0}
WRITES = "append", "transaction", "script"
SCRIPT = """
redis.call('RPUSH', KEYS[1], ARGV[1])
redis.call('RPUSH', KEYS[1], ARGV[2])
return redis.call('LRANGE', KEYS[1], 0, -1)
"""
# The first line declares a script that may write, so no replica runs it.
AUDIT = "#!lua\nreturn redis.call('LRANGE', KEYS[1], 0, -1)"
# In seconds. A client whose node serves none of the lists asks less often.
TIMEOUT, MEAN_PAUSE, MEAN_IDLE_PAUSE = 1, 0.04, 0.15


def perform(operation, connection):
    """Returns the list, if the operation reads it."""
    key = operation.key
    if operation.kind == "append":
        connection("RPUSH", key, *operation.appends)
        return None
    if operation.kind == "script":
        return connection("EVAL", SCRIPT, 1, key, *operation.appends)
    if operation.kind == "transaction":
        connection("MULTI")
        for element in operation.appends:
            connection.attempt("RPUSH", key, element)
        connection.attempt("LRANGE", key, 0, -1)
        return connection("EXEC")[-1]
    if operation.kind == "audit":
        return connection("EVAL", AUDIT, 1, key)
    connection("READONLY" if operation.kind == "replica-read" else "READWRITE")
    return connection("LRANGE", key, 0, -1)


def complete(operation, connection):
    """Performs the operation, and fills in its outcome."""
    try:
        elements = perform(operation, connection)
        operation.seen = None if elements is None else tuple(map(int, elements))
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
        elements = tuple(next(self.workload.elements) for _ in range(APPENDS[kind]))
        with self.lock:
            operation = Operation(self.workload.lists[index], self.number, self.node.address, kind,
                                  time.monotonic(), appends=elements)
            complete(operation, self.connection)
            self.workload.record(operation)
        if operation.has_succeeded:
            self.served.add(index)
        else:
            self.served.discard(index)


class Workload(contextlib.ExitStack):
    """Each node has two clients that write, and one that only reads, as writes may hang."""

    def __init__(self, nodes, keyspace, seed):
        super().__init__()
        # With databases, a replica answers every read. So only the reads in transactions and
        # scripts that also write are known to come from a primary.
        reads = ("read", "replica-read") if keyspace == "slots" else ("replica-read",)
        self.kinds = WRITES + reads
        roles = itertools.product(nodes, (WRITES, WRITES, reads))
        self.clients = [RecordingClient(self, number, node, kinds, seed)
                        for number, (node, kinds) in enumerate(roles, start=1)]
        self.elements = itertools.count(1)
        # The numbers of the lists in use, one for each tag.
        self.lists = range(len(TAGS))
        self.operations = []
        # The latest acknowledged write of each tag.
        self.last_writes = {}

    def __enter__(self):
        for client in self.clients:
            self.enter_context(client)
        return self

    def record(self, operation):
        self.operations.append(operation)
        if operation.appends and operation.has_succeeded:
            self.last_writes[operation.tag] = operation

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
        """Reads the list at the node that takes its writes. Returns whether that has succeeded."""
        operation = Operation(list_number, 0, "", "audit", time.monotonic())
        operation.node = self.last_writes[operation.tag].node
        with cluster.at(operation.node).connect(TIMEOUT) as connection:
            complete(operation, connection)
        self.record(operation)
        return operation.has_succeeded
