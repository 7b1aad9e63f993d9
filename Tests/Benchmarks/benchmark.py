"""What a benchmark declares, and what the comparisons share."""

import contextlib
import importlib
import os
import pathlib
import re
import time

from Tests.System.Support.processes import entered
from Tests.System.Support.servers import Node, Peer
from Tests.System.Support.tools import name_of, programs_in, redis_server, report, valkey_server

NODE = "ember-node"
# The options that take a number, with `--small`.
SMALL = {"rounds": 1, "kills": 2, "seconds": 5, "nodes": 6, "keys": 1_000_000, "segments": 100,
         "warm_up": 5, "smaller": 9, "larger": 12}


def load(name):
    """The module of a benchmark. Its docstring is the help, and `BENCHMARK` has the rest."""
    return importlib.import_module(f"Tests.Benchmarks.{name.replace('-', '_')}")


class Benchmark:
    """`parts` has a function `(options, table)` for each name. Those in `optional` run only when
    they are named. `numbers` are the defaults of the options that take one. `switches` has the help
    of each option without a value, and `patterns` that of each with a regular expression."""

    def __init__(self, parts, optional=(), switches=None, patterns=None, **numbers):
        self.parts = parts
        self.optional = optional
        self.switches = switches or {}
        self.patterns = patterns or {}
        self.numbers = numbers

    def run(self, options, table):
        for name, measure in self.parts.items():
            if name in options.parts or not options.parts and name not in self.optional:
                measure(options, table)


class Options:
    """Has an attribute for each of the benchmark's numbers, switches and patterns."""

    def __init__(self, benchmark, parts=(), small=False, **given):
        self.parts = parts
        self.is_small = small
        # The reference of comparisons, and further ones.
        self.redis = redis_server()
        self.more_peers = programs_in("PEERS")
        # The reference that suffers the same faults as our nodes.
        self.control = valkey_server() or self.redis
        for name, default in benchmark.numbers.items():
            setattr(self, name, given.get(name) or self.size(default, SMALL.get(name, default)))
        for name in benchmark.switches:
            setattr(self, name, given.get(name, False))
        for name in benchmark.patterns:
            setattr(self, name, re.compile(given.get(name) or ""))

    def size(self, full, small):
        return small if self.is_small else full


def peers():
    """Valkey, if it is installed, and Redis, by their names. Bars are set against the first."""
    return {name_of(program): program for program in (valkey_server(), redis_server()) if program}


def baseline():
    """The settings with which a `Node` runs the build that BASELINE names, or None without one.
    Our emberctl may expect fields that the other build lacks, so the one beside it is preferred."""
    if not (path := os.environ.get("BASELINE")):
        return None
    program = pathlib.Path(path).resolve()
    cli = program.with_name("emberctl")
    return {"program": program, "cli": cli if cli.exists() else None}


def alternating(subjects, turn):
    """Every other round has the reverse order, so that no subject gains from its position."""
    return list(subjects)[::1 if turn % 2 == 0 else -1]


def turns(what, count):
    for turn in range(count):
        report(f"{what}: round {turn + 1} of {count}")
        yield turn


def in_turn(what, count, subjects, measure):
    """The results of so many rounds, by subject. A machine is rarely quiet, and the ratio of one
    round is steadier than either of its numbers."""
    results = {subject: [] for subject in subjects}
    for turn in turns(what, count):
        for subject in alternating(subjects, turn):
            results[subject].append(measure(subject))
    return results


@contextlib.contextmanager
def lone_servers(*programs):
    """A new node and these peers. Each has all slots and no persistence."""
    with entered([Node(persistence="none"), *map(Peer, programs)]) as servers:
        for server in servers:
            server.take_all_slots()
        yield servers


def on_new_servers(what, options, measure):
    """The results of the rounds by the name of the server. Each round has new `lone_servers`."""
    results = {}
    for turn in turns(what, options.rounds):
        with lone_servers(options.redis, *options.more_peers) as servers:
            found = {server: measure(server) for server in alternating(servers, turn)}
        for server in servers:
            results.setdefault(server.name, []).append(found[server])
    return results


def cpu_percents(nodes, seconds):
    """The processor time that each node takes in the next seconds."""
    start, before = time.monotonic(), [node.cpu_seconds() for node in nodes]
    time.sleep(seconds)
    used = [node.cpu_seconds() - first for node, first in zip(nodes, before)]
    return [100 * each / (time.monotonic() - start) for each in used]
