"""The part `commands`: runs each row on a node and on the peers, which all have the same keys."""

import fnmatch
import gc
import itertools
import random
import time

from Tests.Benchmarks.benchmark import alternating, lone_servers, peers, turns
from Tests.Benchmarks.breadth import data_rows, lua, server_rows
from Tests.Benchmarks.breadth.batch import Batch, pipelines, send_all
from Tests.Benchmarks.breadth.inputs import HUGE, LARGE, SMALL, Slot
from Tests.System.Support.tools import Failure, report

ROWS = [*data_rows.ROWS, *server_rows.ROWS]
# A batch has as many steps as cost the cheapest server this time, which is about 30 times the fixed
# cost of a batch. It has fewer if the client and the servers together would exceed the limit.
TIMED_SECONDS, BATCH_SECONDS_MAX = 0.003, 0.05
# With more steps than slots, the small keys would grow.
STEPS_MIN, STEPS_MAX = 2, SMALL.slots


class Case:
    """A row with one of its shapes."""

    def __init__(self, row, shape, slots, servers, options):
        self.row = row
        self.title = row.title(shape)
        self.slots = slots
        self.servers = servers
        self.random = random.Random(f"{options.seed} {self.title}")
        self.count = STEPS_MIN
        self.count_max = options.size(STEPS_MAX, STEPS_MIN)
        self.costs = {server.name: [] for server in servers}

    def run(self, servers):
        return Batch(self.row, self.slots, self.count, self.random).compare(servers)

    def calibrate(self):
        """Returns the costs of a batch that has at least half of the right size. A batch has a
        fixed cost, so a few steps seem slower than they are, and the estimate is repeated."""
        for attempt in itertools.count():
            start, tried = time.process_time(), self.count
            costs = self.run(self.servers)
            seconds = [cost / 1e6 for cost in costs.values()]
            total = (time.process_time() - start) / tried + sum(seconds)
            steps = min(TIMED_SECONDS / min(seconds), BATCH_SECONDS_MAX / total, self.count_max)
            self.count = max(tried, int(steps))
            # The first batch only warms the servers up.
            if attempt > 0 and self.count < 2 * tried:
                return costs

    def measure(self, turn):
        costs = self.run(alternating(self.servers, turn)) if turn else self.calibrate()
        for name, cost in costs.items():
            self.costs[name].append(cost)

    def profile(self, seconds):
        node, deadline = self.servers[0], time.monotonic() + seconds
        report(f"{self.title}: runs for {seconds} s in process {node.child.pid}")
        while time.monotonic() < deadline:
            self.run([node])


def load(servers, shape, options):
    """Returns the slots of the shape, whose keys the servers then have."""
    source = random.Random(f"{options.seed} {shape.name}")
    slots = [Slot(shape, source) for _ in range(options.size(shape.slots, shape.slots // 50 + 1))]
    requests = pipelines(request for slot in slots for request in slot.requests(source))
    for server in servers:
        send_all(server, requests)
    with servers[0].connect() as connection:
        for slot in slots:
            slot.dump = connection("DUMP", slot.key("hash"))
    return slots


def commands_of(server):
    return {name.decode() for name in server.ask("COMMAND LIST")}


def without_row(known):
    """The commands that have neither a row nor an exemption."""
    covered = {name for row in ROWS for name in row.names(known)}
    containers = {name.partition("|")[0] for name in known if "|" in name}
    patterns = " ".join(server_rows.EXEMPTIONS.values()).split()
    return sorted(name for name in known - covered - containers
                  if not any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns))


def prepare(servers, options, ranking):
    """The chosen cases. Each runs on the node, and on the peers that have its commands."""
    known = {server: commands_of(server) for server in servers}
    if missing := without_row(known[servers[0]]):
        ranking.fail("commands without a row", " ".join(missing))
    slots = {shape: load(servers, shape, options) for shape in (SMALL, LARGE, *HUGE)}
    for server in servers:
        send_all(server, lua.LOADING)
    for row in ROWS:
        able = [server for server in servers if row.names(known[servers[0]]) <= known[server]]
        for shape in (shape for shape in row.shapes if ranking.wants(row.title(shape))):
            if able[1:]:
                yield Case(row, shape, slots[shape], able, options)
            else:
                report(f"{row.title(shape)}: left out, because no peer has the command")


def surviving(cases, action, ranking):
    """The cases for which the action succeeds."""
    for case in cases:
        try:
            action(case)
            yield case
        except Failure as failure:
            ranking.fail(case.title, failure)


def measure(options, ranking):
    if not ranking.wants(*(row.title(shape) for row in ROWS for shape in row.shapes)):
        return
    with lone_servers(*peers().values()) as servers:
        cases = list(prepare(servers, options, ranking))
        # Otherwise the collector would walk all slots again and again.
        gc.freeze()
        if options.profile:
            for case in surviving(cases, Case.calibrate, ranking):
                case.profile(options.profile)
            return
        for turn in turns("commands", options.rounds):
            cases = list(surviving(cases, lambda case: case.measure(turn), ranking))
    for case in cases:
        ranking.add(case.title, case.costs, is_from_application=case.row.is_from_application)
