"""Sentinel clients of several languages go through each fault together, and none stays broken.

With `-s` it prints the longest outage of each, for "Tested clients" in deploy/docs/sentinel.md.
`--against-redis` runs the same faults on Redis with a real Sentinel beside each server.

The addresses of a driver (see drivers.py) are Sentinels, which it asks for `mymaster`.
SENTINEL_DRIVERS adds drivers from outside the repository, with absolute paths:

    SENTINEL_DRIVERS='Jedis=java -jar /path/jedis.jar;ioredis=node /path/ioredis.js'
"""

import contextlib
import os
import pathlib
import re
import shlex
import time

import pytest

from Tests.System.Clients.drivers import Driver, names, observe
from Tests.System.Support.cluster import Cluster, Group
from Tests.System.Support.network import network
from Tests.System.Support.processes import entered, free_ports, wait_until
from Tests.System.Support.resp import Connection
from Tests.System.Support.servers import DEFAULT_TIMINGS, Peer, PeerSentinel
from Tests.System.Support.tools import prepared, redis_server, require

HERE = pathlib.Path(__file__).parent
NAME = "mymaster"
# A node needs an election timeout and a lease to notice that it is cut off.
CUT_SECONDS_MIN = 5
# With their defaults, other clients may wait for a stopped machine, as they do with Redis.
CLIENTS_WITH_DEFAULT_TIMEOUTS = "redis-py", "redis-rb"


@pytest.fixture(scope="module")
def commands():
    require("php", "/usr/share/doc/php-redis", "/usr/share/php/Predis", "ruby",
            "/usr/share/doc/ruby-redis", redis_server())
    python = prepared('ensure_python_tools "$1" venv-sentinel; command -v python3',
                      HERE / "sentinel_driver.txt")
    added = re.findall(r"([^=;]+)=([^;]+)", os.environ.get("SENTINEL_DRIVERS", ""))
    return {
        "redis-py": [python, "-P", HERE / "sentinel_driver.py", "redis"],
        "valkey-py": [python, "-P", HERE / "sentinel_driver.py", "valkey"],
        "redis-rb": ["ruby", HERE / "sentinel_driver.rb"],
        "Predis": ["php", HERE / "sentinel_driver.php", "predis"],
        "phpredis": ["php", HERE / "sentinel_driver.php", "phpredis"],
    } | {name.strip(): shlex.split(command) for name, command in added}


@contextlib.contextmanager
def running(commands, cluster, first, roles=("writer", "reader")):
    """Gives working drivers that ask the node `first` first. All must work after the block."""
    cluster.primary_of("read")
    nodes = sorted(cluster.nodes, key=lambda node: node is not first)
    addresses = ["{}:{}".format(*node.sentinel) for node in nodes]
    with entered(Driver(client, command, role, settings, addresses)
                 for client, command in commands.items()
                 for settings in ("defaults", "recipe") for role in roles) as started:
        wait_until(lambda: all(one.works(0, 5) or not one.is_supported() for one in started),
                   "the drivers start", 60, interval=0.5)
        drivers = [driver for driver in started if driver.is_supported()]
        start = time.time()
        yield drivers
        cluster.await_health()
        broken = names(observe(drivers))
        print("", *(driver.summary(start) for driver in drivers), sep="\n")
    assert not broken


class Control(Group):
    """Three hosts, each with a Redis server and a Sentinel."""

    def launch(self):
        switch = self.stack.enter_context(network())
        for _ in range(3):
            source = {"replicaof": "{} {}".format(*self.nodes[0].endpoint)} if self.nodes else {}
            self.start_all([Peer(redis_server(), host=switch.add_host(), cluster_enabled="no",
                                 **source)])
        self.await_health()
        self.monitors = {}
        for node in self.nodes:
            monitor = PeerSentinel(self.nodes[0], quorum=2, host=node.host)
            self.monitors[node] = self.stack.enter_context(monitor)
            node.sentinel = monitor.endpoint
        wait_until(lambda: all(monitor.knows(2, 2) for monitor in self.monitors.values()),
                   "the Sentinels know each other", 30)

    def await_health(self):
        wait_until(lambda: sum(node.is_linked() for node in self.nodes) == 2, "two replicas", 90)


