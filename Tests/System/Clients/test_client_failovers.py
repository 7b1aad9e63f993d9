"""redis-py and Valkey GLIDE find the new primary after `kill -9`: with their defaults, and with the
settings that deploy/docs/clients.md shows. With `-s` it prints how long they cannot write.
"""

import asyncio
import inspect
import re
import time

import glide
import pytest
import redis

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import DEFAULT_TIMINGS
from Tests.System.Support.tools import REPOSITORY

KEY = "greeting"
ERRORS = redis.RedisError, redis.exceptions.RedisClusterException, glide.GlideError


def example(heading, cluster):
    """Runs the example under a heading of the manual on this cluster, and returns its names."""
    page = (REPOSITORY / "deploy/docs/clients.md").read_text()
    code = re.search(rf"^## {heading}\n.*?^```python\n(.*?)^```", page, re.M | re.S)[1]
    names = {"print": lambda _: None}
    exec(code.replace("7001, 7002, 7003", str(cluster.ports[:3])[1:-1]), names)
    return names


def seeds(kind, cluster):
    return [kind(*node.endpoint) for node in cluster.nodes[:3]]


CLIENTS = {
    "redis-py, defaults": lambda cluster: redis.RedisCluster(
        startup_nodes=seeds(redis.cluster.ClusterNode, cluster)),
    "redis-py, as advised": lambda cluster: example("redis-py", cluster)["client"],
    "GLIDE, defaults": lambda cluster: glide.GlideClusterClient.create(
        glide.GlideClusterClientConfiguration(seeds(glide.NodeAddress, cluster))),
    "GLIDE, as advised": lambda cluster: glide.GlideClusterClient.create(
        example("Valkey GLIDE", cluster)["configuration"]),
}


async def result(value):
    """GLIDE is asynchronous, and redis-py is not."""
    return await value if inspect.isawaitable(value) else value


async def write(client):
    """Sets the key as an application would that tries again after an error."""
    deadline = time.monotonic() + 90
    while time.monotonic() < deadline:
        try:
            return await result(client.set(KEY, "hello"))
        except ERRORS:
            await asyncio.sleep(0.01)
    pytest.fail("a client did not find the new primary in 90 s")


async def outage(cluster, client):
    """Milliseconds from the kill to the next acknowledged write."""
    client = await result(client)
    await write(client)
    primary, start = cluster.primary_of(KEY), time.monotonic()
    with primary.killed():
        await write(client)
        elapsed = time.monotonic() - start
        await result(client.close())
    cluster.await_health()
    cluster.acknowledge_failovers()
    return round(elapsed * 1_000)


@pytest.mark.parametrize("name", CLIENTS)
def test_a_client_finds_the_new_primary(name, size):
    with Cluster(replicas=1, timeouts=DEFAULT_TIMINGS) as cluster:
        outages = [asyncio.run(outage(cluster, CLIENTS[name](cluster))) for _ in range(size(5, 1))]
    print(f"{name}: no writes for {outages} ms")
