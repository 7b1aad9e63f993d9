"""The measurement of Tests/Benchmarks/imports, which checks that everything needed is installed."""

import binascii
import json
import random
import socket
import threading
import time

from bench import Cluster, Server, Trouble, main, report, wait_until

KEYS = 1_000_000
KEYS_PER_SECOND_MIN = 200_000
# Keys of one pipeline.
BATCH = 5_000
# A time to live is read at two moments.
TTL_TOLERANCE_MS = 10_000


class Client:
    """Sends many commands at once."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.file = self.socket.makefile("rb")

    def ask(self, commands):
        self.socket.sendall("".join(command + "\r\n" for command in commands).encode())
        return [self.reply() for _ in commands]

    def reply(self):
        line = self.file.readline()[:-2]
        if line[:1] != b"$":
            return line
        return None if line == b"$-1" else self.file.read(int(line[1:]) + 2)[:-2]


class Writer(threading.Thread):
    """Increments and replaces keys until it is stopped."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client = Client(port)
        self.is_stopping = False
        self.count = 0

    def run(self):
        while not self.is_stopping:
            keys = [random.randrange(KEYS * 2) for _ in range(20)]
            commands = [f"INCR key:{key}" if key % 2 else f"DEL key:{key}" for key in keys]
            try:
                self.client.ask(commands + [f"SET new:{self.count} {self.count}"])
            except OSError:
                return  # The source holds writers back after the cut-over.
            self.count += len(commands) + 1
            time.sleep(0.005)


def fill(port):
    client = Client(port)
    for start in range(0, KEYS, BATCH):
        client.ask([
            f"SET key:{key} {key}" + (f" PXAT {4_000_000_000_000 + key}" if key % 4 < 2 else "")
            for key in range(start, start + BATCH)])


def take_over(cluster, source):
    """Keys per second."""
    job = cluster.post("/v1/imports", json.dumps({"source": f"127.0.0.1:{source}"}))
    path = f"/v1/operations/{job['id']}"

    def follows():
        progress = cluster.get(path)
        if progress["state"] != "running":
            raise Trouble(f"the import ended: {progress}")
        return progress["phase"] == "following" and progress["import"]["keys_behind"] < 1_000

    wait_until(follows, "the import follows the source", seconds=120)
    speed = cluster.get(path)["import"]["keys_per_second"]
    ended = cluster.post(path + "/cutover?wait=60s")
    if ended["state"] != "succeeded":
        raise Trouble(f"no cut-over: {ended}")
    return speed


def ports_by_slot(cluster):
    """The port of the owner of each slot."""
    ports = {node["id"]: node["resp_port"] for node in cluster.get("/v1/nodes")["nodes"]}
    slots = []
    for owner in cluster.list("/v1/slots", "ranges"):
        slots += [ports[owner["primary_id"]]] * (owner["end"] - owner["start"] + 1)
    return slots


def slot_of(key):
    """Of a key without a hash tag."""
    return binascii.crc_hqx(key.encode(), 0) % 16_384


def compare(cluster, source):
    """The number of keys that are not the same."""
    slots = ports_by_slot(cluster)
    clients = {port: Client(port) for port in set(slots)}
    old = Client(source)
    wrong = 0
    for start in range(0, KEYS * 2, BATCH):
        keys = [f"key:{key}" for key in range(start, start + BATCH)]
        by_port = {port: [] for port in clients}
        for key in keys:
            by_port[slots[slot_of(key)]].append(key)
        for port, part in by_port.items():
            commands = [f"{word} {key}" for key in part for word in ("GET", "PTTL")]
            before, after = old.ask(commands), clients[port].ask(commands)
            wrong += sum(not is_same(*pair) for pair in zip(before, after))
    sizes = [int(client.ask(["DBSIZE"])[0][1:]) for client in (old, *clients.values())]
    return wrong + abs(sizes[0] - sum(sizes[1:]))


def is_same(old, new):
    if old == new or not old or not new or old[:1] != b":" or new[:1] != b":":
        return old == new
    return int(old[1:]) > 0 and abs(int(old[1:]) - int(new[1:])) < TTL_TOLERANCE_MS


def measure(arguments, table, directory):
    speeds, wrong = [], []
    for turn in range(arguments.rounds):
        report(f"import {turn + 1} of {arguments.rounds}")
        cluster = Cluster(arguments.program, directory)
        port = cluster.ports[-1] + 1
        words = ["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                 "--repl-diskless-sync-delay", "0"]
        with Server("redis-server", words, directory), cluster:
            wait_until(lambda: Client(port), "redis-server listens")
            fill(port)
            writer = Writer(port)
            writer.start()
            speeds.append(take_over(cluster, port))
            writer.is_stopping = True
            report(f"  {speeds[-1]:,} keys/s beside {writer.count:,} writes")
            wrong.append(compare(cluster, port))
            report(f"  {wrong[-1]} keys are wrong")
    table.least("import of 1,000,000 keys", speeds, " keys/s", KEYS_PER_SECOND_MIN)
    table.limit("keys that are wrong after it", wrong, "", 0)


if __name__ == "__main__":
    main("imports", measure, rounds=3)
