"""What a recorded cluster was asked before it crashed, and is asked again after it has reopened."""

import hashlib
import json

from Tests.System.Support.servers import Problem

# For each list, the field that has its items, and the field that names an item.
LISTS = {
    "/v1/operations": ("operations", "id"),
    "/v1/audit": ("records", "id"),
    "/v1/nodes": ("nodes", "id"),
    "/v1/shards": ("shards", "id"),
    "/v1/users": ("users", "name"),
    "/v1/tokens": ("tokens", "name"),
    "/v1/function_libraries": ("libraries", "name"),
    "/v1/backups": ("backups", "id"),
    "/v1/backup_schedules": ("backup_schedules", "name"),
    "/v1/restore_points": ("restore_points", "name"),
    "/v1/maintenance_windows": ("maintenance_windows", "id"),
    "/v1/cluster/pauses": ("pauses", "scope"),
}
# The commands that read a key of each type. `@` stands for the key.
READS = {
    b"string": ["GET @"],
    b"hash": ["HGETALL @"],
    b"list": ["LRANGE @ 0 -1"],
    b"set": ["SMEMBERS @"],
    b"zset": ["ZRANGE @ 0 -1 WITHSCORES"],
    b"stream": ["XRANGE @ - +", "XINFO GROUPS @"],
}
# A longer value is recorded as its digest.
VALUE_LIMIT = 200


def documents(cluster):
    """The replies of the API by their path. A list becomes a dictionary of its items."""
    found = {path: cluster.get(path) for path in ("/v1/cluster", "/v1/cluster/config")}
    for path, (field, name) in LISTS.items():
        page = cluster.get(path if path.startswith("/v1/cluster/") else f"{path}?page_size=1000")
        assert not page.get("next_page_token"), f"{path} has several pages"
        found[path] = {str(item[name]): item for item in page[field]}
    try:
        found["/v1/cluster/spec"] = cluster.get("/v1/cluster/spec")
    except Problem as problem:
        if problem.status != 404:
            raise
    return found


def value_of(client, key):
    kind = client("TYPE", key)
    value = [client(*(key if word == "@" else word for word in read.split()))
             for read in READS[kind]]
    if kind == b"set":
        value = sorted(value[0])
    if kind == b"hash":
        value = sorted(zip(value[0][::2], value[0][1::2]))
    text = json.dumps(value, default=lambda word: word.decode("latin-1"))
    if len(text) > VALUE_LIMIT:
        text = hashlib.sha256(text.encode()).hexdigest()
    return f"{kind.decode()} {client('PEXPIRETIME', key)} {text}"


def keys(primaries):
    """The type, the expiry time and the value of every key, by "DATABASE KEY"."""
    found = {}
    for primary in primaries:
        with primary.connect() as client:
            for database in (name[2:] for name in client.info("keyspace") if name[:2] == "db"):
                client("SELECT", database)
                found |= {f"{database} {key.decode()}": value_of(client, key)
                          for key in client("KEYS", "*")}
    return found
