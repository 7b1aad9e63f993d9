"""Clusters whose machines or whose archive have failed."""

import time

from Tests.System.Compatibility.driver import ALL_RISKS
from Tests.System.Compatibility.recording import await_entry, scenario
from Tests.System.Compatibility.stage import PORT, SENTINEL_PORT, TLS_PORT
from Tests.System.Support.processes import HTTP_OFFSET, paused_together, wait_until
from Tests.System.Support.servers import with_tls

# Longer than half of the lease, and shorter than the whole.
STALL_SECONDS = 5
REVISE_ARCHIVE = "82.8"


def await_finding(cluster, code):
    def findings():
        found = cluster.get("/v1/cluster/findings")["findings"]
        return [finding for finding in found if finding["code"] == code]

    return wait_until(findings, f"the finding {code}", 120, interval=0.5)[0]


@scenario()
def outage(cluster):
    """A shard is down because failovers are paused, a clock is wrong, and a spare is lost."""
    cluster.add(1, 2, 3, 4)
    cluster.form(replicas=1, write_spec=True)
    cluster.call("PATCH", "/v1/cluster/spec", {"modes": {"shape": "advise"}})
    cluster.write("early")
    for step in (fail_archive, flush_by_mistake, impair_replica, stall_all):
        step(cluster)
        cluster.await_health(120)
    cluster.add_user("late")
    cluster.mark_point("late")
    cluster.mark_keys()
    lose_spare(cluster)
    primary = next(node for node in cluster.serving() if node.number != 1)
    replica = cluster.member(primary.shard_id, "replica")
    cluster.call("PUT", "/v1/cluster/pauses/failover",
                 {"reason": "a new switch", "expires_at": cluster.timestamp(days=1)})
    with replica.faults.clock_ahead(cluster.clock_offset + 5):
        await_finding(cluster, "clock_skew")
        primary.kill()
        wait_until(lambda: any(job["state"] != "succeeded"
                               for job in cluster.list("/v1/failovers", "operations")),
                   "a skipped failover", 120)
        yield


def fail_archive(cluster):
    """Not even root can create an object below a file."""
    former, _ = (cluster.operate("/v1/backups", {}) for _ in range(2))
    archive = cluster.files / "archive"
    away = archive.rename(cluster.files / "away")
    archive.touch()
    wait_until(lambda: cluster.get("/v1/archive")["state"] == "unavailable",
               "an unavailable archive", 120)
    cluster.call("DELETE", f"/v1/backups/{former['id']}?{ALL_RISKS}")
    await_entry(cluster.nodes[0], REVISE_ARCHIVE)
    archive.unlink()
    away.rename(archive)
    cluster.await_window()
    cluster.post(f"/v1/archive/reset?{ALL_RISKS}")
    cluster.await_window()


def flush_by_mistake(cluster):
    cluster.flush()
    cluster.call("DELETE", f"/v1/cluster/findings/{await_finding(cluster, 'keys_flushed')['id']}")
    cluster.write("early")
    cluster.await_window()
    cluster.flush()
    cluster.write("early")


def impair_replica(cluster):
    replica = next(node for node in cluster.replicas().values()
                   if node is not cluster.leader() and node.number != 1)
    with replica.faults.hanging_fsync():
        cluster.write("impaired")
        await_finding(cluster, "node_impaired")


def stall_all(cluster):
    """Later builds raise the lease when all machines stall again and again."""
    def is_raised():
        with paused_together(cluster.nodes):
            time.sleep(STALL_SECONDS)
        time.sleep(1)
        return cluster.effective_lease_ms() > lease_ms

    if cluster.offers("max_lease_ms"):
        lease_ms = cluster.effective_lease_ms()
        cluster.configure(max_lease_ms=lease_ms + 500)
        wait_until(is_raised, "a raised lease", 120)


def lose_spare(cluster):
    """Its certificate would expire, so only the cluster's record of its ports is kept."""
    settings = with_tls() | {
        "tls_port": TLS_PORT, "sentinel_port": SENTINEL_PORT,
        "http_port": PORT + HTTP_OFFSET, "http_tls_port": TLS_PORT + HTTP_OFFSET}
    if cluster.offers("client_address_shared"):
        settings |= {"announce_client_host": "spare.example", "announce_client_port": 7000}
    (node,) = cluster.add(5, **settings)
    cluster.join(node)
    cluster.call("PUT", f"/v1/nodes/{node.id}/voting", {"voting": "never"})
    wait_until(lambda: cluster.get(f"/v1/nodes/{node.id}").get("resp_tls_port"), "TLS ports", 60)
    cluster.discard(node)


@scenario(needs="/v1/shard_recoveries")
def recoveries(cluster):
    """The quorum and two shards are recovered, and the recovery of a third waits for an upload."""
    cluster.add(1, 2, 3, 4)
    cluster.form()
    cluster.configure(voters="3")
    cluster.write("early", 16)
    cluster.create_point("early")
    lost = cluster.nodes[1:]
    node_ids, shards = [node.id for node in lost], [node.shard_id for node in lost]
    cluster.discard(*lost)
    cluster.finish(insist(cluster, "/v1/quorum_recoveries", {"lost_node_ids": node_ids}), 120)
    for shard, source in zip(shards, ("archive", "empty")):
        cluster.finish(recover_shard(cluster, shard, source), 120)
    cluster.mark_keys()
    job = recover_shard(cluster, shards[2], "upload")
    cluster.await_phase(job, "awaiting_upload")
    cluster.leave_unfinished(job)
    yield


def insist(cluster, path, request):
    """The cluster refuses the request until it has noticed the loss."""
    return wait_until(lambda: cluster.nodes[0].call("POST", path, request), path, 120, interval=1)


def recover_shard(cluster, shard, source):
    return insist(cluster, f"/v1/shard_recoveries?{ALL_RISKS}",
                  {"shard_ids": [shard], "source": source})
