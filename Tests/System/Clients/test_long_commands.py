"""Commands that take several times `--thread-timeout-ms`, at a primary and at its replica."""

import time

from Tests.System.Support.cluster import Cluster

TIMEOUT_SECONDS = 0.5


def test_a_long_command_causes_no_failover():
    with Cluster(shards=1, replicas=2, io_threads=2,
                 thread_timeout_ms=int(TIMEOUT_SECONDS * 1000)) as cluster:
        primary = cluster.primary_of("{k}")
        with primary.connect() as client:
            count = 0
            seconds = 0
            # The set grows until the command is long enough on this machine.
            while seconds < 6 * TIMEOUT_SECONDS:
                for _ in range(10):
                    client("SADD", "{k}set", *range(count, count + 10_000))
                    count += 10_000
                start = time.monotonic()
                assert client("ZUNIONSTORE", "{k}union", 2, "{k}set", "{k}set") == count
                seconds = time.monotonic() - start
            assert client("WAIT", 2, 50_000) == 2
        assert cluster.primary_of("{k}") is primary
        assert not [node for node in cluster.nodes if "is stuck" in node.log_text()]
