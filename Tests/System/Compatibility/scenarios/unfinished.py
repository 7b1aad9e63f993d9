"""Clusters that crash while operations are running."""

from Tests.System.Compatibility.recording import await_entry, scenario
from Tests.System.Compatibility.scenarios.history import begin_move, open_slot, open_window
from Tests.System.Compatibility.scenarios.transfers import fill, follow

DAY_MS = 86_400_000
REPORT_OUTAGES, BEGIN_WRITING, SLOTS_WRITTEN = "40.4", "72.2", "72.3"


@scenario()
def busy(cluster):
    """A window is open and another waits. A migration waits for its cutover, a slot is open, and a
    deletion is paused."""
    cluster.add(1, 2, 3, 4)
    cluster.form(replicas=1)
    cluster.add_user("early")
    cluster.write("early")
    cluster.mark_point("early")
    cluster.mark_keys()
    begin_move(cluster, "early:0", cutover="manual")
    deletion = cluster.post("/v1/key_operations",
                            {"action": "delete", "pattern": "none:*", "keys_per_second": 1})
    cluster.steer(deletion, "pause")
    open_slot(cluster, "early:2")
    primary, replica = next(iter(cluster.replicas().items()))
    open_window(cluster, owner="granted", end_on_restart=False,
                **{cluster.field("node_ids"): [replica.id]})
    cluster.post("/v1/maintenance_windows", {
        "owner": "waiting", "end_on_restart": False, "ttl_ms": DAY_MS,
        cluster.field("node_ids"): [primary.id]})
    for job in cluster.list("/v1/operations", "operations"):
        if not cluster.has_ended(job):
            cluster.leave_unfinished(job)
    yield


@scenario()
def importing(cluster):
    """An import follows its source."""
    cluster.add(1)
    cluster.form()
    with cluster.peer() as source:
        fill(source, "server")
        cluster.leave_unfinished(follow(cluster, {"source": source.address}))
        yield


@scenario(keyspace="databases")
def cutover(cluster):
    """An import is in the middle of its cutover, because its source has stalled."""
    cluster.add(1)
    cluster.form()
    with cluster.peer() as source:
        fill(source, "server")
        job = follow(cluster, {"source": source.address})
        cluster.mark_keys()
        with source.suspended():
            cluster.steer(job, "cutover")
            cluster.await_phase(job, "cutting_over")
            cluster.leave_unfinished(job)
            yield


@scenario(needs="/v1/exports")
def exporting(cluster):
    """An export follows the cluster."""
    cluster.add(1)
    cluster.form()
    cluster.write("early")
    with cluster.peer() as target:
        job = follow(cluster, {"target": target.address}, "/v1/exports")
        cluster.leave_unfinished(job)
        yield


@scenario()
def restoring(cluster):
    """A restore has written some shards, and waits for one whose disk has stalled."""
    cluster.add(1, 2, 3)
    cluster.form()
    cluster.write("early")
    cluster.mark_point("early")
    cluster.mark_keys()
    cluster.flush()
    request = {"point": "early", "on_conflict": "replace"}
    if cluster.offers("close_slots"):
        request["close_slots"] = True
    faults = cluster.node(3).faults
    # The slow disk leaves time to stall it between the verification and the writes.
    with faults.slow_disk(500):
        cluster.leave_unfinished(cluster.post("/v1/restores", request))
        await_entry(cluster.nodes[0], BEGIN_WRITING)
        with faults.hanging_fsync():
            for kind in (SLOTS_WRITTEN, REPORT_OUTAGES):
                await_entry(cluster.nodes[0], kind)
            yield
