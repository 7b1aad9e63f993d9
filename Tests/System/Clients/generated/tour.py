"""Forms a cluster of four blank nodes with the generated client, and makes the common changes."""

import ssl
import sys
import time

from ember_client import AuthenticatedClient, models
from ember_client.api.access import create_token, set_user
from ember_client.api.backups import get_backup, start_backup
from ember_client.api.cluster import bootstrap_cluster, update_spec
from ember_client.api.maintenance_windows import (
    end_maintenance_window, get_maintenance_window, start_maintenance_window)
from ember_client.api.shards import get_shard, list_shards, start_failover
from ember_client.api.slots import get_migration, start_migration

url, bootstrap_token, *addresses = sys.argv[1:]


def connect(token):
    return AuthenticatedClient(url, token, verify_ssl=ssl.create_default_context(cafile="ca.crt"))


def operate(endpoint, body):
    reply = endpoint.sync(client=client, body=body, idempotency_key=endpoint.__name__, wait="60s")
    assert isinstance(reply, models.Operation) and reply.state == "succeeded", reply
    return reply


def await_replica(shard_id):
    deadline = time.monotonic() + 60
    while not get_shard.sync(shard_id, client=client).in_sync_replica_ids:
        assert time.monotonic() < deadline, "the replica does not catch up"
        time.sleep(0.2)


# Form the cluster, and go on with a token of our own.
client = connect(bootstrap_token)
operate(bootstrap_cluster, models.BootstrapRequest(addresses=addresses, replicas_per_shard=1))
set_user.sync("deploy", client=client, body=models.UserRequest(role="admin"))
token = create_token.sync(client=client, body=models.TokenRequest(name="deploy", user="deploy"))
client = connect(token.secret)
source, target = list_shards.sync(client=client).shards

# A dry run, and then the migration.
start = source.slots[0].start
body = models.MigrationRequest(slots=[models.SlotRange(start, start + 99)],
                               target_shard_id=target.id)
preview = start_migration.sync(client=client, body=body, dry_run=True)
assert isinstance(preview, models.DryRun) and preview.steps and not preview.blockers, preview
assert get_shard.sync(target.id, client=client).slot_count == 8192
migration = operate(start_migration, body)
assert get_migration.sync(migration.id, client=client).migration.slots_moved == 100

# A failover. Its repetition is refused, because the shard has another primary by then.
await_replica(source.id)
body = models.FailoverRequest(shard_id=source.id, expected_primary_id=source.primary_id)
assert operate(start_failover, body).failover.primary_id == source.replica_ids[0]
problem = start_failover.sync(client=client, body=body)
assert isinstance(problem, models.Problem) and problem.code == "precondition_failed", problem

# A maintenance window.
await_replica(source.id)
body = models.MaintenanceWindowRequest(node_ids=[source.primary_id])
window = start_maintenance_window.sync(client=client, body=body, wait="60s")
assert isinstance(window, models.MaintenanceWindow) and window.state == "granted", window
assert isinstance(end_maintenance_window.sync(window.id, client=client), models.ChangeResult)
assert get_maintenance_window.sync(window.id, client=client).state == "ended"

# A backup.
backup = operate(start_backup, models.BackupRequest())
assert get_backup.sync(backup.id, client=client).state == "succeeded"

# Two changes of the spec. The client must not send the fields that the second one leaves out.
update_spec.sync(client=client, body=models.SpecChange(shards=2, preferred_zones=["a"]))
spec = update_spec.sync(client=client, body=models.SpecChange(repair_wait_ms=5_000))
assert (spec.shards, spec.preferred_zones, spec.repair_wait_ms) == (2, ["a"], 5_000), spec
