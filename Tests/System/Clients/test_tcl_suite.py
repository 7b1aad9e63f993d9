"""The Tcl tests of Redis 7.0.15, unchanged and in their external mode, against a lone node.

A test that fails must be listed in tcl-exceptions.txt with a reason, and each line there must be
needed. In the keyspace `databases`, the tests that the suite skips for a cluster run too, and
tcl-exceptions-databases.txt has further lines.

The source of Redis comes from Debian, unless REDIS_SOURCE names a tree of it. The log of each unit
stays in .build/tcl-suite. SUITE_OPTIONS go to the suite, such as "--only NAME".
"""

import collections
import os
import pathlib
import re
import shlex
import shutil
import tempfile

import pytest

from Tests.System.Support.processes import HOST, free_ports
from Tests.System.Support.servers import Node, with_secret
from Tests.System.Support.tools import REPOSITORY, attempt, report, require, run

VERSION = "redis-7.0.15"
SOURCE = pathlib.Path(os.environ.get("REDIS_SOURCE") or REPOSITORY / ".build" / VERSION)
LOGS = REPOSITORY / ".build" / "tcl-suite"
# The suite's own options for a server that is not Redis, or that it has not started.
OPTIONS = ["--ignore-encoding", "--ignore-digest", "--durable", "--timeout", "300",
           "--tags", "-needs:repl -needs:debug -slow -large-memory",
           *shlex.split(os.environ.get("SUITE_OPTIONS", ""))]
# A node refuses SWAPDB. Its tests would leave watched keys and blocked clients to the next ones.
KEYSPACE_OPTIONS = {"slots": ["--cluster-mode", "--singledb"],
                    "databases": ["--skiptest", "/^SWAPDB "]}
EXCEPTIONS = {"slots": ["tcl-exceptions.txt"],
              "databases": ["tcl-exceptions.txt", "tcl-exceptions-databases.txt"]}
UNIT_SECONDS_MAX = 900
# The name of a failure between two tests. It ends their block.
OUTSIDE = "(outside of a test)"


def fetch_source(scratch):
    """Apt gets lists of its own, so that it needs no root and changes no setting of the machine."""
    require("dpkg-source")
    for name in ("lists/partial", "none", "cache"):
        (scratch / name).mkdir(parents=True)
    targets = run("apt-get", "indextargets", "--no-release-info", "--format",
                  "deb-src $(REPO_URI) $(RELEASE) main").splitlines(keepends=True)
    (scratch / "sources.list").write_text("".join({line for line in targets if "/debian" in line}))
    paths = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "none", "State::Lists": "lists",
             "Cache": "cache"}
    apt = ["apt-get", "-qq", *(f"-oDir::{name}={scratch / path}" for name, path in paths.items())]
    run(*apt, "update")
    run(*apt, "source", "redis", cwd=scratch)
    assert (scratch / VERSION).exists(), f"Debian has no {VERSION}; set REDIS_SOURCE"
    shutil.move(scratch / VERSION, SOURCE)


def read_exceptions(keyspace):
    """Patterns of names by unit. Each has a reason above it."""
    exceptions = collections.defaultdict(list)
    texts = (pathlib.Path(__file__).with_name(name).read_text() for name in EXCEPTIONS[keyspace])
    for line in "".join(texts).splitlines():
        if line and not line.startswith("#"):
            unit, _, pattern = line.partition(": ")
            exceptions[unit].append(pattern)
    return exceptions


def matches(pattern, name):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name) is not None


def failures(log):
    """Pairs of a name and the beginning of the message."""
    found = []
    for line, following in re.findall(r"^\[(?:err|exception|TIMEOUT)\]: (.*)\n(?=(.*))", log, re.M):
        named = re.fullmatch(r"(.*) in tests/.*\.tcl", line)
        found.append((named[1], following) if named else (OUTSIDE, line))
    if not re.search(r"^\[\d+/\d+ done\]", log, re.M):
        found.append((OUTSIDE, "the unit has not reached its end"))
    return found


def run_unit(unit, keyspace):
    """Returns the log. Each unit gets a new node, so that none suffers from the one before."""
    # The suite listens below its base port.
    port, *_, base_port = free_ports(40)
    with Node(port=port, **with_secret()) as node:
        if keyspace == "slots":
            node.take_all_slots()
        else:
            node.take_all_databases()
        if unit == "unit/scripting":
            # It gives this user rights, and loads functions with it. A node also asks for a role.
            node.ask("ACL SETUSER", "bob", "role=admin")
        # The suite empties its tests/tmp, and looks for the tools in src.
        home = node.directory
        shutil.copytree(SOURCE / "tests", home / "tests")
        for made in (home / "tests/tmp", home / "src", LOGS / keyspace):
            made.mkdir(parents=True, exist_ok=True)
        for tool in ("redis-cli", "redis-benchmark"):
            (home / "src" / tool).symlink_to(shutil.which(tool))
        # `timeout` ends the suite's client too.
        result = attempt("timeout", UNIT_SECONDS_MAX, "tclsh", "tests/test_helper.tcl", "--single",
                         unit, "--host", HOST, "--port", port, "--baseport", base_port, *OPTIONS,
                         *KEYSPACE_OPTIONS[keyspace], cwd=home, TERM="dumb")
        log = result.stdout + result.stderr
        (LOGS / keyspace / f"{unit.replace('/', '-')}.log").write_text(log)
    return log


def judge(log, patterns):
    """The message of each fault by its name: failures without a pattern, and the reverse."""
    failed = failures(log)
    return ({name: message[:200] for name, message in failed
             if not any(matches(pattern, name) for pattern in patterns)}
            | {pattern: "it is listed, but no such test fails" for pattern in patterns
               if not any(matches(pattern, name) for name, _ in failed)})


def all_units():
    require("tclsh", "redis-cli")
    if not SOURCE.exists():
        with tempfile.TemporaryDirectory() as scratch:
            fetch_source(pathlib.Path(scratch))
    return run("tclsh", "tests/test_helper.tcl", "--list-tests", cwd=SOURCE).split()


@pytest.mark.parametrize("keyspace", KEYSPACE_OPTIONS)
def test_only_the_listed_tests_fail(pytestconfig, keyspace):
    """Each unit runs once. The units run one at a time, because some tests measure time."""
    option = pytestconfig.option
    exceptions = read_exceptions(keyspace)
    supported = [unit for unit in all_units() if exceptions[unit] != ["*"]]
    units = option.only or (["unit/type/incr"] if option.small else supported)
    logs = {unit: run_unit(unit, keyspace) for unit in units}
    faults = [f"{unit}: {name}: {message}" for unit, log in logs.items()
              for name, message in judge(log, exceptions[unit]).items()]
    passed = sum(len(re.findall(r"^\[ok\]", log, re.M)) for log in logs.values())
    report(f"{passed:,} tests of {len(logs)} units have passed")
    assert passed and not faults, "\n".join(faults)
