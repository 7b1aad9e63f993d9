"""Clients on redis-py's connection. Unlike its own clients, they hide no error and no failover."""

import functools
import itertools
import socket
import time

import redis
import redis.crc
from redis._parsers import _RESP2Parser
from redis.backoff import NoBackoff
from redis.retry import Retry

from Tests.System.Support.processes import HOST
from Tests.System.Support.tools import Failure, run

SLOTS = redis.crc.REDIS_CLUSTER_HASH_SLOTS


def slot_of(key):
    return redis.crc.key_slot(key if isinstance(key, bytes) else key.encode())


@functools.cache
def tags(count):
    """A hash tag, with its braces, for each of the first slots."""
    found, numbers = {}, itertools.count()
    while len(found) < count:
        tag = f"{{{next(numbers)}}}"
        if (slot := slot_of(tag)) < count:
            found.setdefault(slot, tag)
    return [found[slot] for slot in range(count)]


class Refusal(redis.ResponseError):
    """An error reply, with its whole text."""

    @property
    def code(self):
        return str(self).partition(" ")[0]


class Unreachable(redis.ConnectionError):
    """No connection was made, so nobody has got the request."""


class _Parser(_RESP2Parser):
    parse_error = Refusal


class Connection(redis.Connection):
    """Speaks RESP2, and sends nothing of its own but a login. It connects again after a failure."""

    def __init__(self, port, host=HOST, timeout=60, **options):
        super().__init__(host=host, port=port, socket_timeout=timeout, protocol=2, driver_info=None,
                         socket_connect_timeout=timeout, parser_class=_Parser, **options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.disconnect()

    def __call__(self, *words):
        """The reply. Raises a `Refusal`."""
        self.send_command(*words)
        return self.read_response()

    def attempt(self, *words):
        """The reply, which may be a `Refusal`."""
        try:
            return self(*words)
        except Refusal as refusal:
            return refusal

    def pipeline(self, commands):
        self.send_packed_command(self.pack_commands(commands))
        return [self.read_response() for _ in commands]

    def info(self, *sections, command="INFO"):
        """The fields by their names. Whole numbers are converted."""
        lines = (line.partition(":") for line in self(command, *sections).decode().splitlines())
        return {name: int(text) if text.isdigit() else text for name, _, text in lines}


class TLSConnection(Connection, redis.SSLConnection):
    """It also takes `ssl_ca_certs`."""


class Client:
    """Follows redirections among some servers, for up to `timeout` seconds. It repeats nothing
    else: after a failure it raises, and the next command goes to the next server."""

    def __init__(self, servers, timeout=30, follows=("MOVED", "ASK", "TRYAGAIN")):
        self.servers = {server.address: server for server in servers}
        self.timeout = timeout
        self.follows = follows
        self.server = servers[0]
        self.connection = None

    def __call__(self, *words):
        try:
            return self.follow(words)
        except redis.RedisError:
            servers = list(self.servers.values())
            self.turn_to(servers[(servers.index(self.server) + 1) % len(servers)])
            raise

    def follow(self, words):
        deadline = time.monotonic() + self.timeout
        for hop in itertools.count():
            reply = self.connected().attempt(*words)
            if self.is_redirection(reply) and reply.code == "ASK":
                with self.target(reply).connect(self.timeout) as connection:
                    connection("ASKING")
                    reply = connection.attempt(*words)
            elif self.is_redirection(reply) and reply.code == "MOVED":
                self.turn_to(self.target(reply))
            if not isinstance(reply, Refusal):
                return reply
            if not self.is_redirection(reply) or time.monotonic() > deadline:
                raise reply
            if hop > 0:  # Two nodes disagree for a moment.
                time.sleep(0.001)

    def is_redirection(self, reply):
        return isinstance(reply, Refusal) and reply.code in self.follows

    def target(self, redirection):
        if server := self.servers.get(str(redirection).split()[2]):
            return server
        raise redirection

    def connected(self):
        self.connection = self.connection or self.server.connect(self.timeout)
        try:
            self.connection.connect()
        except redis.RedisError as error:
            raise Unreachable(str(error)) from error
        return self.connection

    def turn_to(self, server):
        if self.connection:
            self.connection.disconnect()
        self.connection = None
        self.server = server


class SentinelClient:
    """redis-py's own client for Sentinel. It repeats no command, and is used like a `Client`."""

    def __init__(self, servers, sentinels, timeout=30, **options):
        self.servers = {server.endpoint: server for server in servers}
        self.sentinel = redis.Sentinel(sentinels, socket_timeout=timeout, **options)
        self.primary = self.sentinel.master_for("mymaster", retry=Retry(NoBackoff(), 0))

    def __call__(self, *words):
        return self.primary.execute_command(*words)

    @property
    def server(self):
        """The one that has answered the last command."""
        return self.servers[self.primary.connection_pool.master_address]


class Router:
    """Sends pipelines to those who own the slots when it is made. A command's key comes second."""

    def __init__(self, cluster):
        self.owners = cluster.owners()
        self.connections = {server: server.connect() for server in set(self.owners)}

    def __call__(self, commands):
        """The replies, in the order of the commands."""
        commands = list(commands)
        owners = [self.owners[slot_of(words[1])] for words in commands]
        for server, connection in self.connections.items():
            own = [words for words, owner in zip(commands, owners) if owner is server]
            connection.send_packed_command(connection.pack_commands(own))
        return [self.connections[owner].read_response() for owner in owners]


# --- Bulk loads. They write millions of keys, so they parse no reply. ---------------------------


def encode(words):
    """A request of words that are bytes."""
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def pipelines(requests, batch=1_000):
    """The bytes of so many requests at a time."""
    requests = iter(requests)
    while some := list(itertools.islice(requests, batch)):
        yield b"".join(map(encode, some))


def exchange(connection, pipeline):
    """The bytes of all replies to a pipeline, from a socket."""
    connection.sendall(pipeline + b"PING\r\n")
    replies = b""
    while not replies.endswith(b"+PONG\r\n"):
        if not (more := connection.recv(1 << 20)):
            raise Failure("a server has closed the connection")
        replies += more
    return replies.removesuffix(b"+PONG\r\n")


def send(server, encoded):
    """Sends one pipeline after the other. No request may be refused."""
    with socket.create_connection(server.endpoint, timeout=120) as connection:
        for pipeline in encoded:
            if error := (b"\n" + exchange(connection, pipeline)).partition(b"\n-")[2]:
                raise Failure(f"{server.name} answers {error.splitlines()[0]}")


def load(server, requests, batch=1_000):
    send(server, pipelines(requests, batch))


def request_rate(port, count, *words, clients=50, pipeline=1, program="redis-benchmark"):
    """Requests per second. `words` are options of redis-benchmark, and `-t TEST` or a command."""
    # Enough keys that no store is measured on one cache line.
    output = run(program, "-h", HOST, "-p", port, "-n", count, "-c", clients, "-P", pipeline,
                 "-r", 100_000, "--csv", *words)
    fields = output[output.rindex('\n"'):].strip().strip('"').split('","')
    if "-t" in words and not fields[0].lower().startswith(words[words.index("-t") + 1]):
        raise Failure(f"{program} says: {output.strip()[-200:]}")
    return float(fields[1])
