"""Compares the API's replies in a reopened cluster with the recorded ones.

Every recorded field must have its recorded value, unless a table here says why it cannot. A later
release may add fields, and leave out those that were null.
"""

import re

# Any release may reword these.
PROSE = {"message", "detail", "title"}
# The fields that a restart of all nodes changes. It may also make a replica the primary.
VOLATILE = {
    "/v1/nodes": {"health", "is_leader", "raft_role", "boot_epoch", "revision", "impairment",
                  "role", "slot_count"},
    "/v1/shards": {"health", "revision", "in_sync_replica_ids", "primary_id", "replica_ids",
                   "epoch", "config_epoch"},
    "/v1/backups": {"age_ms"},
    "/v1/maintenance_windows": {"blockers"},
}
# Most fields of the cluster's summary describe the present.
SUMMARY = "id", "node_id", "feature_level", "keyspace", "durability", "node_count", "pauses"
# An operation that was running goes on, so only these fields stay.
REQUEST = "id", "kind", "subject", "request", "created_by", "created_at"
# The present names of fields that 5dd1be41 had.
RENAMED = {"nodes": ("addresses", "node_ids")}


def only(names, document):
    return {name: document[name] for name in names}


def lasting(documents):
    """The documents without what changes when a cluster goes on."""
    operations = {identity: only(REQUEST, job) if job["state"] == "running" else job
                  for identity, job in documents["/v1/operations"].items()}
    return documents | {"/v1/cluster": only(SUMMARY, documents["/v1/cluster"]),
                        "/v1/operations": operations}


def ignored_in(path):
    """The text of an audit record is stored, so it cannot change."""
    return set() if path == "/v1/audit" else PROSE | VOLATILE.get(path, set())


def is_same_slot_range(current, recorded):
    """5dd1be41 showed the slots of a request as texts, such as "7" or "0-9000"."""
    match = isinstance(recorded, str) and re.fullmatch(r"(\d+)(?:-(\d+))?", recorded)
    return match and current == {"start": int(match[1]), "end": int(match[2] or match[1])}


def compare(current, recorded, ignored, place):
    if isinstance(recorded, dict) and isinstance(current, dict):
        for name in sorted(recorded.keys() - ignored):
            found = [each for each in (name, *RENAMED.get(name, ())) if each in current]
            if found:
                yield from compare(current[found[0]], recorded[name], ignored, f"{place} > {name}")
            elif recorded[name] is not None:
                yield f"{place} lacks {name}: {recorded[name]!r}"
    elif isinstance(recorded, list) and isinstance(current, list) and len(recorded) == len(current):
        for index, pair in enumerate(zip(current, recorded)):
            yield from compare(*pair, ignored, f"{place} > {index}")
    elif current != recorded and not is_same_slot_range(current, recorded):
        yield f"{place} is {current!r} instead of {recorded!r}"


def differences(current, recorded):
    """One line for each recorded value that the current documents do not have."""
    return [line for path, document in lasting(recorded).items()
            for line in compare(current.get(path), document, ignored_in(path), path)]
