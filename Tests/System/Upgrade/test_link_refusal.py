"""A replica understands why its primary refuses it, whichever of the two has been upgraded.

The refusal that matters says that the primary has lost keys. The replica must report that, because
the autopilot would otherwise replace the only node that still has the keys.
"""

import shutil

import pytest

from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import with_token
from Tests.System.Upgrade import builds
from Tests.System.Upgrade.cluster import UpgradeCluster


@pytest.mark.parametrize("upgraded", ["primary", "replica", "cluster"])
def test_a_replica_learns_that_its_primary_has_lost_keys(upgraded):
    founder = builds.current() if upgraded == "cluster" else builds.previous()
    # The second shard keeps the quorum while the replica is down.
    with UpgradeCluster(2, replicas=1, durability="sync", restart_wait_ms=0, **with_token(),
                        **founder._asdict()) as cluster:
        primary = cluster.primary_of("key")
        replica = cluster.replicas()[primary]
        replica_id, shard_id = replica.id, replica.shard_id
        assert primary.ask("SET", "key", "kept") == b"OK"
        replica.kill()
        # This returns when the replica is out of sync. A repaired primary would wait for it before.
        assert primary.ask("SET", "{key}later", "lost") == b"OK"
        primary.kill()
        (primary if upgraded == "primary" else replica).program = builds.current().program

        shutil.rmtree(primary.data / "keys")
        primary.settings["repair_keys"] = True
        primary.start()
        wait_until(lambda: primary.ask("EXISTS", "key") == 0, "the primary serves", 60, primary)
        replica.start()
        impairment = wait_until(lambda: primary.get(f"/v1/nodes/{replica_id}").get("impairment"),
                                "the replica reports the refusal", 60, replica)
        assert impairment["cause"] == "primary_lost_keys"

        cluster.operate("/v1/failovers",
                        {"shard_id": shard_id, "mode": "unsafe", "target_node_id": replica_id})
        cluster.wait()
        assert replica.ask("GET", "key") == b"kept"
