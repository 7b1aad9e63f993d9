"""What the recorder stores in its clusters: keys of each type, functions, users and snapshots.

When a release stores something new, such as a data type, write and read it here.
"""

from Tests.System.Support.processes import wait_until
from Tests.System.Support.tools import Failure

# The year 2200 in Unix milliseconds, so that nothing expires while the fixtures are in use.
FAR_FUTURE = 7_258_118_400_000
# Large collections have other encodings than small ones.
MANY = " ".join(str(number) for number in range(1_200))
# A node writes a snapshot after 32 MiB of log entries. The limit allows for four times as much.
FILLER_BYTES, FILLER_LIMIT = 900_000, 75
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
    def snapshots():
        return set(node.settings["data_dir"].glob("log-*/snapshot-*[0-9a-f]"))

    before = snapshots()
    with node.connect() as client:
        for letter in "ab" * FILLER_LIMIT:
            if snapshots() - before:
                return client("FUNCTION DELETE filler")
            client("FUNCTION LOAD REPLACE", f"{library('filler')} --{letter * FILLER_BYTES}")
    raise Failure(f"{node.address} has not written a snapshot of its Raft log")


def write_key_snapshot(node):
    """The node deletes its former files when the snapshot is complete."""
    def is_written():
        is_running = node.info("persistence")["aof_rewrite_in_progress"]
        return not is_running and not any(path.exists() for path in former)

    former = list(node.settings["data_dir"].glob("keys/keys-*"))
    node.ask("BGREWRITEAOF")
    wait_until(is_written, "a snapshot of the keys")
