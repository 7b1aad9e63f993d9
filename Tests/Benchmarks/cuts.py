"""Primaries whose hosts lose their network link, for Tests/Benchmarks/failovers.

Each node has a network namespace of its own, as a host. Virtual cables connect the hosts to one
switch. One client writes on the host that is cut off, and another one on a host of its own.
"""

import contextlib
import ctypes
import json
import os
import socket
import subprocess
import threading
import time
import urllib.request
from typing import NamedTuple

from bench import Server, Trouble, acknowledge_failovers, report, run, wait_until

PORT = 7_501
NETWORK_NAMESPACE = 0x40000000  # CLONE_NEWNET
# How long a client waits for a reply before it asks another node.
TIMEOUT = 0.1


def ip(*words):
    run("ip", *words)


def move_to(namespace):
    """Moves this thread, and what it starts from now on, to a host."""
    handle = os.open(namespace, os.O_RDONLY)
    try:
        if ctypes.CDLL(None, use_errno=True).setns(handle, NETWORK_NAMESPACE) != 0:
            raise Trouble(f"cannot enter {namespace}: {os.strerror(ctypes.get_errno())}")
    finally:
        os.close(handle)


class Hosts:
    """A cluster of shards with one replica each. The calling thread is on the clients' host."""

    def __init__(self, program, directory, shards):
        self.program = program
        self.directory = directory
        self.switch = f"ember-{os.getpid()}"
        self.addresses = [f"10.99.2.{number}" for number in range(1, 2 * shards + 1)]
        self.ending = contextlib.ExitStack()

    def __enter__(self):
        try:
            self.connect()
            with contextlib.suppress(FileExistsError):
                (self.directory / "hosts").mkdir()
            for address in self.addresses:
                words = [
                    "ip", "netns", "exec", self.host(address), self.program, "--port", str(PORT),
                    "--data-dir", self.directory / "hosts" / address, "--bind", address,
                    "--insecure-bind", "yes"]
                self.ending.enter_context(Server(f"node-{address}", words, self.directory))
            for address in self.addresses:
                wait_until(lambda: self.is_alive(address), f"{address} answers")
            run("redis-cli", "--cluster", "create", *[f"{each}:{PORT}" for each in self.addresses],
                "--cluster-replicas", 1, "--cluster-yes")
            self.await_health()
        except BaseException:
            self.ending.close()
            raise
        return self

    def __exit__(self, *_):
        self.ending.close()

    def host(self, address):
        return f"{self.switch}-{address.rpartition('.')[2]}"

    def connect(self):
        ip("netns", "add", self.switch)
        self.ending.callback(ip, "netns", "del", self.switch)
        ip("-n", self.switch, "link", "add", "switch", "type", "bridge")
        ip("-n", self.switch, "link", "set", "switch", "up")
        clients = "10.99.2.250"
        for address in [*self.addresses, clients]:
            host, number = self.host(address), address.rpartition(".")[2]
            ip("netns", "add", host)
            self.ending.callback(ip, "netns", "del", host)
            ip("-n", self.switch, "link", "add", f"port{number}", "type", "veth", "peer", "name",
               "eth0", "netns", host)
            ip("-n", self.switch, "link", "set", f"port{number}", "master", "switch", "up")
            ip("-n", host, "addr", "add", f"{address}/24", "dev", "eth0")
            ip("-n", host, "link", "set", "lo", "up")
            ip("-n", host, "link", "set", "eth0", "up")
        home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.ending.callback(os.close, home)
        self.ending.callback(move_to, f"/proc/self/fd/{home}")
        move_to(f"/run/netns/{self.host(clients)}")

    def set_link(self, address, state):
        ip("-n", self.switch, "link", "set", f"port{address.rpartition('.')[2]}", state)

    def get(self, address, path):
        with urllib.request.urlopen(f"http://{address}:{PORT + 1_000}{path}", timeout=5) as reply:
            return json.load(reply)

    def is_alive(self, address):
        try:
            return bool(self.get(address, "/livez"))
        except OSError:
            return False

    def await_health(self):
        def is_whole():
            try:
                return all(self.get(each, "/v1/cluster")["health"] == "healthy"
                           for each in self.addresses)
            except OSError:
                return False

        wait_until(is_whole, "a healthy cluster", 60)


class Write(NamedTuple):
    sent: float
    acknowledged: float


class Client(threading.Thread):
    """Writes one key every millisecond, and notes when each node has taken a write."""

    def __init__(self, host, addresses, key):
        super().__init__(daemon=True)
        self.line = f"SET {key} 1\r\n".encode()
        self.host = host
        self.addresses = addresses
        self.is_stopping = False
        # The first and the last write that a node has taken, by its address.
        self.first = {}
        self.last = {}

    def run(self):
        if self.host:
            move_to(f"/run/netns/{self.host}")
        address, connection = self.addresses[0], None
        while not self.is_stopping:
            sent = time.monotonic()
            try:
                if connection is None:
                    connection = socket.create_connection((address, PORT), TIMEOUT)
                connection.sendall(self.line)
                reply = connection.recv(4_096)
            except OSError:
                reply = b""
            if reply == b"+OK\r\n":
                self.last[address] = Write(sent, time.monotonic())
                self.first.setdefault(address, self.last[address])
            else:
                if connection:
                    connection.close()
                connection, address = None, self.next(address, reply)
            time.sleep(0.001)

    def next(self, address, reply):
        if reply.startswith(b"-MOVED"):
            target = reply.split()[2].rpartition(b":")[0].decode()
            if target in self.addresses:
                return target
        return self.addresses[(self.addresses.index(address) + 1) % len(self.addresses)]

    def stop(self):
        self.is_stopping = True
        self.join()


def cut(hosts, key):
    """Returns the milliseconds without a primary, and whether two took writes at one time."""
    outside = Client(None, hosts.addresses, key)
    outside.start()
    wait_until(lambda: outside.first, "the first write")
    [lost] = outside.first
    inside = Client(hosts.host(lost), [lost], key)
    inside.start()
    wait_until(lambda: inside.first, "the first write on the primary's host")
    try:
        hosts.set_link(lost, "down")
        wait_until(lambda: len(outside.first) > 1, "another primary", 30)
        # Long enough for a lease that should have ended.
        time.sleep(2)
    finally:
        hosts.set_link(lost, "up")
        outside.stop()
        inside.stop()
    [successor] = [address for address in outside.first if address != lost]
    taken = outside.first[successor].acknowledged
    outage = taken - outside.last[lost].acknowledged
    return outage * 1e3, inside.last[lost].sent >= taken


def measure_cuts(arguments, directory, table, keys):
    """Cuts off the primaries of the keys in turn, each in a shard of its own."""
    if os.geteuid() != 0 or subprocess.run(["ip", "netns"], capture_output=True).returncode != 0:
        raise Trouble("cut needs network namespaces: run it as root, with iproute2 installed")
    with Hosts(arguments.program, directory, len(keys)) as hosts:
        outages, doubles = [], 0
        for turn in range(arguments.rounds):
            report(f"cut: round {turn + 1} of {arguments.rounds}")
            outage, is_double = cut(hosts, keys[turn % len(keys)])
            outages.append(outage)
            doubles += is_double
            hosts.await_health()
            acknowledge_failovers(hosts.addresses[0], PORT)
    table.limit("primary cut off by its link: all", outages, " ms", 3_000)
    table.limit("  two nodes that took writes at one time", [doubles], "", 0)
