"""The processor time of a server, precise enough for a millisecond of work."""

import contextlib
import ctypes
import os
import time

from Tests.System.Support.tools import Failure

# A server that is never idle is read as it is after so many polls.
POLLS_MAX, POLL_SECONDS = 1_000, 0.0002
LIBC = ctypes.CDLL(None)


def is_running(process):
    threads = f"/proc/{process.child.pid}/task"
    for thread in os.listdir(threads):
        # The thread may have ended.
        with (contextlib.suppress(FileNotFoundError, ProcessLookupError),
              open(f"{threads}/{thread}/stat", "rb", buffering=0) as file):
            if file.read(100).rpartition(b") ")[2].startswith(b"R"):
                return True
    return False


def used_microseconds(process):
    """Of all threads since the start. It first waits until they sleep, because the kernel counts a
    running thread only at each tick, and because work in the background is part of the cost."""
    for _ in range(POLLS_MAX):
        if not is_running(process):
            break
        time.sleep(POLL_SECONDS)
    clock = ctypes.c_int()
    if error := LIBC.clock_getcpuclockid(process.child.pid, ctypes.byref(clock)):
        raise Failure(f"{process.name} has no clock: {os.strerror(error)}")
    # A peer forks to write its files. Children that have ended are counted in ticks.
    ticks = (process.proc / "stat").read_text().rpartition(")")[2].split()[13:15]
    children = sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
    return time.clock_gettime_ns(clock.value) / 1e3 + children * 1e6


def timed(process, work):
    """The microseconds that the process takes during the work, and the result of the work."""
    before = used_microseconds(process)
    result = work()
    # Rarely, the kernel has not yet counted a short run of a thread that is falling asleep.
    return max(used_microseconds(process) - before, 1), result