def databases(replicas, **options):
    return Cluster(1, replicas, keyspace="databases", has_sentinels=True, has_hosts=True,
                   timeouts=DEFAULT_TIMINGS, **options)


@pytest.fixture
def cluster(pytestconfig):
    with Control() if pytestconfig.option.against_redis else databases(2) as cluster:
        yield cluster


def node_with_role(cluster, role):
    return next(node for node in cluster.nodes if node.is_linked() == (role == "replica"))


def test_clients_follow_a_handover(commands, cluster):
    primary = cluster.primary_of("key")
    with running(commands, cluster, primary):
        host, port = primary.sentinel
        with Connection(port, host) as sentinel:
            assert sentinel("SENTINEL", "FAILOVER", NAME) == b"OK"
        wait_until(primary.is_linked, "the former primary is a replica", 60)


@pytest.mark.parametrize("role", ["replica", "primary"])
def test_clients_follow_a_kill(commands, cluster, role):
    first = node_with_role(cluster, role)
    with running(commands, cluster, first) as drivers:
        with first.killed():
            stuck = observe(drivers)
        first.await_start()
    assert not names(stuck)


def test_clients_outlast_the_loss_of_the_quorum(commands, cluster):
    primary = cluster.primary_of("key")
    lost = [primary, next(node for node in cluster.nodes if node is not primary)]
    with running(commands, cluster, primary):
        with entered(node.killed() for node in lost):
            time.sleep(CUT_SECONDS_MIN)
        for node in lost:
            node.await_start()


def test_clients_with_timeouts_leave_a_stopped_machine(commands, cluster):
    primary = cluster.primary_of("key")
    machine = [primary, cluster.monitors[primary]] if isinstance(cluster, Control) else [primary]
    with (running(commands, cluster, primary) as drivers,
          entered(process.suspended() for process in machine)):
        stuck = observe(drivers)
    assert not names(driver for driver in stuck if driver.settings == "recipe"
                     or driver.client in CLIENTS_WITH_DEFAULT_TIMEOUTS)


@pytest.mark.parametrize("role", ["replica", "primary"])
def test_clients_pass_a_first_sentinel_that_is_cut_off(commands, cluster, role):
    """The clients still reach the node, but the other nodes do not."""
    first = node_with_role(cluster, role)
    with (running(commands, cluster, first, ("writer", "reader", "newcomer")) as drivers,
          entered(first.host.cut_from(node.host) for node in cluster.nodes if node is not first)):
        time.sleep(CUT_SECONDS_MIN)
        stuck = observe(drivers)
    assert not names(stuck)


def test_clients_leave_a_spare_that_a_maintenance_has_borrowed(commands, pytestconfig):
    if pytestconfig.option.against_redis:
        pytest.skip("Redis has no spares")
    with databases(1, ports=free_ports(3), has_spec=True) as cluster:
        def replicas():
            return [cluster.at(node["address"]) for node in cluster.list("/v1/nodes", "nodes")
                    if node["role"] == "replica"]

        # With a floor of one, the shard needs no spare, because its primary may write alone.
        cluster.configure(sync_without_replicas="refuse")
        cluster.await_health()
        replica, = replicas()
        with running(commands, cluster, replica) as drivers:
            request = {"node_ids": [replica.address], "end_on_restart": True}
            assert cluster.post("/v1/maintenance_windows?wait=60s", request)["state"] == "granted"
            assert len(replicas()) == 2
            replica.stop()
            stuck = observe(drivers)
            replica.start()
            # Either of the two may become the spare.
            wait_until(lambda: len(replicas()) == 1, "the shard gives one replica back", 60,
                       interval=0.5)
    assert not names(stuck)
