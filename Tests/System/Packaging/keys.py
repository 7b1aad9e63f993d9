"""Writes a fixed set of keys to a secured cluster, or checks that a cluster has exactly these.

    keys.py write|check HOST:PORT DIRECTORY

DIRECTORY has ca.crt and the bootstrap token.
"""

import pathlib
import random
import sys
import time

from redis.cluster import RedisCluster

COUNT = 20_000
YEAR_2100_MS = 4_102_444_800_000


def model():
    """Key -> (value, time of expiry in milliseconds, or -1)."""
    dice = random.Random(28)
    keys = {b"": (b"empty name", -1), b"large": (dice.randbytes(3_000_000), -1)}
    while len(keys) < COUNT:
        key = dice.choice([b"user:%d", b"{tag}%d", b"\x00\xff\r\n%d"]) % len(keys)
        value = dice.choice([b"", b"%d" % dice.getrandbits(40), dice.randbytes(300)])
        keys[key] = (value, dice.choice([-1, YEAR_2100_MS + dice.getrandbits(32)]))
    return keys


def write(cluster, keys):
    pipeline = cluster.pipeline()
    for key, (value, expiry) in keys.items():
        pipeline.set(key, value, pxat=expiry if expiry > 0 else None)
    pipeline.execute()
    # Replication is asynchronous, and a primary may be killed next.
    for node in cluster.get_primaries():
        client = cluster.get_redis_connection(node)
        if client.info("replication")["connected_slaves"] and not client.wait(1, 50_000):
            sys.exit(f"the replica of {node.name} has not caught up")


def differing(cluster, batch):
    """Nodes give the time that is left, so an expiry is as exact as the batch is quick."""
    pipeline = cluster.pipeline()
    for key, _ in batch:
        pipeline.get(key)
        pipeline.pttl(key)
    start = time.time() * 1000
    replies = pipeline.execute()
    end = time.time() * 1000
    for (key, (value, expiry)), found, left in zip(batch, replies[::2], replies[1::2]):
        is_due = left == -1 if expiry == -1 else start - 1 <= expiry - left <= end + 1
        if found != value or not is_due:
            yield key


def check(cluster, keys):
    items = list(keys.items())
    batches = (items[first:first + 50] for first in range(0, len(items), 50))
    wrong = [key for batch in batches for key in differing(cluster, batch)]
    count = sum(cluster.get_redis_connection(node).dbsize() for node in cluster.get_primaries())
    if wrong or count != len(keys):
        sys.exit(f"{count} keys instead of {len(keys)}; {len(wrong)} differ: {wrong[:5]}")


def main(action, address, directory):
    host, port = address.split(":")
    directory = pathlib.Path(directory)
    cluster = RedisCluster(
        host, int(port), ssl=True, ssl_ca_certs=directory / "ca.crt", socket_timeout=60,
        username="bootstrap", password=(directory / "token").read_text().strip())
    {"write": write, "check": check}[action](cluster, model())


main(*sys.argv[1:])
