"""Hosts that are network namespaces. Virtual cables connect them to one switch."""

import contextlib
import ctypes
import os

from Tests.Harness.tools import Failure, require_root, run

NETWORK_NAMESPACE = 0x40000000  # CLONE_NEWNET
SWITCH = f"ember-{os.getpid()}"
CLIENTS = 250


def enter(namespace):
    """Moves this thread, and what it starts from now on, to the namespace of an open file."""
    if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), NETWORK_NAMESPACE) != 0:
        raise Failure(f"cannot enter {namespace.name}: {os.strerror(ctypes.get_errno())}")


class Host:
    def __init__(self, number):
        self.name = f"{SWITCH}-{number}"
        self.address = f"10.99.2.{number}"
        self.cable = f"port{number}"
        # Runs the command that follows on this host.
        self.prefix = "ip", "netns", "exec", self.name

    def plug_in(self):
        run("ip", "-n", SWITCH, "link", "add", self.cable, "type", "veth", "peer", "name", "eth0",
            "netns", self.name)
        run("ip", "-n", SWITCH, "link", "set", self.cable, "master", "switch", "up")
        run("ip", "-n", self.name, "addr", "add", f"{self.address}/24", "dev", "eth0")
        for link in ("lo", "eth0"):
            run("ip", "-n", self.name, "link", "set", link, "up")

    @contextlib.contextmanager
    def cut_off(self):
        run("ip", "-n", SWITCH, "link", "set", self.cable, "down")
        try:
            yield
        finally:
            run("ip", "-n", SWITCH, "link", "set", self.cable, "up")

    @contextlib.contextmanager
    def visited(self):
        """The calling thread is on this host during the block."""
        with open("/proc/thread-self/ns/net") as home, open(f"/run/netns/{self.name}") as here:
            enter(here)
            try:
                yield
            finally:
                enter(home)


@contextlib.contextmanager
def network(count):
    """Gives so many hosts. The calling thread is on one more."""
    require_root("network namespaces")
    *hosts, clients = map(Host, [*range(1, count + 1), CLIENTS])
    with contextlib.ExitStack() as stack:
        for name in [SWITCH, clients.name, *(host.name for host in hosts)]:
            run("ip", "netns", "add", name)
            stack.callback(run, "ip", "netns", "del", name)
        run("ip", "-n", SWITCH, "link", "add", "switch", "type", "bridge")
        run("ip", "-n", SWITCH, "link", "set", "switch", "up")
        for host in [*hosts, clients]:
            host.plug_in()
        with clients.visited():
            yield hosts
