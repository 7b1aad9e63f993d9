"""Hosts that are network namespaces. Virtual cables connect them to one switch.

Each fault is a context manager, and lasts for its block. Addresses and packet filters exist only
inside the namespaces, so several networks can run side by side.
"""

import contextlib
import ctypes
import itertools
import os
import secrets
import subprocess

from Tests.System.Support.tools import Failure, needing, require, require_root, run

NETWORK_NAMESPACE = 0x40000000  # CLONE_NEWNET
CLIENTS = 250
# Deletes the namespace $1 and kills its processes, except for the test itself, which is $2.
DELETE_NAMESPACE = 'ip netns pids "$1" | grep -vx "$2" | xargs -r kill -KILL; ip netns del "$1"'


def enter(namespace):
    """Moves this thread, and what it starts from now on, to the namespace of an open file."""
    if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), NETWORK_NAMESPACE) != 0:
        raise Failure(f"cannot enter {namespace.name}: {os.strerror(ctypes.get_errno())}")


def clean_up(script, *arguments):
    """A context manager that runs a shell script after its block, even if this process is killed.

    The shell waits for the end of its input. It has its own session and network namespace, so that
    it survives Ctrl-C and the removal of the host on which it was started.
    """
    return subprocess.Popen(
        ["unshare", "--net", "sh", "-c", f"trap '' HUP TERM; read _; {script}", "sh", *arguments],
        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
        start_new_session=True)


@contextlib.contextmanager
def namespace(name):
    with clean_up(DELETE_NAMESPACE, name, str(os.getpid())):
        run("ip", "netns", "add", name)
        yield


class Host(contextlib.ExitStack):
    """Has a network stack of its own, and shares the disk and the clock of this machine."""

    # Where a node keeps its data, relative to the directory of its process.
    data = "data"

    def __init__(self, network, number):
        super().__init__()
        self.network = network
        self.name = f"{network.name}-{number}"
        self.address = f"10.99.2.{number}"
        # It is fixed, so that the ARP caches of other hosts stay valid after a reboot.
        self.hardware_address = f"02:00:00:00:00:{number:02x}"
        self.cable = f"port{number}"
        # Runs the command that follows on this host.
        self.prefix = "ip", "netns", "exec", self.name

    def boot(self):
        self.enter_context(namespace(self.name))
        self.network.link("add", self.cable, "type", "veth", "peer", "name", "eth0",
                          "address", self.hardware_address, "netns", self.name)
        self.network.link("set", self.cable, "master", "switch", "up")
        run("ip", "-n", self.name, "addr", "add", f"{self.address}/24", "dev", "eth0")
        for link in ("lo", "eth0"):
            run("ip", "-n", self.name, "link", "set", link, "up")

    @contextlib.contextmanager
    def cut_off(self):
        self.network.link("set", self.cable, "down")
        try:
            yield
        finally:
            self.network.link("set", self.cable, "up")

    def cut_from(self, other):
        """No packet passes between the two hosts. Both still reach all others."""
        both = f"{{ {self.address}, {other.address} }}"
        return self.network.dropping(f"ip saddr {both} ip daddr {both}")

    def losing_packets(self, percent):
        """This share of the packets to the host is lost, from peers and clients alike."""
        return self.network.dropping(f"ip daddr {self.address} numgen random mod 100 lt {percent}")

    @contextlib.contextmanager
    def visited(self):
        """The calling thread is on this host during the block."""
        with open("/proc/thread-self/ns/net") as home, open(f"/run/netns/{self.name}") as here:
            enter(here)
            try:
                yield
            finally:
                enter(home)


class Network(contextlib.ExitStack):
    """The switch. Closing it removes its hosts."""

    def __init__(self):
        super().__init__()
        self.name = f"ember-{secrets.token_hex(4)}"
        self.numbers = itertools.count(1)

    def add_host(self, kind=Host, number=None):
        host = self.enter_context(kind(self, number or next(self.numbers)))
        host.boot()
        return host

    def link(self, *words):
        run("ip", "-n", self.name, "link", *words)

    def nft(self, commands):
        run("ip", "netns", "exec", self.name, "nft", commands)

    @contextlib.contextmanager
    def dropping(self, match):
        """Drops the packets that match an nftables expression. Their senders get no error."""
        table = f"bridge fault{secrets.token_hex(4)}"
        self.nft(f"add table {table}; "
                 f"add chain {table} cables {{ type filter hook forward priority 0; }}; "
                 f"add rule {table} cables {match} drop")
        try:
            yield
        finally:
            self.nft(f"delete table {table}")


@contextlib.contextmanager
def network():
    """Gives a `Network`. The calling thread is on a host of it, and cannot reach the internet."""
    require_root("network namespaces")
    # No package can be installed from inside.
    require("ip", "mkfs.ext4", "nft", "redis-cli")
    with Network() as switch:
        with needing("network namespaces"):
            switch.enter_context(namespace(switch.name))
        switch.link("add", "switch", "type", "bridge")
        switch.link("set", "switch", "up")
        with switch.add_host(number=CLIENTS).visited():
            yield switch
