"""Clusters whose keys have come and gone by imports, exports and restores, which have all ended."""

import shutil

from Tests.System.Compatibility.driver import ALL_RISKS
from Tests.System.Compatibility.recording import scenario
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import PeerSentinel


@scenario()
def imports(cluster):
    cluster.add(1, 2, 3)
    cluster.form()
    with cluster.peer() as source:
        import_from_server(cluster, source)
    with cluster.peer() as source:
        fail_import(cluster, source)
    with cluster.peer() as source:
        import_from_file(cluster, source)
    with cluster.peer() as source:
        import_through_sentinel(cluster, source)
    upload(cluster)
    if cluster.offers("/v1/exports"):
        with cluster.peer() as target:
            export(cluster, target)
    cluster.add_user("late")
    cluster.mark_point("late")
    yield


def fill(server, prefix):
    for number in range(8):
        server.ask("SET", f"{prefix}:{number}", f"{prefix} {number}")
    server.ask("HSET", f"{prefix}:hash", "field", prefix)


def follow(cluster, request, path="/v1/imports"):
    job = cluster.post(path, request)
    cluster.await_following(job, keys_behind=1)
    return job


def cut_over(cluster, job):
    cluster.steer(job, "cutover", {"verify": True} if cluster.offers("writers_stopped") else None)
    cluster.finish(job, 120)


def import_from_server(cluster, source):
    fill(source, "server")
    cluster.cancel(follow(cluster, {"source": source.address}))
    cluster.reopen_slots()
    cluster.flush()
    job = follow(cluster, {"source": source.address})
    if not cluster.offers("/v1/exports"):
        # In 5dd1be41, another process takes the import over.
        cluster.nodes[0].kill()
        cluster.nodes[0].start()
        cluster.nodes[0].await_start()
        wait_until(lambda: source.info("stats")["sync_full"] > 2, "a new copy", 60)
        cluster.await_following(job, keys_behind=1)
    source.ask("SET", "server:later", "while it follows")
    cut_over(cluster, job)


def fail_import(cluster, source):
    """An import that merges does not outlive the node that runs it."""
    fill(source, "failed")
    runner = cluster.node(3)
    job = runner.call("POST", "/v1/imports", {"source": source.address, "merge": True})
    cluster.await_following(job, keys_behind=1)
    runner.kill()
    runner.start()
    cluster.await_state(job, "failed")
    cluster.await_health()


def import_from_file(cluster, source):
    fill(source, "file")
    source.ask("SAVE")
    shutil.copy(source.directory / "dump.rdb", cluster.nodes[0].data)
    cluster.operate("/v1/imports", {"file": "dump.rdb", "merge": True, "partial": True})


def import_through_sentinel(cluster, source):
    fill(source, "sentinel")
    with PeerSentinel(source) as sentinel:
        request = {"name": "mymaster", "addresses": [sentinel.address]}
        cut_over(cluster, follow(cluster, {"sentinel": request, "merge": True}))


def upload(cluster):
    """emberctl restores a backup directory as an import whose bytes it uploads."""
    cluster.mark_directory()
    cluster.client()("DEL", "file:0")
    cluster.emberctl("restore", cluster.files / "backup", "--on-conflict", "keep", "--yes")


def export(cluster, target):
    cluster.cancel(follow(cluster, {"target": target.address}, "/v1/exports"))
    cut_over(cluster, follow(cluster, {"target": target.address}, f"/v1/exports?{ALL_RISKS}"))
    cluster.reopen_slots()


@scenario()
def restores(cluster):
    former = form_former_cluster(cluster)
    cluster.add(1, 2)
    cluster.form(write_spec=True)
    request = {"cluster_id": former, "point": "former"}
    if cluster.offers("recover_cluster"):
        request = {"cluster_id": former, "recover_cluster": True}
    cluster.operate("/v1/restores", request)
    cluster.write("early")
    backup = cluster.mark_backup("backup")
    merge_segments(cluster)
    cluster.mark_point("early")
    restore_in_each_way(cluster, backup)
    verify(cluster, backup, former)
    manage_catalog(cluster)
    cluster.add_user("late")
    cluster.mark_point("late")
    yield


def form_former_cluster(cluster):
    """Leaves the archive of another cluster in the location, and returns that cluster's ID."""
    (node,) = cluster.add(9)
    cluster.form()
    cluster.add_user("former")
    cluster.write("former")
    cluster.configure(max_lag_ms=12_345)
    cluster.create_point("former")
    identity = cluster.get("/v1/cluster")["id"]
    cluster.discard(node)
    return identity


def merge_segments(cluster):
    """The archive merges each 32 segments of a shard into one object."""
    def is_merged():
        client("INCR", "counter")
        return any(cluster.files.glob("archive/*/segments/*/*/*/*-*-*"))

    client = cluster.client()
    cluster.configure(archive_interval_ms=50)
    wait_until(is_merged, "a merged segment", 120)
    cluster.configure(archive_interval_ms=1_000)


def restore_in_each_way(cluster, backup):
    moment = cluster.timestamp()
    cluster.await_window()
    cluster.client()("SET", "early:0", "changed")
    cluster.client()("DEL", "early:1")
    requests = [
        {"backup_id": backup, "on_conflict": "keep"},
        {"point": "early", "on_conflict": "replace", "pattern": "early:*"},
        {"at": moment, "on_conflict": "keep", "slots": ["0-9000"]},
        {"at": "latest", "on_conflict": "keep", "with": ["users"]},
        {"at": "latest-per-shard", "on_conflict": "keep", "with": ["functions", "settings"]},
    ]
    if cluster.offers("close_slots"):
        requests.append({"backup_id": backup, "on_conflict": "keep", "close_slots": True})
    for request in requests:
        cluster.operate(f"/v1/restores?{ALL_RISKS}", request)
    with cluster.node(2).suspended():
        job = cluster.post("/v1/restores", {"point": "early", "on_conflict": "keep"})
        cluster.steer(job, f"cancel?{ALL_RISKS}")
    cluster.await_state(job, "cancelled")
    # A restore of the cluster's own keys, with the default policy, needs an empty cluster.
    cluster.flush()
    cluster.operate("/v1/restores", {"point": "early", "allow_eviction": True})


def verify(cluster, backup, former):
    cluster.operate(f"/v1/backups/{backup}/verify")
    cluster.operate("/v1/archive/verify", {"point": "early"})
    cluster.operate("/v1/archive/verify", {"point": "former", "cluster_id": former})


def manage_catalog(cluster):
    def is_scheduled():
        return any(backup["origin"] == "schedule" and backup.get("ended_at")
                   for backup in cluster.list("/v1/backups", "backups"))

    for name, cron in (("rare", "0 3 29 2 *"), ("former", "* * * * *")):
        cluster.call("PUT", f"/v1/backup_schedules/{name}", {"cron": cron, "keep_count": 2})
    wait_until(is_scheduled, "a scheduled backup", 120, interval=0.5)
    cluster.call("DELETE", f"/v1/backup_schedules/former?{ALL_RISKS}")
    cluster.post("/v1/restore_points", {"name": "deleted"})
    cluster.call("DELETE", f"/v1/restore_points/deleted?{ALL_RISKS}")
    backup = cluster.operate("/v1/backups", {"allow_unassigned": True})
    cluster.operate("/v1/backups", {})
    cluster.call("DELETE", f"/v1/backups/{backup['id']}?{ALL_RISKS}")
