"""Primaries whose hosts lose their network link, for Tests/Benchmarks/failovers.

Each node has a network namespace of its own, as a host. Virtual cables connect the hosts to one
switch. One client writes on the host that is cut off, and another one on a host of its own.
"""

import contextlib
import ctypes
import json
import os
import pathlib
import socket
import statistics
import subprocess
import tempfile
import threading
import time
import urllib.request
from typing import NamedTuple

from bench import Server, Trouble, acknowledge_failovers, ask, environment, report, run, wait_until

PORT = 7_501
NETWORK_NAMESPACE = 0x40000000  # CLONE_NEWNET
# How long a client waits for a reply before it asks another node.
TIMEOUT = 0.1
# The same for the client that measures the outage. It limits how exact that is.
OUTSIDE_TIMEOUT = 0.02
SHORT_LEASE_MS = 450
# Medians at that lease, in milliseconds.
FOLLOWER_BAR, FOLLOWER_AIM, LEADER_BAR = 700, 500, 1_200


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
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="hosts-", dir=directory))
        self.switch = f"ember-{os.getpid()}"
        self.addresses = [f"10.99.2.{number}" for number in range(1, 2 * shards + 1)]
        self.endpoints = [(address, PORT) for address in self.addresses]
        self.servers = {}
        self.ending = contextlib.ExitStack()

    def __enter__(self):
        if os.geteuid() != 0 or subprocess.run(["ip", "netns"], capture_output=True).returncode:
            raise Trouble("network namespaces need root, and iproute2")
        try:
            self.connect()
            for node in range(len(self.addresses)):
                self.start_again(node)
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

    def start_again(self, node):
        address = self.addresses[node]
        words = ["ip", "netns", "exec", self.host(address), self.program, "--port", str(PORT),
                 "--data-dir", self.directory / address, "--bind", address,
                 "--insecure-bind", "yes"]
        if node in self.servers:
            self.servers[node].process.wait(timeout=20)
        self.servers[node] = self.ending.enter_context(
            Server(f"node-{address}", words, self.directory))

    def pids(self):
        return [server.process.pid for server in self.servers.values()]

    def leader(self):
        """The position of the node that leads; None when none does."""
        leader = self.get(self.addresses[0], "/v1/cluster")["leader_id"]
        return next((node for node, address in enumerate(self.addresses)
                     if self.get(address, "/v1/nodes/self")["id"] == leader), None)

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


def primary_of(cluster, key, lost=None):
    """The position of the node that takes a write of the key. The node `lost` is not asked."""
    found = []

    def search():
        found.extend(node for node, (host, port) in enumerate(cluster.endpoints)
                     if node != lost and ask(port, "SET", key, "1", host=host) == b"+OK\r\n")
        return found

    wait_until(search, f"a primary for the key {key}", 30)
    return found[0]


class Write(NamedTuple):
    sent: float
    acknowledged: float


class Client(threading.Thread):
    """Writes one key every millisecond, and notes when each node has taken a write."""

    def __init__(self, host, addresses, key, timeout=TIMEOUT):
        super().__init__(daemon=True)
        self.line = f"SET {key} 1\r\n".encode()
        self.host = host
        self.timeout = timeout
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
                    connection = socket.create_connection((address, PORT), self.timeout)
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
    outside = Client(None, hosts.addresses, key, OUTSIDE_TIMEOUT)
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


def cut_repeatedly(arguments, directory, shards, choose_key):
    """The outages, and how often two nodes took writes at one time."""
    with Hosts(arguments.program, directory, shards) as hosts:
        results = []
        for turn in range(arguments.rounds):
            report(f"cut: round {turn + 1} of {arguments.rounds}")
            results.append(cut(hosts, choose_key(hosts, turn)))
            hosts.await_health()
            acknowledge_failovers(hosts.addresses[0], PORT)
    outages, doubles = zip(*results)
    return outages, sum(doubles)


def measure_cuts(arguments, directory, table, keys):
    """Cuts off the primaries of the keys in turn, each in a shard of its own."""
    outages, doubles = cut_repeatedly(
        arguments, directory, len(keys), lambda _, turn: keys[turn % len(keys)])
    table.limit("primary cut off by its link: all", outages, " ms", 3_000)
    table.limit("  two nodes that took writes at one time", [doubles], "", 0)


def measure_short_lease(arguments, directory, table, keys):
    def key_of_follower(hosts, turn):
        others = [key for key in keys if primary_of(hosts, key) != hosts.leader()]
        return others[turn % len(others)]

    def key_of_leader(hosts, _):
        def led():
            return [key for key in keys if primary_of(hosts, key) == hosts.leader()]

        if not led():
            ask(PORT, "CLUSTER", "FAILOVER", host=hosts.addresses[hosts.leader()])
            wait_until(led, "the leader becomes a primary")
            hosts.await_health()
        return led()[0]

    for who, choose_key, bar in (("primary", key_of_follower, FOLLOWER_BAR),
                                 ("leader", key_of_leader, LEADER_BAR)):
        with environment(EMBER_LEASE_MS=str(SHORT_LEASE_MS)):
            outages, doubles = cut_repeatedly(arguments, directory, len(keys), choose_key)
        what, median = f"lease of {SHORT_LEASE_MS} ms, {who} cut off", statistics.median(outages)
        table.limit(f"{what}: p50", [median], " ms", bar)
        if who == "primary":
            table.limit("  the aim", [median], " ms", FOLLOWER_AIM)
        table.limit(f"{what}: all", outages, " ms", None)
        table.limit("  two nodes that took writes at one time", [doubles], "", 0)
