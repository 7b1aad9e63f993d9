"""Cluster clients of Python, Ruby and PHP write to a primary that is frozen or killed. The test
checks what deploy/docs/clients.md says about them, and with `-s` it prints their outages.
`--against-redis` runs the same faults on Redis Cluster.

Beside the settings in drivers.py, these drivers have `timeouts`: the recipe without a new client.
"""

import contextlib
import pathlib
import sys
import time

import pytest

from Tests.System.Clients.drivers import Driver, names, observe
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import entered, wait_until
from Tests.System.Support.servers import DEFAULT_TIMINGS
from Tests.System.Support.tools import require

HERE = pathlib.Path(__file__).parent
COMMANDS = {
    "GLIDE": [sys.executable, "-P", HERE / "cluster_driver.py"],
    "redis-rb": ["ruby", HERE / "cluster_driver.rb"],
    "phpredis": ["php", HERE / "cluster_driver.php", "phpredis"],
    "Predis": ["php", HERE / "cluster_driver.php", "predis"],
}
# The manual says that these stay with a frozen primary.
STUCK = {("GLIDE", "defaults"), ("GLIDE", "timeouts"), ("redis-rb", "defaults"),
         ("redis-rb", "timeouts"), ("phpredis", "defaults"), ("phpredis", "timeouts"),
         ("Predis", "defaults")}


@pytest.fixture
def cluster(pytestconfig):
    require("php", "/usr/share/doc/php-redis", "/usr/share/php/Predis", "ruby",
            "/usr/share/doc/ruby-redis")
    with (PeerCluster(replicas=1, cluster_node_timeout=1_000) if pytestconfig.option.against_redis
          else Cluster(replicas=1, timeouts=DEFAULT_TIMINGS)) as cluster:
        yield cluster


@contextlib.contextmanager
def running(cluster):
    """Gives the primary, and working drivers that have its address first."""
    primary = cluster.primary_of("written")
    addresses = [node.address
                 for node in sorted(cluster.primaries(), key=lambda node: node is not primary)]
    with entered(Driver(client, command, "writer", settings, addresses)
                 for client, command in COMMANDS.items()
                 for settings in ("defaults", "timeouts", "recipe")) as drivers:
        wait_until(lambda: all(driver.works(0, 5) for driver in drivers), "the drivers start", 60,
                   interval=0.5)
        start = time.time()
        yield primary, drivers
        print("", *(driver.summary(start) for driver in drivers), sep="\n")


def test_all_clients_leave_a_killed_primary(cluster):
    with running(cluster) as (primary, drivers):
        primary.kill()
        assert not names(observe(drivers))


def test_clients_leave_a_frozen_primary_with_the_recipe_or_when_it_is_killed(cluster):
    with running(cluster) as (primary, drivers), primary.suspended():
        assert {(driver.client, driver.settings) for driver in observe(drivers)} == STUCK
        primary.kill()
        assert not names(observe(drivers))
