"""Each fault of the harness has the effect that it claims, only on its host, and ends again.

A fault without an effect would let the other tests pass for nothing. These tests run no node.
"""

import concurrent.futures
import contextlib
import errno
import os
import pathlib
import shutil
import socket
import sys
import tempfile
import time

import pytest

from Tests.System.Support.machines import Machine, power_cut
from Tests.System.Support.network import network
from Tests.System.Support.processes import Process, wait_until
from Tests.System.Support.tools import REPOSITORY, Unavailable, run

OPEN = "import os, time; file = os.open('file', os.O_RDWR | os.O_CREAT)"
WRITE = "os.pwrite(file, b'x', 0)"
FSYNCS = "os.fsync(file)", "os.fdatasync(file)"


@pytest.fixture
def hosts():
    with network() as switch:
        yield [switch.add_host(Machine) for _ in range(3)]


def python(host, code):
    return run(*host.prefix, sys.executable, "-c", f"{OPEN}; {code}", cwd=host.disk)


def seconds_of(host, call):
    return float(python(host, f"start = time.monotonic(); {call}; print(time.monotonic() - start)"))


def delivered(source, target, count=100):
    """How many of these datagrams arrive."""
    with source.visited():
        sender = socket.socket(type=socket.SOCK_DGRAM)
    with target.visited():
        receiver = socket.socket(type=socket.SOCK_DGRAM)
    arrived = 0
    with sender, receiver, contextlib.suppress(TimeoutError):
        receiver.bind((target.address, 0))
        receiver.settimeout(0.2)
        for _ in range(count):
            sender.sendto(b"x", receiver.getsockname())
        while arrived < count:
            arrived += len(receiver.recv(1))
    return arrived


def test_a_host_that_is_cut_off_reaches_nobody(hosts):
    a, b, c = hosts
    with a.cut_off():
        assert [delivered(a, b), delivered(c, a), delivered(b, c)] == [0, 0, 100]
    wait_until(lambda: delivered(a, b) == 100, "the link is back")


def test_a_cut_separates_only_two_hosts(hosts):
    a, b, c = hosts
    with a.cut_from(b):
        assert [delivered(a, b), delivered(b, a)] == [0, 0]
        assert [delivered(a, c), delivered(c, b)] == [100, 100]
    assert delivered(a, b) == 100


def test_a_share_of_the_packets_is_lost(hosts):
    a, b, c = hosts
    with a.losing_packets(30):
        # The margin is more than five standard deviations.
        assert sum(delivered(b, a) for _ in range(10)) == pytest.approx(700, abs=80)
        assert delivered(b, c) == 100
    assert delivered(b, a) == 100


def test_two_networks_have_the_same_addresses_and_separate_faults(hosts):
    with hosts[0].cut_from(hosts[1]), network() as other:
        a, b = other.add_host(), other.add_host()
        assert a.address == hosts[0].address
        # The kernel can take a second to bring a new link up.
        wait_until(lambda: delivered(a, b) == 100, "all datagrams arrive", 5)


@pytest.mark.parametrize("call", [WRITE, *FSYNCS])
def test_a_slow_disk_delays_each_call(hosts, call):
    with hosts[0].slow_disk(1_000):
        assert seconds_of(hosts[1], call) < 1 <= seconds_of(hosts[0], call)
    assert seconds_of(hosts[0], call) < 1


@pytest.mark.parametrize("fault, call", [(Machine.stalled_disk, WRITE),
                                         *((Machine.hanging_fsync, call) for call in FSYNCS)])
def test_a_call_blocks_until_the_fault_ends(hosts, fault, call):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with fault(hosts[0]):
            blocked = pool.submit(python, hosts[0], call)
            python(hosts[1], call)
            with pytest.raises(TimeoutError):
                blocked.result(timeout=2)
        blocked.result(timeout=20)


def test_writes_succeed_while_fsync_hangs(hosts):
    with hosts[0].hanging_fsync():
        assert seconds_of(hosts[0], WRITE) < 1


@pytest.mark.parametrize("free", [0, 20_000_000])
def test_a_full_disk_refuses_writes(hosts, free):
    file = hosts[0].disk / "file"
    with hosts[0].full_disk(free):
        assert shutil.disk_usage(file.parent).free == pytest.approx(free, rel=0.01)
        with pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
            file.write_bytes(bytes(2 * free + 1))
    file.write_bytes(bytes(2 * free + 1))


def test_only_the_wall_clock_is_ahead(hosts):
    def minutes_ahead(host, clock):
        return round((float(python(host, f"print(time.{clock.__name__}())")) - clock()) / 60)

    with hosts[0].clock_ahead(3_600):
        assert [minutes_ahead(host, time.time) for host in hosts] == [60, 0, 0]
        assert minutes_ahead(hosts[0], time.monotonic) == 0
    assert minutes_ahead(hosts[0], time.time) == 0


def test_a_starved_process_hardly_runs():
    with Process("busy loop", "sh", "-c", "while :; do :; done") as loop:
        with loop.starved():
            before = loop.cpu_seconds()
            time.sleep(4.2)
            assert 0 < loop.cpu_seconds() - before < 0.4
        wait_until(lambda: loop.cpu_seconds() - before > 0.6, "the loop runs again")


def test_a_power_cut_is_silent_and_keeps_only_what_was_flushed(hosts):
    host = hosts[0]
    listen = "import signal, socket; server = socket.create_server(('', 7)); signal.pause()"
    read_boot_id = *host.prefix, "cat", "/proc/sys/kernel/random/boot_id"

    def connect():
        return wait_until(lambda: socket.create_connection((host.address, 7), 1), "a connection")

    with Process("server", *host.prefix, sys.executable, "-c", listen) as server, connect() as peer:
        server.host = host
        boot_id = run(*read_boot_id)
        python(host, "os.write(file, b'flushed'); os.fsync(file); os.write(file, b' cached')")
        with power_cut(server), pytest.raises(TimeoutError):
            peer.recv(1)
        assert (host.disk / "file").read_text() == "flushed"
        assert run(*read_boot_id) != boot_id
        connect().close()


ABANDONED_RUN = """
import signal, subprocess
from Tests.System.Support.machines import Machine
from Tests.System.Support.network import network

with network() as switch, (host := switch.add_host(Machine)).stalled_disk():
    subprocess.Popen([*host.prefix, "sh", "-c", f"echo {switch.name}; exec sleep 600 >file"],
                     cwd=host.disk)
    signal.pause()
"""


@pytest.mark.usefixtures("hosts")
def test_a_killed_run_leaves_nothing_behind():
    def remains():
        """A process that had survived would keep its file open, and with it the loop device."""
        lists = (run("ip", "netns"), run("losetup"), pathlib.Path("/proc/mounts").read_text(),
                 " ".join(os.listdir(tempfile.gettempdir())))
        return [name in text for text in lists]

    with Process("run", sys.executable, "-c", ABANDONED_RUN, PYTHONPATH=str(REPOSITORY)) as other:
        name = wait_until(other.log_text, "the other run has a host", 60, other).strip()
        assert all(remains())
        other.kill()
        wait_until(lambda: not any(remains()), "the host is removed")


def test_hosts_are_unavailable_without_root(monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1_000)
    with pytest.raises(Unavailable, match="need root"), network():
        pass
