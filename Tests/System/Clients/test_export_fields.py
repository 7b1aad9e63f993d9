"""Valkey cannot restore our hashes with expiring fields, so an export sends it transactions."""

import contextlib

import pytest

from Tests.System.Clients.moves import Side, expect_equal, program
from Tests.System.Clients.test_export import begin, cut_over, standalone
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.resp import load

COUNT = 2_000


def hashes(field):
    for number in range(COUNT):
        key = b"hash:%d" % number
        yield [b"DEL", key]
        yield [b"HSETEX", key, b"EX", b"%d" % (80_000 + number), b"FIELDS", b"1", field, b"1"]
        yield [b"HSET", key, b"kept", b"%d" % number]
        if number % 2:
            yield [b"EXPIRE", key, b"90000"]


@pytest.mark.parametrize("is_cluster", [False, True])
def test_hashes_with_expiring_fields_replace_their_former_values_without_a_staging_key(is_cluster):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(1))
        servers = (stack.enter_context(PeerCluster(3, program=program("Valkey 9"))).nodes
                   if is_cluster else [stack.enter_context(standalone("Valkey 9"))])
        load(cluster.nodes[0], hashes(b"old"))
        job = begin(cluster, servers[0])
        assert sum(server.ask("DBSIZE") for server in servers) == COUNT
        assert job["export"]["percent"] == 100
        load(cluster.nodes[0], hashes(b"new"))
        cut_over(cluster, job)
        assert expect_equal(Side(cluster.nodes), Side(servers)) == COUNT
        for server in servers:
            assert "cmdstat_rename" not in server.info("commandstats")
