"""The measurement of Tests/Clients/client-failovers, which installs what it needs."""

import asyncio
import inspect
import re
import signal
import time

import glide
import redis
from bench import REPOSITORY, Cluster, Trouble, acknowledge_failovers, main, wait_until
from failovers import await_health, is_whole

KEY = "greeting"
ERRORS = redis.RedisError, redis.exceptions.RedisClusterException, glide.GlideError


def example(heading, cluster):
    """Runs the example under a heading of the manual on this cluster, and returns its names."""
    page = (REPOSITORY / "deploy/docs/clients.md").read_text()
    code = re.search(rf"^## {heading}\n.*?^```python\n(.*?)^```", page, re.M | re.S)[1]
    names = {"print": lambda _: None}
    exec(code.replace("7001, 7002, 7003", str(cluster.ports[:3])[1:-1]), names)
    return names


def primary_port(cluster):
    node = redis.Redis(port=cluster.base_port)
    slot = node.execute_command("CLUSTER", "KEYSLOT", KEY)
    ranges = node.execute_command("CLUSTER", "SLOTS")
    return next(primary[1] for first, last, primary, *_ in ranges if first <= slot <= last)


def is_back(cluster):
    try:
        return is_whole(cluster)
    except OSError:
        return False


async def write(client):
    """Sets the key as an application would that tries again after an error."""
    deadline = time.monotonic() + 90
    while time.monotonic() < deadline:
        try:
            reply = client.set(KEY, "hello")
            return await reply if inspect.isawaitable(reply) else reply
        except ERRORS:
            await asyncio.sleep(0.01)
    raise Trouble("a client did not find the new primary in 90 s")


async def outage(cluster, client):
    """Milliseconds from the kill to the next acknowledged write."""
    client = await client if inspect.isawaitable(client) else client
    await write(client)
    node = cluster.ports.index(primary_port(cluster))
    start = time.monotonic()
    cluster.end([node], signal.SIGKILL)
    await write(client)
    elapsed = time.monotonic() - start
    if inspect.isawaitable(closing := client.close()):
        await closing
    cluster.start_again(node)
    wait_until(lambda: is_back(cluster), "the return of the node", 60)
    acknowledge_failovers("127.0.0.1", cluster.base_port)
    return elapsed * 1_000


def measure(arguments, table, directory):
    with Cluster(arguments.program, directory, replicas=1) as cluster:
        await_health(cluster)
        seeds = [("127.0.0.1", port) for port in cluster.ports[:3]]
        plain = glide.GlideClusterClientConfiguration([glide.NodeAddress(*each) for each in seeds])
        advised = example("Valkey GLIDE", cluster)["configuration"]
        clients = {
            "redis-py, defaults": lambda: redis.RedisCluster(
                startup_nodes=[redis.cluster.ClusterNode(*each) for each in seeds]),
            "redis-py, as advised": lambda: example("redis-py", cluster)["client"],
            "GLIDE, defaults": lambda: glide.GlideClusterClient.create(plain),
            "GLIDE, as advised": lambda: glide.GlideClusterClient.create(advised),
        }
        for name, connect in clients.items():
            rounds = [asyncio.run(outage(cluster, connect())) for _ in range(arguments.rounds)]
            table.limit(name, rounds, " ms", None)


if __name__ == "__main__":
    main("client-failovers", measure)
