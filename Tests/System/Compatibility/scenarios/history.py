"""A sharded cluster that an operator manages by hand. All its operations have ended."""

from Tests.System.Compatibility.contents import KEYS, library, write_key_snapshot
from Tests.System.Compatibility.driver import ALL_RISKS
from Tests.System.Compatibility.recording import scenario
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import slot_of


@scenario(is_encrypted=True)
def history(cluster):
    cluster.add(1, 2, zone="east")
    cluster.add(3, 4, zone="west")
    cluster.form(replicas=1)
    for step in (write_all_types, change_settings, change_access, change_functions, change_nodes,
                 assign_slots, migrate, move_key_by_key, run_key_operations, hold_windows,
                 fail_over, grow_and_shrink):
        step(cluster)
        cluster.await_health(120)
    cluster.mark_backup("backup")
    for primary in cluster.serving():
        write_key_snapshot(primary)
    cluster.add_user("late")
    cluster.write("late")
    cluster.mark_directory()
    cluster.mark_point("late")
    yield


def write_all_types(cluster):
    client = cluster.client()
    for name, (writes, _) in KEYS.items():
        for write in writes if not name.startswith("large") else ():
            client(write.replace("@", f"type:{name}"))
    cluster.write("early")


def change_settings(cluster):
    cluster.configure(max_lag_ms=12_345, durability="sync", sync_without_replicas="degrade",
                      voters="3", parameters={"maxmemory-policy": "volatile-lru"})
    # The cluster notes when the leases of the former length have expired.
    cluster.configure(lease_ms=7_600)
    cluster.configure(lease_ms=7_500)
    for scope in ("failover", "autopilot"):
        cluster.call("PUT", f"/v1/cluster/pauses/{scope}",
                     {"reason": "a new switch", "expires_at": cluster.timestamp(days=6)})
    cluster.call("DELETE", "/v1/cluster/pauses/failover")


def change_access(cluster):
    cluster.add_user("early")
    cluster.call("PUT", "/v1/users/former", {"role": "operator"})
    cluster.call("POST", "/v1/tokens", {"name": "former", "user": "former"},
                 headers={"Idempotency-Key": "a token"})
    cluster.post("/v1/tokens", {"name": "limited", "user": "early",
                                "expires_at": "2200-01-01T00:00:00Z"})
    cluster.call("DELETE", "/v1/tokens/former")
    with cluster.nodes[0].open("/v1/users/former") as response:
        cluster.call("DELETE", "/v1/users/former", headers={"If-Match": response.headers["ETag"]})
    # The audit log records a refusal too.
    with cluster.nodes[0].connect() as client:
        client.attempt("AUTH", "early", "a wrong password")


def change_functions(cluster):
    cluster.call("PUT", "/v1/function_libraries/former", {"code": library("former")})
    cluster.call("DELETE", "/v1/function_libraries/former")


def change_nodes(cluster):
    node = cluster.node(4)
    cluster.call("PATCH", f"/v1/nodes/{node.id}", {"zone": "north", "promotion_rule": "prefer"})
    cluster.call("PUT", f"/v1/nodes/{node.id}/voting", {"voting": "never"})
    cluster.serving()[0].ask("CLUSTER BUMPEPOCH")


def assign_slots(cluster):
    """The slots have no keys."""
    first, second = cluster.primaries()
    cluster.call("DELETE", f"/v1/slots/assignments?slots=0-1&{ALL_RISKS}")
    cluster.call("PUT", "/v1/slots/assignments",
                 {"assignments": [{"shard_id": second.shard_id, "slots": ["0-1"]}]})


def other_primary(cluster, key):
    owner = cluster.owners()[slot_of(key)]
    return owner, next(node for node in cluster.serving() if node is not owner)


def begin_move(cluster, key, **options):
    slot = slot_of(key)
    return cluster.begin_migration([slot], other_primary(cluster, key)[1].shard_id, **options)


def migrate(cluster):
    job = begin_move(cluster, "early:0", cutover="manual")
    cluster.steer(job, "pause")
    cluster.call("PATCH", f"/v1/operations/{job['id']}", {"bytes_per_second": 9_000_000})
    cluster.steer(job, "resume")
    cluster.steer(job, "cutover")
    cluster.finish(job)
    cluster.cancel(begin_move(cluster, "early:1", cutover="scheduled",
                              cutover_at=cluster.timestamp(days=1)))
    cluster.operate("/v1/rebalances", {"threshold_percent": 0})


