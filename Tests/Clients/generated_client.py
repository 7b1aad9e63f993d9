"""Drives five blank nodes with the generated client; test_contract.py runs it."""

import ssl
import sys
import time

from ember_client import AuthenticatedClient, models
from ember_client.api.access import create_token, set_user
from ember_client.api.cluster import (
    bootstrap_cluster, get_spec, get_spec_plan, set_spec, delete_spec)
from ember_client.api.maintenance_windows import (
    end_maintenance_window, list_maintenance_windows, renew_maintenance_window,
    start_maintenance_window)
from ember_client.api.nodes import add_node, get_node
from ember_client.api.shards import get_shard, list_shards, start_failover
from ember_client.api.slots import start_migration, start_rebalance

api, bootstrap_token, *addresses, newcomer = sys.argv[1:]


def connect(token):
    return AuthenticatedClient(api, token, verify_ssl=ssl.create_default_context(cafile="ca.crt"))


def run(operation, client, body):
    reply = operation.sync(client=client, body=body, idempotency_key=operation.__name__, wait="60s")
    assert isinstance(reply, models.Operation) and reply.state == "succeeded", reply


def slot_counts():
    return sorted(shard.slot_count for shard in list_shards.sync(client=client).shards
                  if shard.slot_count)


admin = connect(bootstrap_token)
run(bootstrap_cluster, admin, models.BootstrapRequest(nodes=addresses, replicas_per_shard=1))
assert list_shards.sync(client=connect("wrong")).status == 401

set_user.sync("deploy", client=admin, body=models.UserRequest(role="operator"))
made = create_token.sync(client=admin, body=models.TokenRequest(name="deploy", user="deploy"))
client = connect(made.secret)
assert slot_counts() == [8192, 8192]

source, target = list_shards.sync(client=client).shards
slots = models.SlotRange(start=source.slots[0].start, end=source.slots[0].start + 999)
run(start_migration, client, models.MigrationRequest(slots=[slots], target_shard_id=target.id))
assert slot_counts() == [7192, 9192]

request = models.RebalanceRequest()
plan = start_rebalance.sync(client=client, body=request, dry_run=True)
assert isinstance(plan, models.Plan) and plan.plan and not plan.blockers, plan
assert slot_counts() == [7192, 9192]
request = models.RebalanceRequest(plan=plan.plan, based_on_revision=plan.based_on_revision)
run(start_rebalance, client, request)
assert slot_counts() == [8192, 8192]

deadline = time.monotonic() + 60
while not get_shard.sync(source.id, client=client).in_sync_replica_ids:
    assert time.monotonic() < deadline, "the replica does not catch up"
    time.sleep(0.2)
request = models.FailoverRequest(shard_id=source.id, expected_primary_id=source.primary_id)
run(start_failover, client, request)
assert get_shard.sync(source.id, client=client).primary_id == source.replica_ids[0]
assert start_failover.sync(client=client, body=request).status == 412

assert get_spec.sync(client=client).replicas_per_shard == 1
request = models.NodeAdditionRequest(address=newcomer, replica_of=addresses[0])
assert add_node.sync(client=client, body=request).blockers[0].code == "contradicts_spec"
delete_spec.sync(client=client)
run(add_node, client, request)
shard = get_shard.sync(newcomer, client=client)
assert shard.id == get_shard.sync(addresses[0], client=client).id and len(shard.replica_ids) == 2
assert get_node.sync(newcomer, client=client).id in shard.in_sync_replica_ids

request = models.MaintenanceWindowRequest(nodes=[shard.primary_id], owner="python")
plan = start_maintenance_window.sync(client=client, body=request, dry_run=True)
assert plan.plan[0].action == "fail_over" and not plan.blockers, plan
held = start_maintenance_window.sync(client=client, body=request, wait="60s")
assert held.state == "granted", held
node = get_node.sync(shard.primary_id, client=client)
assert (node.role, node.is_leader) == ("replica", False), node
assert node.maintenance_window_id == held.id, node
renewed = renew_maintenance_window.sync(held.id, client=client)
assert renewed.expires_at > held.granted_at
assert list_maintenance_windows.sync(client=client, open_=True).maintenance_windows == [renewed]
assert end_maintenance_window.sync(held.id, client=client).state == "ended"
assert renew_maintenance_window.sync(held.id, client=client).code == "operation_ended"

set_spec.sync(client=client, body=models.SpecChange(shards=4, replicas_per_shard=0))
plan = get_spec_plan.sync(client=client, wait="60s")
assert isinstance(plan, models.SpecPlan) and plan.is_converged, plan
# The leader has answered, and this node may be behind it.
deadline = time.monotonic() + 5
while slot_counts() != [4096] * 4:
    assert time.monotonic() < deadline, slot_counts()
    time.sleep(0.2)
spec = get_spec.sync(client=client)
same = models.SpecChange.from_dict(spec.to_dict())
assert spec.shards == 4 and set_spec.sync(client=client, body=same) == spec
