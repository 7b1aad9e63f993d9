"""Records the files that fixtures.py describes. The script `record` runs it.

When a release stores something new, such as a data type, write and read it here.
"""

import json
import pathlib
import re
import secrets
import shutil
import signal
import sys
import tarfile
import tempfile

from Tests.System.Compatibility.fixtures import (
    HERE, KEYSPACES, node_settings, stable_names, replies)
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import REPOSITORY, on_termination, product, run

# The year 2200 in Unix milliseconds, so that nothing expires while the fixtures are in use.
FAR_FUTURE = 7_258_118_400_000
# Large collections have other encodings than small ones.
MANY = " ".join(str(number) for number in range(1_200))
# For each key, the commands that write it and those that read it. `@` stands for the key.
KEYS = {
    "string": (["SET @ héllo", "APPEND @ !", "SETRANGE @ 0 H"], ["GET @"]),
    "large-string": (["SETRANGE @ 100000 end"], ["STRLEN @", "GETRANGE @ -5 -1"]),
    "counter": (["INCRBY @ 41", "INCRBYFLOAT @ 1.5"], ["GET @"]),
    "expiring": ([f"SET @ value PXAT {FAR_FUTURE}"], ["GET @"]),
    "persisted": ([f"SET @ value PXAT {FAR_FUTURE}", "PERSIST @"], ["GET @"]),
    "deleted": (["SET @ value", "DEL @"], ["EXISTS @"]),
    "renamed": (["SET {@}old value", "RENAME {@}old @"], ["GET @"]),
    "bitmap": (["SETBIT @ 100 1", "BITFIELD @ SET u8 0 255"], ["GET @"]),
    "hyperloglog": (["PFADD @ a b c"], ["PFCOUNT @"]),
    "hash": (["HSET @ a 1 b 2 c 3", "HDEL @ b", f"HPEXPIREAT @ {FAR_FUTURE} FIELDS 1 c"],
             ["HMGET @ a b c", "HPEXPIRETIME @ FIELDS 2 a c"]),
    "large-hash": ([f"HSET @ {MANY}"], [f"HMGET @ {MANY}"]),
    "list": (["RPUSH @ a b c d", "LPOP @", "LSET @ 0 x", "LINSERT @ BEFORE c y", "LREM @ 1 d"],
             ["LRANGE @ 0 -1"]),
    "large-list": ([f"RPUSH @ {MANY}", "LTRIM @ 1 -2"], ["LRANGE @ 0 -1"]),
    "set": (["SADD @ a b c", "SREM @ b"], ["SORT_RO @ ALPHA"]),
    "integer-set": (["SADD @ 1 2 3"], ["SORT_RO @"]),
    "large-set": ([f"SADD @ {MANY}"], ["SORT_RO @"]),
    "sorted-set": (["ZADD @ 1.5 a 2 b inf c", "ZREM @ b"], ["ZRANGE @ 0 -1 WITHSCORES"]),
    "large-sorted-set": ([f"ZADD @ {MANY}"], ["ZRANGE @ 0 -1 WITHSCORES"]),
    "geo": (["GEOADD @ 13.4 52.5 berlin"], ["GEOHASH @ berlin"]),
    "stream": (["XADD @ 1-1 a 1", "XADD @ 2-1 b 2", "XADD @ 3-1 c 3", "XDEL @ 3-1",
                "XGROUP CREATE @ workers 0", "XREADGROUP GROUP workers one STREAMS @ >",
                "XACK @ workers 1-1"], ["XRANGE @ - +", "XPENDING @ workers"]),
}


def library(name):
    return f"#!lua name={name}\nredis.register_function('{name}', function() return '{name}' end)"


def write_keys(cluster, phase):
    """Returns the commands that read the keys back."""
    commands = []
    with cluster.nodes[0].connect() as client:
        for database in (0, 3) if cluster.keyspace == "databases" else (0,):
            client("SELECT", database)
            commands += [f"SELECT {database}", "DBSIZE"]
            for name, (writes, reads) in KEYS.items():
                key = f"{phase}:{database}:{name}"
                for write in writes:
                    client(write.replace("@", key))
                commands += [read.replace("@", key) for read in (*reads, "PEXPIRETIME @")]
    return commands


