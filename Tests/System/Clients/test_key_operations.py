"""Keys are deleted by pattern on three shards of two nodes. In each round their slots migrate, and
the source, the target or the leader is killed meanwhile.
"""

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.migrations import MOVING_SLOTS, rounds
from Tests.System.Support.resp import Client, tags
from Tests.System.Support.workloads import KEYS_PER_SLOT, fill_slots

DOOMED_PER_SLOT = 20
# An operation takes about three seconds.
KEYS_PER_SECOND = MOVING_SLOTS * (KEYS_PER_SLOT + DOOMED_PER_SLOT) // 3


def begin(cluster, action, pattern):
    return cluster.post("/v1/key_operations",
                        {"action": action, "pattern": pattern, "keys_per_second": KEYS_PER_SECOND})


def keys_by_slot(name, count):
    return [[f"{tag}{name}{number}" for number in range(count)] for tag in tags(MOVING_SLOTS)]


def count_present(cluster, name, count):
    client = Client(cluster.nodes)
    return sum(client("EXISTS", *keys) for keys in keys_by_slot(name, count))


@pytest.mark.parametrize("durability", ["sync", "async"])
def test_exactly_the_keys_that_match_are_deleted_and_counted(durability, size):
    with Cluster(replicas=1, durability=durability) as cluster:
        fill_slots(cluster, MOVING_SLOTS)
        for current in rounds(cluster, size(30, 1)):
            client = Client(cluster.nodes)
            for keys in keys_by_slot("doomed", DOOMED_PER_SLOT):
                client("MSET", *(word for key in keys for word in (key, "v")))
            deletion = begin(cluster, "delete", "*}doomed*")
            count = begin(cluster, "count", "*}[0-9]*")
            current.disturb()
            cluster.finish(deletion, 120)
            assert count_present(cluster, "doomed", DOOMED_PER_SLOT) == 0
            assert count_present(cluster, "", KEYS_PER_SLOT) == MOVING_SLOTS * KEYS_PER_SLOT
            counted = cluster.finish(count, 120)["key_operation"]["keys_matched"]
            assert counted == MOVING_SLOTS * KEYS_PER_SLOT