def open_slot(cluster, key):
    """Moves the key as redis-cli does, and returns the two primaries."""
    source, target = other_primary(cluster, key)
    target.ask("CLUSTER SETSLOT", slot_of(key), "IMPORTING", source.id)
    source.ask("CLUSTER SETSLOT", slot_of(key), "MIGRATING", target.id)
    source.ask("MIGRATE", *target.endpoint, key, 0, 10_000, "AUTH2", *target.login.values())
    return source, target


def move_key_by_key(cluster):
    source, target = open_slot(cluster, "early:2")
    for node in (target, source):
        node.ask("CLUSTER SETSLOT", slot_of("early:2"), "NODE", target.id)


def run_key_operations(cluster):
    cluster.write("doomed")
    cluster.operate("/v1/key_operations", {"action": "count", "pattern": "early:*"})
    cluster.operate("/v1/key_operations", {"action": "analyze", "type": "hash"})
    cluster.operate("/v1/key_operations",
                    {"action": "expire", "pattern": "doomed:*", "ttl_ms": 3_600_000})
    job = cluster.post("/v1/key_operations",
                       {"action": "delete", "pattern": "doomed:*", "keys_per_second": 1})
    cluster.steer(job, "pause")
    cluster.call("PATCH", f"/v1/operations/{job['id']}", {"keys_per_second": 100_000})
    cluster.steer(job, "resume")
    cluster.finish(job)


def open_window(cluster, **request):
    window = cluster.post("/v1/maintenance_windows", {"ttl_ms": 86_400_000} | request)
    path = f"/v1/maintenance_windows/{window['id']}"
    wait_until(lambda: cluster.get(path).get("granted_at"), f"the grant of {window}", 60)
    return path


def hold_windows(cluster):
    replica = next(node for node in cluster.replicas().values() if node.number != 1)
    nodes = {cluster.field("node_ids"): [replica.id]}
    path = open_window(cluster, owner="by node", **nodes)
    cluster.post(f"{path}/renew")
    cluster.call("DELETE", path)
    cluster.call("DELETE", open_window(cluster, host=replica.endpoint[0], end_on_restart=False))
    cluster.call("DELETE", open_window(cluster, zone="north", owner="by zone"))
    path = open_window(cluster, owner="a restart", **nodes)
    replica.stop()
    replica.start()
    wait_until(lambda: cluster.get(path).get("ended_at"), "the end of the window", 120)


def fail_over(cluster):
    shard = next(node.shard_id for node in cluster.serving()
                 if node.shard_id != cluster.nodes[0].shard_id)
    cluster.operate("/v1/failovers", {"shard_id": shard})
    cluster.await_health()
    cluster.operate(f"/v1/failovers?{ALL_RISKS}", {
        "shard_id": shard, "mode": "forced", "expected_primary_id": cluster.member(shard).id})
    cluster.await_health()
    primary, replica = cluster.member(shard), cluster.member(shard, "replica")
    with primary.killed():
        wait_until(lambda: cluster.member(shard) is replica, "an automatic failover", 60)
    primary.await_start()
    cluster.acknowledge_failovers()


def grow_and_shrink(cluster):
    (node,) = cluster.add(5)
    cluster.join(node)
    cluster.wait()
    cluster.finish(cluster.begin_migration([slot_of("early:3")], node.shard_id))
    cluster.operate("/v1/drains", {"node_id": node.id})
    cluster.call("DELETE", f"/v1/nodes/{node.id}")
    cluster.discard(node)
    (node,) = cluster.add(6)
    cluster.operate("/v1/nodes", {"address": node.address, "replica_of": cluster.serving()[0].id})
    for role in ({}, {"replica_of": cluster.serving()[0].id}):
        former = node.id
        cluster.discard(node)
        (node,) = cluster.add(6)
        cluster.operate("/v1/nodes", {"address": node.address, "take_over_address": True} | role)
        cluster.call("DELETE", f"/v1/nodes/{former}?{ALL_RISKS}")
    cluster.call("DELETE", f"/v1/nodes/{node.id}?{ALL_RISKS}")
    cluster.discard(node)
