"""Exports of large values to a target that has tight limits, or is far away."""

import os

import pytest

from Tests.System.Clients.moves import Side, expect_equal
from Tests.System.Clients.test_export import begin, cut_over, standalone
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.links import DelayedLink
from Tests.System.Support.resp import load


@pytest.mark.parametrize("kind", ["Redis 8", "Valkey 9"])
def test_a_target_may_have_the_smallest_query_buffer(kind):
    with standalone(kind) as target, Cluster(1) as cluster:
        node = cluster.nodes[0]
        target.ask("CONFIG SET", "client-query-buffer-limit", "1mb")
        # The payload of a string has 16 more bytes.
        for size in (900_000, (960 << 10) - 16, (1 << 20) - 16):
            node.ask("SET", f"string:{size}", os.urandom(size))
        for count in (5_000, 30_000):
            load(node, ([b"HSETEX", b"hash:%d" % count, b"EX", b"90000", b"FIELDS", b"1",
                         b"field:%d" % field, b"1"] for field in range(count)))
        cut_over(cluster, begin(cluster, target))
        target.ask("CONFIG SET", "client-query-buffer-limit", "1gb")
        assert expect_equal(Side([node]), Side([target])) == 5


def test_a_comparison_of_few_large_values_may_take_over_a_minute():
    """The keys are listed at once, and the target then needs 70 seconds to send their values."""
    count, size = 70, 100_000
    with (standalone() as target, DelayedLink(target, reply_rate=size) as link,
          Cluster(1) as cluster):
        load(cluster.nodes[0], ([b"SET", b"key:%d" % n, os.urandom(size)] for n in range(count)))
        job = begin(cluster, link)
        cluster.emberctl("operation", "cutover", job["id"], "--verify", "--yes")
        assert expect_equal(Side(cluster.nodes), Side([target])) == count
