"""The memory that one large value takes, with the default persistence."""

import pytest

from Tests.Benchmarks.fairness import LARGE_WRITES, peak_growths
from Tests.System.Support.cluster import Cluster

# A buffer that doubles wastes most just above a power of two. This size also starts a rewrite of
# the append-only log.
SIZE = 65 << 20


@pytest.mark.parametrize("command", LARGE_WRITES)
def test_a_large_value_takes_at_most_four_times_its_size(command):
    with Cluster(shards=1, replicas=1) as cluster:
        growths = peak_growths(cluster.nodes, LARGE_WRITES[command](b"v" * SIZE), SIZE)
        assert max(growths) <= 4
        assert cluster.is_equal(cluster.nodes[0].shard_id)