def write_cluster_state(cluster, phase):
    """Adds a function, and a user whose name and password are the phase. Returns its token."""
    cluster.nodes[0].ask("FUNCTION LOAD", library(phase))
    cluster.call("PUT", f"/v1/users/{phase}", {
        "role": "viewer", "passwords": [phase], "rules": [f"~{phase}:*", "+@read"]})
    return cluster.post("/v1/tokens", {"name": phase, "user": phase})["secret"]


def write_raft_snapshot(node):
    """No request asks for one, so this fills the Raft log with entries that compress well."""
    while not any(node.settings["data_dir"].glob("**/snapshot-*")):
        for letter in "ab":
            node.ask("FUNCTION LOAD REPLACE", f"{library('filler')} --{letter * 60_000}")
    node.ask("FUNCTION DELETE filler")


def write_key_snapshot(node):
    size = node.info("persistence")["aof_base_size"]
    node.ask("BGREWRITEAOF")

    def is_written():
        info = node.info("persistence")
        return info["aof_base_size"] > size and not info["aof_rewrite_in_progress"]

    wait_until(is_written, "a snapshot of the keys")


def fill(cluster, files):
    """The early phase ends up in the snapshots and in the archive's backup. The late phase is only
    in the logs after them. Returns the contents of expected.json."""
    node = cluster.nodes[0]
    wait_until(lambda: node.get("/v1/archive")["windows"], "the archive's first backup")
    cluster.configure(max_lag_ms=12_345)
    tokens = {"early": write_cluster_state(cluster, "early")}
    reads = [*write_keys(cluster, "early"), "FCALL early 0"]
    write_raft_snapshot(node)
    write_key_snapshot(node)
    backup = cluster.operate("/v1/backups", {})
    early = {"replies": replies(node, reads), "tokens": dict(tokens),
             "settings": {"max_lag_ms": 12_345}}

    cluster.configure(max_lag_ms=23_456)
    tokens["late"] = write_cluster_state(cluster, "late")
    reads += [*write_keys(cluster, "late"), "FCALL late 0"]
    node.ask("DEL early:0:persisted")
    node.emberctl("backup", "create", files / "backup")
    node.emberctl("restore-point", "create", "late", "--yes")
    late = {"replies": replies(node, reads), "tokens": tokens, "settings": {"max_lag_ms": 23_456}}

    summary = node.get("/v1/cluster")
    return {"cluster_id": summary["id"], "feature_level": summary["feature_level"],
            "node_id": node.get("/v1/nodes/self")["id"], "backup_id": backup["id"],
            "spec": node.get("/v1/cluster/spec"), "early": early, "late": late}


def without_owner(entry):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = "root"
    return entry


def record_cluster(keyspace, files, tarball):
    for name in ("archive", "secrets"):
        (files / name).mkdir(parents=True)
    for path in node_settings(files).values():
        if not path.exists():
            path.touch(0o600)
            path.write_text(secrets.token_hex(32))
    with Cluster(1, keyspace=keyspace, has_spec=True, data_dir=files / "data",
                 persistence="always", **node_settings(files)) as cluster:
        (files / "expected.json").write_text(json.dumps(fill(cluster, files)))
        cluster.nodes[0].kill()
    with tarfile.open(tarball, "w:xz") as packed:
        packed.add(files, ".", filter=without_owner)


def record_interfaces(result):
    names = stable_names()
    with Node() as node:
        (result / "openapi.json").write_bytes(node.read("/openapi.json"))
        scrape = node.read("/metrics").decode()
        for metric in re.findall(r"^# HELP \w+ (?!\(beta\)).*\n# TYPE (.*)", scrape, re.M):
            if f"metric {metric}" not in names:
                sys.exit(f"deploy/docs/reference/metrics.md lacks '{metric}'. Regenerate it first.")
    (result / "names.txt").write_text("\n".join(sorted(names)) + "\n")


def record(target):
    if target.exists():
        sys.exit(f"{target} exists. Remove it first, but only if that version is not released.")
    with tempfile.TemporaryDirectory() as name:
        scratch = pathlib.Path(name)
        (result := scratch / "result").mkdir()
        record_interfaces(result)
        for keyspace in KEYSPACES:
            record_cluster(keyspace, scratch / keyspace, result / f"{keyspace}.tar.xz")
        shutil.copy(REPOSITORY / "deploy/helm/ember-cluster/values.yaml", result)
        shutil.move(result, target)
    print(target)


if __name__ == "__main__":
    on_termination(signal.default_int_handler)
    version = run(product("ember-node"), "--version").split()[1]
    record(pathlib.Path(sys.argv[1]) if sys.argv[1:] else HERE / version)
