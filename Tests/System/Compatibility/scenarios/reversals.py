"""A sharded cluster that has formed itself, and has taken back a slot's pause and a join."""

from Tests.System.Compatibility.recording import await_entry, scenario
from Tests.System.Compatibility.scenarios.history import begin_move
from Tests.System.Compatibility.scenarios.transfers import merge_segments
from Tests.System.Compatibility.stage import PORT
from Tests.System.Support.processes import BUS_OFFSET, entered, paused_together, wait_until
from Tests.System.Support.resp import slot_of

UPDATE_NODE, SEAL, CANCEL_JOIN, PAUSE_SLOTS, RESUME_SLOTS = 2, 8, 22, 41, 43


@scenario(is_encrypted=True)
def reversals(cluster):
    cluster.add(1, 2, 3, founders=",".join(map(cluster.address, (1, 2, 3))), replicas_per_shard=0)
    cluster.await_health(120)
    cluster.call("DELETE", "/v1/cluster/spec")
    cluster.write("early", 16)
    for step in (resume_slot, change_address):
        step(cluster)
        cluster.await_health(120)
    merge_segments(cluster)
    withdraw_join(cluster)
    cluster.mark_point("late")
    yield


def resume_slot(cluster):
    """The source pauses the slot for the cutover, and then its target stalls."""
    owners = cluster.owners()
    key = next(key for key in (f"early:{number}" for number in range(16))
               if owners[slot_of(key)].number == 1)
    job = begin_move(cluster, key, cutover="manual")
    cluster.await_phase(job, "ready")
    target = cluster.member(job["request"]["migration"]["target_shard_id"])
    lead_from_first_node(cluster)
    # The slow disks delay the commit of the pause until the target has stalled.
    with entered(node.faults.slow_disk(400) for node in cluster.nodes[1:]):
        cluster.steer(job, "cutover")
        await_entry(cluster.nodes[0], PAUSE_SLOTS)
        with target.suspended():
            await_entry(cluster.nodes[0], RESUME_SLOTS)
    cluster.finish(job, 120)


def lead_from_first_node(cluster):
    cluster.post("/v1/raft/transfer_leadership", {"target_node_id": cluster.nodes[0].id})
    wait_until(lambda: cluster.leader() is cluster.nodes[0], "node 1 leads", 60)


def change_address(cluster):
    node = cluster.node(3)
    node.stop()
    change = {"bus_port": PORT + BUS_OFFSET + 1}
    node.settings |= change
    cluster.own_settings[3] |= change
    node.start()
    await_entry(cluster.nodes[0], UPDATE_NODE)


def withdraw_join(cluster):
    """The leader cannot commit the admission until the newcomer has given up. The newcomer stays
    in the recording, because only its own log has the entries `seal` and `unseal`."""
    lead_from_first_node(cluster)
    leader, *followers = cluster.nodes
    (newcomer,) = cluster.add(4)
    with newcomer.connect() as client, paused_together(followers):
        client.send_command("CLUSTER MEET", *leader.endpoint)
        await_entry(newcomer, SEAL)
        newcomer.call("DELETE", "/v1/cluster/join")
    await_entry(leader, CANCEL_JOIN)
