"""The memory that large values take, and their bytes while other clients change them."""

import concurrent.futures
import random
import time
import zlib

import pytest

from Tests.Benchmarks.fairness import LARGE_WRITES, peak_growths
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import with_tls

# A buffer that doubles wastes most just above a power of two. This size also starts a rewrite of
# the append-only log.
SIZE = 65 << 20
KEYS = "{k}1", "{k}2"
# Around the size from which a string is sent from its entry, and above the buffers of a socket.
STRING_SIZES = 32_700, 33_000, 200_000, 6_000_000
CHANGES_PER_KEY = 150


@pytest.mark.parametrize("command", LARGE_WRITES)
def test_a_large_value_takes_at_most_four_times_its_size(command):
    with Cluster(shards=1, replicas=1) as cluster:
        growths = peak_growths(cluster.nodes, LARGE_WRITES[command](b"v" * SIZE), SIZE)
        assert max(growths) <= 4
        assert cluster.is_equal(cluster.nodes[0].shard_id)


def changes(key, value, draw):
    """Commands that change the string, and the string after them. They have no state between."""
    size = draw.choice((len(value), draw.choice(STRING_SIZES)))
    other, patch, offset = draw.randbytes(size), draw.randbytes(8), draw.randrange(len(value) - 8)
    patched = value[:offset] + patch + value[offset + 8:]
    flipped = value[:offset] + bytes([value[offset] ^ 0x80]) + value[offset + 1:]
    return draw.choice((
        ([("SET", key, other)], other),
        ([("SET", key, other, "GET", "EX", 3_600)], other),
        ([("SET", f"{key}:new", other), ("RENAME", f"{key}:new", key)], other),
        ([("MULTI",), ("DEL", key), ("APPEND", key, other), ("EXEC",)], other),
        ([("APPEND", key, patch)], value + patch),
        ([("SETRANGE", key, offset, patch)], patched),
        ([("BITFIELD", key, "SET", "i64", offset * 8, int.from_bytes(patch, "big", signed=True))],
         patched),
        ([("SETBIT", key, offset * 8, flipped[offset] >> 7)], flipped),
        ([("EVAL", "redis.call('SETRANGE', KEYS[1], ARGV[1], ARGV[2])", 1, key, offset, patch)],
         patched),
        ([("EXPIRE", key, 3_600), ("PERSIST", key)], value)))


def write(node, key, value, checksums):
    draw = random.Random(key)
    with node.connect() as connection:
        for _ in range(CHANGES_PER_KEY):
            commands, value = changes(key, value, draw)
            checksums.add(zlib.crc32(value))
            connection.pipeline(commands)


def read_slowly(node, checksums, writers):
    """Checks that each reply is a state of a string, and leaves some replies unread."""
    with node.connect() as connection:
        while not all(writer.done() for writer in writers):
            key = random.choice(KEYS)
            connection("READONLY")
            connection.send_packed_command(connection.pack_commands(
                [("GET", key), ("MGET", *KEYS), ("GETRANGE", key, 0, -1)]))
            time.sleep(random.random() / 50)
            values = [connection.read_response()]
            if random.random() < 0.2:
                connection.disconnect()
            else:
                values += [*connection.read_response(), connection.read_response()]
            assert {zlib.crc32(value) for value in values} <= checksums


@pytest.mark.parametrize("settings", [dict, with_tls], ids=["plain", "TLS"])
def test_slow_readers_get_whole_states_of_changing_strings(settings):
    with Cluster(shards=1, replicas=1, io_threads=2, **settings()) as cluster:
        primary, first = cluster.nodes[0], bytes(max(STRING_SIZES))
        checksums = {zlib.crc32(first)}
        with primary.connect() as connection:
            connection.pipeline([*(("SET", key, first) for key in KEYS), ("WAIT", 1, 60_000)])
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            writers = [pool.submit(write, primary, key, first, checksums) for key in KEYS]
            readers = [pool.submit(read_slowly, node, checksums, writers)
                       for node in (primary, *cluster.nodes)]
            for client in writers + readers:
                client.result()
        assert cluster.is_equal(primary.shard_id)
