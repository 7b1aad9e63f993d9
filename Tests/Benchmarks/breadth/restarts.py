"""The part `restarts`: the work on all keys of a server, from its start to their end.

Each server has an append-only log that it flushes every second.
"""

import time

from Tests.Benchmarks.benchmark import NODE, alternating, peers, turns
from Tests.Benchmarks.breadth.batch import send_all
from Tests.Benchmarks.breadth.clock import timed, used_microseconds
from Tests.Benchmarks.breadth.strings import Strings
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Node, Peer
from Tests.System.Support.tools import Failure

KEYS = 500_000
EXPIRY_MS = 1_000
WAIT_SECONDS = 300
# Each poll costs the server some time.
POLL_SECONDS = 0.1


class Life:
    """Takes one server through all phases. Each returns its microseconds."""

    def __init__(self, server, keys, writes, expiring_writes):
        self.server = server
        self.keys = keys
        self.writes = writes
        self.expiring_writes = expiring_writes

    def wait(self, claim, what):
        wait_until(claim, f"{self.server.name}: {what}", WAIT_SECONDS, self.server, POLL_SECONDS)

    def await_keys(self, count):
        self.wait(lambda: self.server.ask("DBSIZE") == count, f"{count} keys")

    def await_background(self):
        fields = ("aof_rewrite_in_progress", "aof_rewrite_scheduled", "rdb_bgsave_in_progress",
                  "lazyfree_pending_objects")
        self.wait(lambda: not any(map(self.server.info().get, fields)), "no work in the background")

    def cost(self, work):
        return timed(self.server, lambda: (work(), self.await_background()))[0]

    def start(self):
        self.server.take_all_slots()
        return used_microseconds(self.server)

    def write(self):
        return self.cost(lambda: send_all(self.server, self.writes))

    def restart(self):
        self.server.stop()
        self.server.start()
        self.await_keys(self.keys.count)
        self.wait(self.server.serves, "it serves")
        return used_microseconds(self.server)

    def rewrite(self):
        def state():
            fields = self.server.info("persistence")
            return fields["aof_last_rewrite_time_sec"], fields["aof_base_size"]

        def work():
            before = state()
            self.server.ask("BGREWRITEAOF")
            self.wait(lambda: state() != before, "a rewrite")

        return self.cost(work)

    def save(self):
        return self.cost(lambda: self.server.ask("SAVE"))

    def flush(self):
        return self.cost(lambda: self.server.ask("FLUSHALL"))

    def expire(self):
        def work():
            send_all(self.server, self.expiring_writes)
            time.sleep(EXPIRY_MS / 1e3)
            self.await_keys(0)

        return self.cost(work)

    def evict(self):
        """The limit leaves room for about a quarter of the values."""
        room = self.keys.count * self.keys.value_bytes // 4
        limit = self.server.info("memory")["used_memory"] + room
        self.server.ask("CONFIG SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit)
        cost = self.write()
        if not self.server.info("stats")["evicted_keys"]:
            raise Failure(f"{self.server.name} has evicted nothing")
        return cost


PHASES = {
    "restarts: first start, until it serves": Life.start,
    "restarts: SET of all keys, with the log": Life.write,
    "restarts: restart from the log": Life.restart,
    "restarts: BGREWRITEAOF": Life.rewrite,
    "restarts: restart after the rewrite": Life.restart,
    "restarts: SAVE": Life.save,
    "restarts: FLUSHALL": Life.flush,
    "restarts: SET of all keys, and their expiry": Life.expire,
    "restarts: SET of all keys, with eviction": Life.evict,
}


def measure(options, ranking):
    if not ranking.wants(*PHASES):
        return
    keys = Strings(options.size(KEYS, 50_000), options.seed)
    writes = keys.writes(), keys.writes(b"PX", b"%d" % EXPIRY_MS)
    programs, costs = {NODE: None} | peers(), {title: {} for title in PHASES}
    for turn in turns("restarts", options.rounds):
        for name in alternating(programs, turn):
            with (Node(persistence="everysec") if name == NODE
                  else Peer(programs[name], appendonly="yes")) as server:
                life = Life(server, keys, *writes)
                for title, phase in PHASES.items():
                    costs[title].setdefault(name, []).append(phase(life))
    for title in filter(ranking.wants, PHASES):
        ranking.add(title, costs[title])
