"""A driver is a program that runs one client library until it is terminated:

    COMMAND ROLE SETTINGS HOST:PORT...

It pauses for 50 ms after each request. The ROLE `writer` sets the key `written`, `newcomer` does so
with a new client each time, and `reader` gets the key `read` from a replica. SETTINGS is
`defaults`, or `recipe` for those of the manual. The driver prints these lines without buffering,
where TIME is the end of a request in Unix seconds:

    version TEXT       once
    unsupported        if the client has no such role; the driver then waits
    TIME ok
    TIME error TEXT
"""

import contextlib
import itertools
import re
import time

from Tests.System.Support.processes import Process, wait_until
from Tests.System.Support.tools import Failure

# A client works if so many requests in a row succeed. They take 3 s, which outlasts a lease.
SUCCESSES_MIN = 60
# Longer than two default timeouts of 5 s: one at the primary, and one at its Sentinel.
RECOVERY_SECONDS = 20


class Driver(Process):
    def __init__(self, client, command, role, settings, addresses):
        super().__init__(f"{client}, {settings}, {role}", *command, role, settings, *addresses)
        self.client = client
        self.settings = settings
        self.was_stuck = False

    def is_supported(self):
        return "unsupported" not in self.log_text().splitlines()

    def results(self, since):
        lines = re.findall(r"^([\d.]+) (ok|error.*)\n", self.log_text(), re.M)
        return [(float(moment), result) for moment, result in lines if float(moment) > since]

    def works(self, since, count=SUCCESSES_MIN):
        self.check()
        return [result for _, result in self.results(since)[-count:]] == ["ok"] * count

    def summary(self, start):
        results = self.results(start)
        moments = [start, *(moment for moment, result in results if result == "ok"), time.time()]
        outage = max(later - earlier for earlier, later in itertools.pairwise(moments))
        errors = [result for _, result in results if result != "ok"]
        version = re.search(r"^version (.*)", self.log_text(), re.M)[1]
        return (f"{self.name:30} {version:7} {outage:5.1f} s {'stuck' if self.was_stuck else '':5} "
                f"{len(errors):3} errors{errors[-1].removeprefix('error') if errors else '':.80}")


def observe(drivers):
    """Waits until all clients work, and marks those that do not."""
    start = time.time()
    with contextlib.suppress(Failure):
        wait_until(lambda: all(driver.works(start) for driver in drivers), "all clients work",
                   RECOVERY_SECONDS, interval=0.5)
    stuck = [driver for driver in drivers if not driver.works(start)]
    for driver in stuck:
        driver.was_stuck = True
    return stuck


def names(drivers):
    return [driver.name for driver in drivers]
