"""Clients that write beside a test, and keep book of the replies."""

import contextlib
import itertools
import time
from typing import NamedTuple

import redis

from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import Client, tags
from Tests.System.Support.tools import Failure, report

# A key of each third of the slots.
KEYS = "a0", "c", "a"
KEYS_PER_SLOT = 100
# The ledger begins a new key after so many entries.
ENTRIES_PER_KEY = 5_000


def fill_slots(cluster, count):
    """Writes 100 keys of 100 bytes to each of the first slots."""
    client = Client(cluster.nodes)
    for tag in tags(count):
        pairs = ((f"{tag}{key}", "x" * 100) for key in range(KEYS_PER_SLOT))
        client("MSET", *itertools.chain(*pairs))


class Write(NamedTuple):
    sent: float
    acknowledged: float


class Writer(Repeater):
    """Changes one key again and again, and searches for the node that takes its writes.

    After `timeout` seconds without a reply it asks another node. That limits how exactly the
    outage of a stopped process is measured.
    """

    def __init__(self, servers, key, pause=0.005, timeout=0.1):
        super().__init__()
        self.client = Client(servers, timeout, follows=("MOVED",))
        self.key = key
        self.pause_after_write = pause
        self.owner = None
        # The first and the last write of each server's latest time as the owner.
        self.first, self.last = {}, {}
        self.writes = 0
        self.waiting_since = None
        # In seconds.
        self.longest_wait = 0.0
        self.refusals = set()

    def command(self):
        return "SET", self.key, 1

    def note_success(self):
        """The last command was acknowledged."""

    def note_failure(self, error):
        self.refusals.add(str(error))
        time.sleep(0.001)

    def step(self):
        sent = time.monotonic()
        self.waiting_since = self.waiting_since or sent
        try:
            self.client(*self.command())
        except redis.RedisError as error:
            self.note_failure(error)
            return
        write, server = Write(sent, time.monotonic()), self.client.server
        self.note_success()
        self.longest_wait = max(self.longest_wait, write.acknowledged - self.waiting_since)
        self.waiting_since = None
        self.last[server] = write
        if self.owner is not server:
            self.first[server] = write
            self.owner = server
        self.writes += 1
        time.sleep(self.pause_after_write)

    def await_writes(self, count, seconds=20):
        goal = self.writes + count
        wait_until(lambda: self.writes >= goal, f"{count} writes of {self.key}", seconds)

    def outage(self, lost, seconds=30):
        """Milliseconds from the last write that `lost` has taken to the first of its successor."""
        wait_until(lambda: self.owner is not lost, "another primary", seconds)
        return (self.first[self.owner].acknowledged - self.last[lost].acknowledged) * 1e3


class Ledger(Writer):
    """Appends the next number to its key again and again, each number once."""

    def __init__(self, servers, key, timeout=0.5, pause=0.002):
        super().__init__(servers, key, pause, timeout)
        self.count = 0
        # When each number was acknowledged.
        self.kept = {}

    def key_of(self, number):
        return f"{{{self.key}}}{number // ENTRIES_PER_KEY}"

    def command(self):
        # A number without a reply may be there or not, so it is not sent again.
        self.count += 1
        return "APPEND", self.key_of(self.count), f"{self.count};"

    def note_success(self):
        self.kept[self.count] = time.time()

    def audit(self, cluster):
        """The times of the acknowledged numbers that are gone, and how many are there twice."""
        client, found = Client(cluster.nodes), []
        for first in range(0, self.count + 1, ENTRIES_PER_KEY):
            found += map(int, (client("GET", self.key_of(first)) or b"").split(b";")[:-1])
        there = set(found)
        lost = [when for number, when in self.kept.items() if number not in there]
        return lost, len(found) - len(there)


@contextlib.contextmanager
def writers(servers, kind=Writer, seconds=20, keys=KEYS, **options):
    """A writer for each key. Each has written when the block begins."""
    with entered(kind(servers, key, **options) for key in keys) as threads:
        wait_until(lambda: all(thread.owner for thread in threads), "the first writes", seconds)
        yield threads


@contextlib.contextmanager
def lossless_writes(cluster, **options):
    """Gives running ledgers. After the block, each acknowledged write must be there once."""
    with writers(cluster.nodes, Ledger, **options) as ledgers:
        yield ledgers
        for ledger in ledgers:
            ledger.await_writes(10)
    for ledger in ledgers:
        lost, doubled = ledger.audit(cluster)
        assert not lost and not doubled, f"{len(lost)} writes are lost, and {doubled} are doubled"
    report(f"{sum(len(ledger.kept) for ledger in ledgers):,} writes, of which none is lost; the "
           f"longest wait was {max(ledger.longest_wait for ledger in ledgers):.2f} s")


class Visitor(Repeater):
    """Sends a command for a key of each of the first slots in turn. None may fail."""

    def __init__(self, servers, slots, command="SET", arguments=(1,), pause=0):
        super().__init__(pause=pause)
        self.client = Client(servers)
        self.commands = itertools.cycle([(command, f"{tag}0", *arguments) for tag in tags(slots)])
        # Of each command, in milliseconds.
        self.waits = []

    def step(self):
        words, start = next(self.commands), time.monotonic()
        if self.client(*words) is None:
            raise Failure(f"the key {words[1]} is gone")
        self.waits.append((time.monotonic() - start) * 1e3)
