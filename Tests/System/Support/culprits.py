"""Clients that make a node slow, and an innocent one that measures the effect.

Each culprit is a context manager that gives a `Culprit`. They parse no reply, so that they take
little time from the thread that measures.
"""

import collections
import contextlib
import hashlib
import itertools
import math
import select
import socket
import time
from typing import NamedTuple

from Tests.System.Support.processes import Repeater, entered
from Tests.System.Support.resp import encode, exchange, pipelines, slot_of
from Tests.System.Support.tools import Failure

# It watches the clock, so that it takes equally long on any machine.
SCRIPT = b"""
local function now() local time = redis.call('TIME') return time[1] * 1e3 + time[2] / 1e3 end
local deadline = now() + ARGV[1]
while now() < deadline do for i = 1, 1e5 do end end
"""
PONG = b"+PONG\r\n"


class Culprit(NamedTuple):
    """A text names the culprit if it has one of the `names`."""

    what: str
    names: tuple

    def is_named_in(self, text):
        return any(name.lower() in text.lower() for name in self.names)


def tags_at(cluster, node, count):
    """Hash tags, without their braces, of slots that the node serves."""
    owners = cluster.owners()
    found = (tag for tag in map(str, itertools.count()) if owners[slot_of(tag)] is node)
    return list(itertools.islice(found, count))


def named_socket(server, name):
    """A connection without TLS, which has logged in."""
    connection = socket.create_connection(server.endpoint, timeout=120)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    requests = [["AUTH", *server.login.values()]] if server.login else []
    requests.append(["CLIENT", "SETNAME", name])
    send_checked(connection, b"".join(encode([word.encode() for word in words])
                                      for words in requests))
    return connection


def send_checked(connection, pipeline):
    if error := (b"\n" + exchange(connection, pipeline)).partition(b"\n-")[2]:
        raise Failure(f"a node answers {error.splitlines()[0]}")


def discard_replies(connection):
    """Reads up to the reply to a PING."""
    tail = b""
    while tail != PONG:
        if not (more := connection.recv(1 << 20)):
            raise ConnectionError("a node has closed the connection")
        tail = (tail + more[-len(PONG):])[-len(PONG):]


@contextlib.contextmanager
def repeating(server, name, pipeline, connections=1, pause=0):
    """Sends the pipeline on each connection again and again, until the node closes one."""
    def step():
        try:
            for connection in sockets:
                connection.sendall(pipeline + b"PING\r\n")
            for connection in sockets:
                discard_replies(connection)
        except ConnectionError:
            repeater.is_stopping = True

    repeater = Repeater(step, pause)
    with entered(named_socket(server, name) for _ in range(connections)) as sockets, repeater:
        yield


@contextlib.contextmanager
def slow_script(server, tag, name="reports", milliseconds=300):
    request = encode([b"EVAL", SCRIPT, b"1", f"{{{tag}}}:report".encode(), b"%d" % milliseconds])
    with repeating(server, name, request, pause=0.05):
        yield Culprit("script", (hashlib.sha1(SCRIPT).hexdigest()[:8], name))


@contextlib.contextmanager
def huge_reads(server, tag, name="catalog", fields=2_000_000):
    """Reads a whole hash. Its reply has about 45 bytes for each field."""
    key = f"{{{tag}}}:products"
    writes = ([b"HSET", key.encode(), *(word for field in range(first, first + 100)
                                        for word in (b"%d" % field, b"x" * 24))]
              for first in range(0, fields, 100))
    with named_socket(server, "loader") as connection:
        for pipeline in pipelines(writes, batch=10):
            send_checked(connection, pipeline)
    with repeating(server, name, encode([b"HGETALL", key.encode()]), pause=0.05):
        yield Culprit("value", (key, name))


@contextlib.contextmanager
def flood(server, tag, name="tracker", connections=50):
    """One application that sends long pipelines of cheap commands without a pause."""
    pipeline = b"".join(encode([b"ZINCRBY", f"{{{tag}}}:visits".encode(), b"1", b"%d" % page])
                        for page in range(2_000))
    with repeating(server, name, pipeline, connections):
        yield Culprit("flood", (name,))


@contextlib.contextmanager
def slow_disk(faults, milliseconds=100):
    """`faults` are the `LibraryFaults` of a node. Clients wait only with `--persistence always`."""
    with faults.slow_disk(milliseconds):
        yield Culprit("disk", ("disk",))


class InnocentClient(Repeater):
    """Sends a write at fixed times, without waiting for the replies to earlier ones. A client that
    waited would send nothing during a stall, and count it only once."""

    def __init__(self, server, tags, name="shop", per_second=100):
        super().__init__()
        self.connection = named_socket(server, name)
        self.requests = collections.deque(
            encode([b"INCR", f"{{{tag}}}:orders".encode()]) for tag in tags)
        self.interval = 1 / per_second
        self.due = time.monotonic()
        self.unanswered = collections.deque()
        # When each reply arrived, and after how many milliseconds.
        self.waits = []
        self.errors = collections.Counter()

    def __exit__(self, *failure):
        with self.connection:
            super().__exit__(*failure)

    def step(self):
        if select.select([self.connection], [], [], max(self.due - time.monotonic(), 0))[0]:
            self.read_replies()
        if (now := time.monotonic()) >= self.due:
            self.unanswered.append(now)
            self.connection.sendall(self.requests[0])
            self.requests.rotate()
            self.due = max(self.due + self.interval, now)

    def read_replies(self):
        """Each is one line."""
        if not (replies := self.connection.recv(1 << 16)):
            raise Failure("a node has closed the connection of the innocent client")
        now = time.monotonic()
        self.errors.update(line for line in replies.decode().splitlines() if line.startswith("-"))
        for _ in range(replies.count(b"\n")):
            self.waits.append((now, (now - self.unanswered.popleft()) * 1e3))

    def p99(self, start, end=math.inf):
        """In milliseconds, of the replies that arrived between these monotonic times."""
        waits = sorted(wait for when, wait in self.waits if start <= when < end)
        return waits[len(waits) * 99 // 100] if waits else math.inf
