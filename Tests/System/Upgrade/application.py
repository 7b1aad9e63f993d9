"""An application that logs in, writes values of every type, and keeps book of the replies."""

import contextlib
import itertools
import math
import time
from typing import NamedTuple

from Tests.System.Support.resp import Client, Connection
from Tests.System.Support.workloads import KEYS, Writer, writers

USER, PASSWORD = "app", "the password of the application"
LIBRARY = """#!lua name=app
redis.register_function('push', function(keys, args)
    return redis.call('RPUSH', keys[1], args[1])
end)"""
# The hash tag whose slot the tests move. Each of the other tags stays in a shard of its own.
MOVING_TAG = "moving"
# By type: the command that adds the number n to a key, and the one that reads the numbers.
TYPES = {
    "string": ("APPEND {key} {n},", "GET {key}"),
    "hash": ("HSET {key} {n} x", "HKEYS {key}"),
    "expiring-fields": ("HSETEX {key} EX 86400 FIELDS 1 {n} x", "HKEYS {key}"),
    "list": ("RPUSH {key} {n}", "LRANGE {key} 0 -1"),
    "function": ("FCALL push 1 {key} {n}", "LRANGE {key} 0 -1"),
    "set": ("SADD {key} {n}", "SMEMBERS {key}"),
    "sorted-set": ("ZADD {key} {n} {n}", "ZRANGE {key} 0 -1"),
    "geo": ("GEOADD {key} 13 52 {n}", "ZRANGE {key} 0 -1"),
    "stream": ("XADD {key} * n {n}", "XRANGE {key} - +"),
    "bitmap": ("SETBIT {key} {n} 1", "GET {key}"),
    "hyperloglog": ("PFADD {key} {n}", "PFCOUNT {key}"),
}


def numbers_in(kind, value):
    if not value:
        return []
    if kind == "bitmap":
        return [n for n in range(8 * len(value)) if value[n // 8] << n % 8 & 128]
    if kind == "string":
        value = value.split(b",")[:-1]
    if kind == "stream":
        value = [fields[1] for _, fields in value]
    return list(map(int, value))


class Login:
    """A node as a `Client` sees it, but with the application's user in place of the admin."""

    def __init__(self, node):
        self.address = node.address
        self.port = node.port

    def connect(self, timeout):
        return Connection(self.port, timeout=timeout, username=USER, password=PASSWORD)


class Write(NamedTuple):
    kind: str
    number: int
    sent: float
    # Infinite if the write has failed or has no reply yet. It may have been executed all the same.
    acknowledged: float = math.inf


class TagWriter(Writer):
    """Adds rising numbers to a key of each type in turn. It stays with a type until a write
    succeeds, so a type that is always refused shows as a gap."""

    def __init__(self, servers, tag):
        super().__init__(servers, tag, pause=0.01, timeout=20)
        self.kinds = itertools.cycle(TYPES)
        self.kind = next(self.kinds)
        self.history = []

    def format(self, command, kind, number=None):
        return command.format(key=f"{{{self.key}}}{kind}", n=number)

    def command(self):
        write = Write(self.kind, len(self.history), time.time())
        self.history.append(write)
        return [self.format(TYPES[write.kind][0], write.kind, write.number)]

    def note_success(self):
        self.history[-1] = self.history[-1]._replace(acknowledged=time.time())
        self.kind = next(self.kinds)

    def longest_gap(self, since):
        """The longest time between two acknowledgements, of which the second is after `since`."""
        times = [write.acknowledged for write in self.history if write.acknowledged < math.inf]
        return max(last - first for first, last in itertools.pairwise(times) if last > since)

    def check(self, client, kind, start, end):
        value = client(self.format(TYPES[kind][1], kind))
        writes = [write for write in self.history if write.kind == kind]
        required = {write.number for write in writes if write.acknowledged < start}
        allowed = {write.number for write in writes if write.sent < end}
        key = self.format("{key}", kind)
        assert required, f"{key} has had no write"
        if kind == "hyperloglog":
            assert 0.95 * len(required) - 1 <= value <= 1.05 * len(allowed) + 1, key
            return
        found = numbers_in(kind, value)
        assert not (lost := required - set(found)), f"{key} has lost {len(lost)} writes"
        assert not (late := set(found) - allowed), f"{key} has {len(late)} writes too many"
        assert len(found) == len(set(found)), f"{key} has a write twice"


class Application:
    def __init__(self, tag_writers):
        self.writers = tag_writers

    def await_writes(self):
        """Returns when each key has had another write."""
        for writer in self.writers:
            writer.await_writes(len(TYPES) + 1, seconds=60)

    def stop_writer(self, tag):
        """Returns two parts of the application: the writer that has stopped, and the others."""
        stopped = next(writer for writer in self.writers if writer.key == tag)
        stopped.is_stopping = True
        stopped.join()
        others = [writer for writer in self.writers if writer is not stopped]
        return Application([stopped]), Application(others)

    def longest_gap(self, since):
        """In seconds. Each shard has a writer, so no shard was without writes for longer."""
        return max(writer.longest_gap(since) for writer in self.writers)

    def check(self, nodes, start=None, end=math.inf):
        """The nodes must have each write that was acknowledged before `start`, which is now by
        default, and no write that was sent after `end`. The application's user reads the keys."""
        start = start or time.time()
        client = Client([*map(Login, nodes)])
        for writer, kind in itertools.product(self.writers, TYPES):
            writer.check(client, kind, start, end)

    @property
    def write_count(self):
        return sum(writer.writes for writer in self.writers)


@contextlib.contextmanager
def running_application(cluster):
    """Creates the user and the function of the application, and writes during the block."""
    cluster.call("PUT", f"/v1/users/{USER}",
                 {"passwords": [PASSWORD], "rules": ["~*", "+@all", "-@dangerous"]})
    cluster.nodes[0].ask("FUNCTION LOAD", LIBRARY)
    with writers([*map(Login, cluster.nodes)], TagWriter, keys=(*KEYS, MOVING_TAG)) as threads:
        application = Application(threads)
        application.await_writes()
        yield application
