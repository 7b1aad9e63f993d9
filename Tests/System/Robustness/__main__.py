"""Injects random faults into a cluster on real hosts, and checks what its clients see against
deploy/docs/consistency.md. It needs root.

It builds the Debian package, and tests the ember-node in it. DEBIAN_PACKAGE names a package that is
built already. EMBER_NODE=/path/to/ember-node takes that program and those beside it instead.
"""

import argparse
import os
import pathlib
import re
import shutil
import sys
import tempfile
import time

from Tests.System.Support.tools import (
    BUILT_NODE, Failure, debian_package, on_termination, product, report, require_root, run)
from Tests.System.Robustness.faults import KINDS
from Tests.System.Robustness.losses import Mode
from Tests.System.Robustness.trial import Trial

# For each case of RuntimeMutant.swift, a mode in which it does harm, and the resulting failure.
PLANTED_BUGS = {
    "fdatasync-missing": (Mode(), "^(durability|messages):"),
    "lease-too-long": (Mode("async"), "^(linearizability|durability):"),
    "event-repeated": (Mode(), "^events:"),
}


def parse():
    parser = argparse.ArgumentParser("Tests/System/Robustness/run", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add, default = parser.add_argument, "by default %(default)s"
    unset = "by default it is not set"
    add("--durability", choices=("sync", "async"), help=unset)
    add("--persistence", choices=("always", "everysec", "none"), help=unset)
    add("--replicas", type=int, choices=(1, 2), default=2, help=f"of each shard; {default}")
    add("--keyspace", choices=("slots", "databases"), default="slots", help=default)
    add("--faults", type=int, default=100, metavar="N", help=default)
    add("--seed", type=int, default=int(time.time()), metavar="N",
        help="chooses the faults; by default it comes from the clock")
    add("--only", action="append", choices=KINDS, metavar="KIND",
        help=f"one of {', '.join(KINDS)}; it may be repeated")
    add("--keep", action="store_true", help="keep the history of a run that passes, too")
    add("--planted-bugs", action="store_true",
        help="each planted bug must be found; Tests/Mutants/runtime builds the node for this")
    options = parser.parse_args()
    if options.faults < 1:
        parser.error("--faults must be at least 1")
    return options


def node_program(scratch):
    if BUILT_NODE:
        return product("ember-node")
    run("dpkg-deb", "--extract", debian_package(), scratch)
    return pathlib.Path(scratch, "usr/lib/ember-cluster/ember-node")


def find_planted_bug(bug, program, options):
    mode, pattern = PLANTED_BUGS[bug]
    os.environ["PLANTED_BUG"] = bug
    trial = Trial(program, mode, options, planted_bug=bug)
    try:
        trial.run()
    except Failure as failure:
        if not re.search(pattern, str(failure)):
            raise
        print(f"{bug} was found after {trial.counts.total()} faults: {failure}", flush=True)
    else:
        raise Failure(f"the planted bug {bug} was not found")
    return trial


def find_nothing(program, options):
    trial = Trial(program, Mode(options.durability, options.persistence), options)
    trial.run()
    print(trial.summary(), flush=True)
    return trial


def main():
    options = parse()
    on_termination(lambda ending, _: sys.exit(128 + ending))
    require_root("real hosts")
    with tempfile.TemporaryDirectory() as scratch:
        program = node_program(scratch)
        # A build may need the internet, which the hosts cannot reach.
        product("emberctl")
        product("ember-sim")
        if options.planted_bugs:
            trials = [find_planted_bug(bug, program, options) for bug in PLANTED_BUGS]
        else:
            trials = [find_nothing(program, options)]
    for trial in trials:
        if options.keep:
            report(f"the history is in {trial.directory}")
        else:
            shutil.rmtree(trial.directory)


try:
    main()
except Failure as failure:
    sys.exit(f"robustness: {failure}")
