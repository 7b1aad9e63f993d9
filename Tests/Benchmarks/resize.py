"""A cluster that grows to twice its size and shrinks again, for Tests/Benchmarks/endurance.

All by REST, with durability `sync`, while clients write. Half of the keys expire some day.
"""

import contextlib
import json
import time
import urllib.error
import urllib.request

from bench import Cluster, Server, Trouble, free_ports, report, wait_until
from failovers import KEYS, SHARDS, await_health
from imports import BATCH, Client, is_same, ports_by_slot, slot_of

KEYS_TO_MOVE = 100_000
EXPIRY = 4_000_000_000_000
JOB_SECONDS_MAX = 300


def send(port, method, path, body=None):
    request = urllib.request.Request(f"http://127.0.0.1:{port + 1_000}{path}", method=method)
    if body is not None:
        request.data = json.dumps(body).encode()
        request.add_header("Content-Type", "application/json")
    try:
        with urllib.request.urlopen(request, timeout=90) as reply:
            return json.loads(reply.read() or "null")
    except urllib.error.HTTPError as error:
        raise Trouble(f"{method} {path}: {error.read().decode()[-500:]}") from error


def carry_out(cluster, path, body=None):
    """Begins an operation, and returns when it has succeeded."""
    job = send(cluster.base_port, "POST", path, body)

    def has_ended():
        job.update(cluster.get(f"/v1/operations/{job['id']}"))
        return job["state"] not in ("pending", "running")

    wait_until(has_ended, f"the end of {path}", JOB_SECONDS_MAX)
    if job["state"] != "succeeded":
        raise Trouble(f"{path} has not succeeded: {job}")


def identities(cluster):
    """The id of each node by its port."""
    return {node["resp_port"]: node["id"] for node in cluster.get("/v1/nodes")["nodes"]}


def grow(cluster, ports):
    """The first half of the new nodes get slots, the others become their replicas."""
    for port in ports:
        carry_out(cluster, "/v1/nodes", {"address": f"127.0.0.1:{port}"})
    ids = identities(cluster)
    for primary, replica in zip(ports[:SHARDS], ports[SHARDS:]):
        send(cluster.base_port, "PUT", f"/v1/nodes/{ids[replica]}/replication",
             {"primary_id": ids[primary]})
    carry_out(cluster, "/v1/rebalances", {})


def shrink(cluster, ports):
    ids = identities(cluster)
    leaving = {ids[port] for port in ports}
    shards = [shard["id"] for shard in cluster.get("/v1/topology")["shards"]
              if shard["primary_id"] in leaving]
    carry_out(cluster, "/v1/rebalances", {"excluded_shard_ids": shards})
    for port in reversed(ports):
        send(cluster.base_port, "DELETE", f"/v1/nodes/{ids[port]}")


def each_part(cluster):
    """The keys of each node, in batches, with a client of the node."""
    owners = ports_by_slot(cluster)
    clients = {port: Client(port) for port in set(owners)}
    for start in range(0, KEYS_TO_MOVE, BATCH):
        parts = {port: [] for port in clients}
        for key in range(start, start + BATCH):
            parts[owners[slot_of(f"key:{key}")]].append(key)
        for port, part in parts.items():
            yield clients[port], part


def fill(cluster):
    for client, part in each_part(cluster):
        client.ask([f"SET key:{key} {key}" + (f" PXAT {EXPIRY + key}" if key % 2 else "")
                    for key in part])


def wrong_keys(cluster):
    """The number of keys with another value or another time to live."""
    wrong = []
    for client, part in each_part(cluster):
        replies = client.ask([f"{word} key:{key}" for key in part for word in ("GET", "PTTL")])
        now = int(time.time() * 1_000)
        for key, value, rest in zip(part, replies[::2], replies[1::2]):
            expected = b":%d" % (EXPIRY + key - now) if key % 2 else b":-1"
            if value != str(key).encode() or not is_same(expected, rest):
                wrong.append(f"key:{key} has {value}, and {rest} ms to live")
    for each in wrong[:5]:
        report(f"  {each}")
    return len(wrong)


def different_shards(cluster):
    """The number of shards with a replica that is not like its primary."""
    ports = {node["id"]: node["resp_port"] for node in cluster.get("/v1/nodes")["nodes"]}
    shards = [shard for shard in cluster.get("/v1/topology")["shards"] if shard["slots"]]
    return sum(
        not send(ports[shard["primary_id"]], "POST", f"/v1/shards/{shard['id']}/verify")["is_equal"]
        for shard in shards)


def measure_resize(arguments, directory, table, ledger):
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster, \
            contextlib.ExitStack() as servers:
        cluster.patch("/v1/cluster/config",
                      {"durability": "sync", "sync_without_replicas": "degrade"})
        await_health(cluster)
        fill(cluster)
        ports = free_ports(2 * SHARDS)
        for port in ports:
            words = [arguments.program, "--data-dir", f"node-{port}", "--port", str(port)]
            servers.enter_context(Server(f"node-{port}", words, directory))
        ledgers = [ledger(cluster.ports + ports, key) for key in KEYS]
        for each in ledgers:
            each.start()
        wrong, different = [], []
        try:
            for step, name in ((grow, "grows"), (shrink, "shrinks")):
                report(f"resize: the cluster {name}")
                step(cluster, ports)
                await_health(cluster)
                wrong.append(wrong_keys(cluster))
                different.append(different_shards(cluster))
        finally:
            for each in ledgers:
                each.stop()
        lost = sum(len(each.check(cluster.base_port)[0]) for each in ledgers)
        kept = sum(len(each.kept) for each in ledgers)
        table.limit("3 × 2 nodes grow to 6 × 2 and shrink again: keys that are wrong", wrong, "", 0)
        table.limit("  shards whose replicas are not equal", different, "", 0)
        table.limit(f"  lost of {kept:,} writes meanwhile", [lost], "", 0)
        table.limit("  longest wait of a client", [each.longest_wait for each in ledgers], " s",
                    None)
