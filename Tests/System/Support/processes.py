"""Child processes, threads, ports, and waiting for a condition."""

import contextlib
import http.client
import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

import redis

from Tests.System.Support.tools import Failure, command, report

HOST = "127.0.0.1"
HTTP_OFFSET, BUS_OFFSET = 1_000, 10_000
# With both offsets they stay below the ports that the kernel gives to clients.
PORTS = range(20_000, 21_000)
# What a request raises while a server is away or not ready, or when it ends during its reply.
REFUSALS = OSError, redis.RedisError, http.client.IncompleteRead


def wait_until(claim, what, seconds=20, process=None, interval=0.05):
    """Returns the first true value of `claim`. A refusal counts as false.

    It waits for an event, such as the start of a process. To wait until a cluster has settled, use
    `Cluster.wait`. Check data once after that, because polling would hide a key that is missing for
    a while.
    """
    deadline = time.monotonic() + seconds
    while True:
        try:
            if last := claim():
                return last
        except REFUSALS as error:
            last = error
        if process:
            process.check()
        if time.monotonic() > deadline:
            raise Failure(f"not within {seconds} s: {what} ({last!r:.500})")
        time.sleep(interval)


@contextlib.contextmanager
def entered(managers):
    """Enters each context manager, and gives the list of their values."""
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(manager) for manager in managers]


_turns, _turns_lock = itertools.count(os.getpid() * 97), threading.Lock()


def free_ports(count):
    """Consecutive ports that are free, also with both offsets. No two calls get the same ones."""
    found = []
    with _turns_lock:
        for turn in itertools.islice(_turns, 2 * len(PORTS)):
            port = PORTS[turn % len(PORTS)]
            if all(is_free(port + offset) for offset in (0, HTTP_OFFSET, BUS_OFFSET)):
                found = [*found, port] if found[-1:] == [port - 1] else [port]
            if len(found) == count:
                return found
    raise Failure(f"no {count} free ports in {PORTS}")


def is_free(port):
    with socket.socket() as stream, socket.socket(type=socket.SOCK_DGRAM) as datagrams:
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            stream.bind((HOST, port))
            datagrams.bind((HOST, port))
        except OSError:
            return False
    return True


class Process:
    """A program that runs in a temporary directory until the end of the `with` block.

    It is a failure if it ends by itself. After any failure the end of its log is shown.
    """

    def __init__(self, name, *words, **environment):
        self.name = name
        self.words = words
        self.environment = environment
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ember-"))
        self.log = self.directory / "log"
        # None while it is not meant to run.
        self.child = None
        self.suspensions = 0
        self.suspensions_lock = threading.Lock()

    def __enter__(self):
        try:
            self.start()
            self.await_start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, failure, *_):
        try:
            if failure and issubclass(failure, Exception):
                report(f"--- {self.name}\n{self.log_text()[-1_500:]}")
            elif not failure:
                self.check()
        finally:
            self.close()

    def command_line(self):
        return self.words

    def start(self):
        with self.log.open("ab") as log:
            self.log_start = log.tell()
            self.child = subprocess.Popen(
                command(self.command_line()), cwd=self.directory, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, env=os.environ | self.environment)

    def await_start(self):
        """Subclasses wait here until they serve."""

    def stop(self):
        end([self], signal.SIGTERM)

    def kill(self):
        end([self])

    def close(self):
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)

    def check(self):
        if self.child and self.child.poll() is not None:
            raise Failure(f"{self.name} has ended: {self.log_text()[-1_500:]}")

    @contextlib.contextmanager
    def suspended(self):
        """Blocks may overlap, and the process may be killed meanwhile."""
        self.count_suspensions(+1)
        try:
            yield
        finally:
            self.count_suspensions(-1)

    def count_suspensions(self, change):
        with self.suspensions_lock:
            self.suspensions += change
            if child := self.child:
                child.send_signal(signal.SIGSTOP if self.suspensions else signal.SIGCONT)

    def freezing(self, stopped, period):
        """During the block, it is stopped for the first seconds of each period."""
        def freeze():
            with self.suspended():
                time.sleep(stopped)

        return Repeater(freeze, pause=period - stopped)

    def starved(self):
        """It runs for 20 of every 420 ms, as on a machine that swaps."""
        return self.freezing(0.4, 0.42)

    @contextlib.contextmanager
    def killed(self):
        """Starts it again after the block."""
        self.kill()
        yield
        self.start()

    def log_text(self):
        """What it has written since its last start."""
        return self.log.read_bytes()[self.log_start:].decode(errors="replace")

    @property
    def proc(self):
        return pathlib.Path(f"/proc/{self.child.pid}")

    def cpu_seconds(self, with_children=False):
        """Processor time since the start."""
        pids = [self.child.pid]
        for path in self.proc.glob("task/*/children") if with_children else ():
            pids += map(int, path.read_text().split())
        # The id of `clock_getcpuclockid`, which Python lacks. /proc counts only ticks of 10 ms.
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)

    def resident_mb(self, field="VmRSS"):
        """In units of 1,000,000 bytes."""
        status = (self.proc / "status").read_text()
        return int(re.search(rf"{field}:\s+(\d+)", status)[1]) * 1_024 / 1e6

    def peak_mb(self):
        """The highest resident memory since `reset_peak`."""
        return self.resident_mb("VmHWM")

    def reset_peak(self):
        (self.proc / "clear_refs").write_text("5")


def end(processes, ending=signal.SIGKILL):
    """Ends these processes at one moment. Those that take more than 20 s are killed."""
    running = [process for process in processes if process.child]
    for process in running:
        process.child.send_signal(ending)
    for process in running:
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.child.wait(timeout=20)
        process.child.kill()
        process.child.wait()
        process.child = None


class Repeater(threading.Thread):
    """Calls `step` again and again during the `with` block. Its end raises what `step` has."""

    def __init__(self, step=None, pause=0):
        super().__init__(daemon=True)
        self.step = step or self.step
        self.pause = pause
        self.is_stopping = False
        self.error = None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.is_stopping = True
        self.join()
        if self.error:
            raise self.error

    def run(self):
        try:
            while not self.is_stopping:
                self.step()
                time.sleep(self.pause)
        except Exception as error:
            self.error = error


class Spells(Repeater):
    """Lets a process run and stops it in turn, each for 0.5 to 1.5 times `seconds`."""

    def __init__(self, process, seconds, seed):
        super().__init__()
        self.process = process
        self.seconds = seconds
        self.random = random.Random(seed)
        self.ended = threading.Event()

    def __exit__(self, *failure):
        self.is_stopping = True
        self.ended.set()
        super().__exit__(*failure)

    def wait(self):
        self.ended.wait(self.seconds * self.random.uniform(0.5, 1.5))

    def step(self):
        self.wait()
        with self.process.suspended():
            self.wait()


def stalling(processes, seconds, seed=1):
    """Each process is stopped for half of the time, in random spells of about `seconds`, as on
    virtual machines whose host is overloaded."""
    return entered(Spells(process, seconds, f"{seed} {number}")
                   for number, process in enumerate(processes))


def paused_together(processes):
    return entered(process.suspended() for process in processes)
