"""The last changes before a cutover arrive, also those that tracking does not name. Nothing else
writes, because a later change of the same key would hide a missed one.

EMBER_TEST_SERVERS must name a Valkey and a Redis 8.
"""

import pytest

from Tests.System.Clients.cutovers import Import
from Tests.System.Clients.moves import Side, expect_equal, program
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import Peer

SERVERS = pytest.mark.parametrize("name", ["Redis 7", "Redis 8", "Valkey"])
LAST_CHANGES = {
    "XACK": ["XACK jobs group 1-1"],
    "XREADGROUP": ["XREADGROUP GROUP group second STREAMS jobs >"],
    "XGROUP": ["XGROUP CREATE jobs other 0"],
    "XSETID": ["XSETID jobs 9-9"],
    "RESETSTAT": ["XACK jobs group 1-1", "CONFIG RESETSTAT"],
    "expiry": ["PEXPIRE lasting 1", "PERSIST expiring"],
}


def send(server, commands):
    with server.connect() as client:
        for command in commands:
            client(*command.split())


@SERVERS
@pytest.mark.parametrize("change", LAST_CHANGES)
def test_the_last_change_arrives(name, change):
    with Peer(program(name), cluster_enabled="no") as source, Cluster(shards=1) as cluster:
        send(source, ["SET lasting 1", "SET expiring 1 EX 3600", "XADD jobs 1-1 a 1",
                      "XADD jobs 2-1 a 2", "XGROUP CREATE jobs group 0",
                      "XREADGROUP GROUP group first COUNT 1 STREAMS jobs >"])
        copy = Import(cluster, {"source": source.address}).following()
        send(source, LAST_CHANGES[change])
        assert copy.cut_over()["import"]["feed"] == "tracking"
        expect_equal(Side([source]), Side(cluster.nodes))


@SERVERS
def test_a_burst_just_before_the_cutover_arrives(name):
    count = 100_000
    with Peer(program(name), cluster_enabled="no") as source, Cluster(shards=1) as cluster:
        source.ask("MSET", "kept", 1, "gone", 1)
        copy = Import(cluster, {"source": source.address}).following()
        source.ask("EVAL", f"for i = 1, {count} do redis.call('set', i, i) end", 0)
        source.ask("DEL", "gone")
        copy.cut_over()
        assert cluster.nodes[0].ask("DBSIZE") == count + 1
        found = [cluster.nodes[0].ask("GET", key) for key in (1, count, "gone")]
        assert found == [b"1", b"%d" % count, None]
