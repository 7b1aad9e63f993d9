"""Holds 1,000 hostile connections without a login, and prints the node's growth in MB.

usage: resp_strangers.py PORT USER PASSWORD
"""
import resource
import socket
import sys

import redis

port, user, password = int(sys.argv[1]), sys.argv[2], sys.argv[3]
_, most = resource.getrlimit(resource.RLIMIT_NOFILE)
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
client = redis.Redis(port=port, username=user, password=password, socket_timeout=60)


def resident():
    return client.info("memory")["used_memory_rss"]


ATTACKS = [
    b"*1000000\r\n" + b"$1\r\nx\r\n" * 20_000,
    b"*2\r\n$3\r\nSET\r\n$500000000\r\n" + b"x" * 200_000,
    b"PING\r\n" * 40_000,
    b"*10002\r\n$5\r\nHELLO\r\n$1\r\n3\r\n" + b"$7\r\nSETNAME\r\n" * 10_000,
    # The largest request that is kept, without its end.
    b"*3\r\n$16384\r\n" + b"x" * 16_384 + b"\r\n$4000\r\n" + b"x" * 3_999,
    b"AUTH stranger wrong\r\n" * 10_000,
    b"\r\n" * 20_000,
    b"",
]

# A young node also gives memory back, so growth counts from the lowest sample.
lowest, growth = resident(), 0
connections = []
for number in range(1_000):
    connection = socket.create_connection(("127.0.0.1", port))
    connection.setblocking(False)
    try:
        connection.send(ATTACKS[number % len(ATTACKS)])
    except OSError:
        pass
    connections.append(connection)
    if number % 50 == 49:
        now = resident()
        lowest, growth = min(lowest, now), max(growth, now - lowest)
assert redis.Redis(port=port, username=user, password=password, socket_timeout=60).ping()
print(max(growth, resident() - lowest) // 1_000_000)
