"""The check of Tests/Clients/tcl-suite, which installs what it needs."""

import collections
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import time

from bench import REPOSITORY, Server, free_ports, main, run, secret_file
from doors import prepare

LOGS = REPOSITORY / ".build" / "tcl-suite"
# The suite's own options for a server that is not Redis, or that it has not started.
OPTIONS = ["--cluster-mode", "--singledb", "--ignore-encoding", "--ignore-digest", "--durable",
           "--timeout", "300", "--tags", "-needs:repl -needs:debug -slow -large-memory",
           *shlex.split(os.environ.get("SUITE_OPTIONS", ""))]
UNIT_SECONDS_MAX = 900
# The name of a failure between two tests. It ends their block.
OUTSIDE = "(outside of a test)"


def read_exceptions():
    """Patterns of names by unit. Each has a reason above it."""
    exceptions = collections.defaultdict(list)
    for line in (pathlib.Path(__file__).parent / "tcl-exceptions.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            unit, _, pattern = line.partition(": ")
            exceptions[unit].append(pattern)
    return exceptions


def matches(pattern, name):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name) is not None


def run_unit(program, unit, directory):
    """Returns the log. Each unit gets a new node, so that none suffers from the one before."""
    port, control = free_ports(40)[::39]
    log = LOGS / f"{unit.replace('/', '-')}.log"
    shutil.rmtree(directory / "node", ignore_errors=True)
    words = [program, "--data-dir", "node", "--port", str(port),
             "--cluster-secret-file", secret_file(directory / "secret")]
    with Server("ember-node", words, directory) as node, log.open("wb") as output:
        prepare(node, port, has_user=False)
        # `timeout` ends the suite's client too.
        subprocess.run(
            ["timeout", str(UNIT_SECONDS_MAX), "tclsh", "tests/test_helper.tcl", "--single", unit,
             "--host", "127.0.0.1", "--port", str(port), "--baseport", str(control), *OPTIONS],
            cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=False,
            env={**os.environ, "TERM": "dumb"})
        if node.process.poll() is not None:
            output.write(b"\n[err]: the node has ended in tests/.tcl\n" + node.log.read_bytes())
    return log.read_text(errors="replace")


def failures(log):
    """Pairs of a name and the beginning of the message."""
    found = []
    for line, following in re.findall(r"^\[(?:err|exception|TIMEOUT)\]: (.*)\n(?=(.*))", log, re.M):
        named = re.fullmatch(r"(.*) in tests/.*\.tcl", line)
        found.append((named[1], following) if named else (OUTSIDE, line))
    if not re.search(r"^\[\d+/\d+ done\]", log, re.M):
        found.append((OUTSIDE, "the unit has not reached its end"))
    return found


def check(arguments, _, directory):
    shutil.copytree(pathlib.Path(os.environ["REDIS_SOURCE"]) / "tests", directory / "tests")
    for made in (directory / "tests" / "tmp", directory / "src", LOGS):
        made.mkdir(parents=True, exist_ok=True)
    for tool in ("redis-cli", "redis-benchmark"):
        (directory / "src" / tool).symlink_to(shutil.which(tool))
    os.chdir(directory)
    exceptions, totals = read_exceptions(), collections.Counter()
    for unit in arguments.parts or run("tclsh", "tests/test_helper.tcl", "--list-tests").split():
        if exceptions[unit] == ["*"] and not arguments.parts:
            continue
        begin = time.monotonic()
        log = run_unit(arguments.program, unit, directory)
        failed = failures(log)
        faults = [f"{name}: {message[:200]}" for name, message in failed
                  if not any(matches(pattern, name) for pattern in exceptions[unit])]
        counts = {"passed": len(re.findall(r"^\[ok\]", log, re.M)),
                  "failed as listed": len(failed) - len(faults)}
        faults += [f"no test fails that matches: {pattern}" for pattern in exceptions[unit]
                   if not any(matches(pattern, name) for name, _ in failed)]
        counts["faults"] = len(faults)
        totals.update(counts)
        if any(counts.values()):
            print(f"{unit}: {summary(counts)} ({time.monotonic() - begin:.0f} s)",
                  *faults, sep="\n    ", flush=True)
    print(summary(totals))
    sys.exit(1 if totals["faults"] or not totals["passed"] else 0)


def summary(counts):
    return ", ".join(f"{count} {what}" for what, count in counts.items())


if __name__ == "__main__":
    main("tcl-suite", check)
