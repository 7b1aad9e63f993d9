"""Caches, locks, rate limiters and task queues of PyPI and Debian run unchanged on three shards."""

import pathlib

import pytest

from Tests.System.Clients.applications import APPLICATIONS
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.tools import require, run

HERE = pathlib.Path(__file__).parent


@pytest.fixture(scope="module")
def port(pytestconfig):
    with PeerCluster(replicas=1) if pytestconfig.option.against_redis else Cluster() as cluster:
        yield cluster.ports[0]


@pytest.mark.parametrize("name", APPLICATIONS)
def test_python(name, applications_python, port):
    run(applications_python, "-P", HERE / "applications.py", name, port)


@pytest.mark.parametrize("name", ["session", "cache", "tags"])
def test_php(name, port):
    require("php", "/usr/share/doc/php-redis", "/usr/share/php/Symfony/Component/Cache")
    run("php", HERE / "applications.php", name, port)
