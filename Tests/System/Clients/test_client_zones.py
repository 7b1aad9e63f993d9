"""With the settings of deploy/docs/clients.md, Valkey GLIDE reads in its own zone."""

import asyncio

import glide
import pytest

from Tests.System.Clients.test_client_failovers import example
from Tests.System.Support.workloads import KEYS
from Tests.System.Support.zones import ZonedCluster, zone_of

READS = 100


async def read(configuration):
    client = await glide.GlideClusterClient.create(configuration)
    for key in KEYS:
        await client.set(key, "hello")
        assert [await client.get(key) for _ in range(READS)] == [b"hello"] * READS
    await client.close()


@pytest.mark.parametrize("protocol", ["RESP2", "RESP3"])
def test_no_read_leaves_the_zone_of_the_client(protocol):
    with ZonedCluster(replicas=2) as cluster:
        configuration = example("Read in the same zone", cluster)["configuration"]
        configuration.protocol = glide.ProtocolVersion[protocol]
        configuration.request_timeout = 10_000
        asyncio.run(read(configuration))
        hits = {node: node.info("stats")["keyspace_hits"] for node in cluster.nodes}
        assert hits == {node: READS if zone_of(node) == "a" else 0 for node in cluster.nodes}
