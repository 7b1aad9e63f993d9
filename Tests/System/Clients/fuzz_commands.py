"""Sends well-formed commands of a node's whole table, in and out of MULTI, and watches the node.

    ember-node --data-dir fuzzed --port 7010 --max-memory 16000000 &
    .build/venv/bin/python3 -m Tests.System.Clients.fuzz_commands \\
        --port 7010 --seed 5 --rounds 100000

The node must be alone, and its keys are lost. The commands, their arities and the positions of
their keys come from the node's answer to COMMAND, so a new row of the table is fuzzed from then on.

A round is one burst of commands on a new connection. It fails unless every command gets exactly one
reply (a subscriber may get more), another client is answered in time, and the node's memory stays
within a limit. Some clients close without reading; none of them may be left at the end.
"""

import argparse
import random
import re
import socket
import sys
import threading

from Tests.System.Support.processes import HOST, REFUSALS, wait_until
from Tests.System.Support.resp import Connection, encode
from Tests.System.Support.tools import Failure

# Numbers at the edges of what commands take.
NUMBERS = [-2**63, -2, -1, 0, 0, 1, 1, 2, 3, 10, 100, 3300, 16383, 16384, 2**31, 2**53, 2**63 - 1]
# Options of the commands on keys. Those of subcommands come from HELP.
OPTIONS = """NX XX GT LT GET EX PX EXAT PXAT KEEPTTL REPLACE ABSTTL IDLETIME FREQ MATCH COUNT TYPE
    ASYNC SYNC SCHEDULE COPY KEYS SETNAME string key-count all * k* [a-z]*? \\""".split()
# These may end the connection instead of an answer, or with it.
CLOSING = {b"quit", b"sync"}
LARGE = 1 << 18
MORE_REPLIES_MAX = 1_000_000


class Framing:
    """A bare socket. It only finds the ends of replies, in RESP2 and RESP3: their number is what is
    tested, and a client library would act on some of them."""

    def __init__(self, port, timeout):
        self.socket = socket.create_connection((HOST, port), timeout)
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, commands):
        try:
            self.socket.sendall(b"".join(map(encode, commands)))
        except ConnectionError:
            pass  # The reader finds out whether the node was allowed to close.

    def read(self):
        line = self.input.readline()
        if not line:
            raise ConnectionError("the node has closed the connection")
        kind, text = line[:1], line[1:-2]
        if kind in b"$=":
            return None if text == b"-1" else self.input.read(int(text) + 2)[:-2]
        if kind in b"*~%":
            return [self.read() for _ in range(int(text) * (2 if kind == b"%" else 1))]
        if kind not in b"+-:_,#":
            raise Failure(f"no reply begins with {line[:60]!r}")
        return line[:-2]


class Commands:
    """Draws commands from the node's table."""

    def __init__(self, node, dice, closed_port):
        self.dice = dice
        self.closed_port = b"%d" % closed_port
        self.rows = []
        self.words = [word.encode() for word in OPTIONS]
        for row in node("COMMAND"):
            self.rows += [row] + row[9]
            self.words.append(row[0])
            if row[9]:
                text = b" ".join(node(row[0], "HELP"))
                self.words += re.findall(rb"[A-Z][A-Z-]+", text)
        self.rows.sort(key=lambda row: row[0])
        node("SET", "{a}0", "payload")
        self.rare = [node("DUMP", "{a}0"), node("CLUSTER", "MYID"), b"", b"\r\n\0\xff"]

    def key(self):
        tag = b"a" if self.dice.random() < 0.97 else b"b"
        tail = b"a" * 20_000 if self.dice.random() < 0.02 else b""
        return b"{%s}%d%s" % (tag, self.dice.randrange(4), tail)

    def argument(self):
        kind = self.dice.random()
        if kind < 0.45:
            return b"%d" % self.dice.choice(NUMBERS)
        if kind < 0.8:
            return self.dice.choice(self.words)
        if kind < 0.88:
            return self.key()
        if kind < 0.96:
            return self.dice.choice(self.rare)
        return self.dice.choice([b"v" * LARGE, b"*" + b"a" * 10_000 + b"b"])

    def draw(self, row, may_wait):
        name, arity, _, first, last, step = row[:6]
        words = name.split(b"|")
        count = arity if arity > 0 else -arity + self.dice.choice([0, 0, 0, 1, 1, 2, 3, 4])
        keys = range(first, (last if last >= 0 else count + last) + 1, step) if step else []
        words += [self.key() if i in keys else self.argument() for i in range(len(words), count)]
        if arity < 0 and len(words[-1]) < 40 and self.dice.random() < 0.02:
            words += words[-1:] * self.dice.choice([100, 2_000, 10_000])
        # The node talks to nobody else, and a client that reads its replies does not wait for long.
        if name == b"migrate":
            words[1:3] = [b"127.0.0.1", self.closed_port]
        if name == b"cluster|meet":
            words[2:] = [b"no host", self.closed_port]
        # Nor does it pause or close the other clients.
        if name == b"client|pause":
            words[2] = self.dice.choice([b"-1", b"0", b"1"])
        if name == b"client|kill" and len(words) > 3:
            words += [b"ID", b"%d" % 2**62]
        if name == b"shutdown":
            words.append(b"ABORT")
        if name in (b"wait", b"waitaof") and not may_wait:
            words[2 if name == b"wait" else 3] = b"1"
        if b"blocking" in row[2] and name[:1] == b"b" and not may_wait:
            words[1 if name in (b"blmpop", b"bzmpop") else -1] = b"0.001"
        return words

    def burst(self, number, may_wait):
        """Each row has its turn, first alone and then in a transaction, among random ones."""
        rows = self.dice.choices(self.rows, k=self.dice.choice([0, 1, 3, 8]))
        rows.insert(self.dice.randint(0, len(rows)), self.rows[number % len(self.rows)])
        commands = [self.draw(row, may_wait) for row in rows]
        if self.dice.random() < 0.03 and len(encode(commands[-1])) < 200:
            commands += commands[-1:] * 300
        if number // len(self.rows) % 2:
            commands = [[b"multi"]] + commands + [[b"exec"]]
        if self.dice.random() < 0.2:
            commands = [[b"set", self.key(), b"v" * LARGE], [b"watch", self.key()]] + commands
        return commands


def is_silencing(words):
    return [w.lower() for w in words[:2]] == [b"client", b"reply"]


def brings_more_replies(words):
    """Each channel gets a confirmation, and messages and monitored commands follow."""
    return words[0].endswith(b"subscribe") or words[0] == b"monitor"


def converse(client, commands):
    """Checks that each command has one reply."""
    commands = [c for c in commands if not is_silencing(c)] + [[b"reset"], [b"echo", b"the end"]]
    writer = threading.Thread(target=client.send, args=[commands])
    writer.start()
    is_monitoring = False
    try:
        for words in commands:
            if words[0] == b"sync" and client.input.peek(1)[:1] == b"$":
                return
            # As in Redis, a client that monitors already gets no reply to MONITOR.
            if words[0] == b"monitor" and is_monitoring:
                continue
            is_monitoring = words[0] == b"monitor" or is_monitoring and words[0] != b"reset"
            reply = client.read()
        if any(map(brings_more_replies, commands)):
            for _ in range(MORE_REPLIES_MAX):
                if reply == b"the end":
                    break
                reply = client.read()
        if reply != b"the end":
            raise Failure(f"the replies are out of step: {reply!r:.100}")
    except ConnectionError:
        if not any(words[0] in CLOSING for words in commands):
            raise
    finally:
        writer.join()


def serve_keys(node, timeout):
    """Gives the node the slots of the keys back, if a command has taken them."""
    def is_served():
        missing = [key for key in ("{a}", "{b}") if node.attempt("EXISTS", key) != 0]
        for key in missing:
            node.attempt("CLUSTER", "ADDSLOTS", node("CLUSTER", "KEYSLOT", key))
        return not missing

    wait_until(is_served, "the node serves the keys", timeout, interval=0.01)


def fuzz(options, closed_port):
    node = Connection(options.port, timeout=options.timeout)
    serve_keys(node, options.timeout)
    dice = random.Random(options.seed)
    table = Commands(node, dice, closed_port)
    memory_limit = node.info()["used_memory_rss"] + (options.memory_mb << 20)
    for number in range(options.rounds):
        leaves = dice.random() < 0.1
        commands = table.burst(number, may_wait=leaves)
        try:
            client = Framing(options.port, options.timeout)
            if leaves:
                client.send(commands)
            else:
                converse(client, commands)
            client.close()
            node("PING")  # It fails if the node is late, or has closed this connection.
            serve_keys(node, options.timeout)
            if (resident := node.info()["used_memory_rss"]) > memory_limit:
                raise Failure(f"the node takes {resident >> 20} MiB")
        except (*REFUSALS, Failure) as error:
            shown = [f"  {[w[:40] for w in words[:8]]} ({len(words)})" for words in commands[:16]]
            raise Failure("\n".join([f"round {number}: {error!r}"] + shown)) from error
    wait_until(lambda: node.info()["connected_clients"] == 1, "no client is left", options.timeout)
    if held := node.info()["mem_clients_normal"]:
        raise Failure(f"{held} bytes are held for clients that are gone")
    print(f"seed {options.seed}: {options.rounds} rounds of {len(table.rows)} commands")


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, required=True, help="RESP port on 127.0.0.1")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=1_000)
    parser.add_argument("--timeout", type=float, default=30, help="seconds for one reply")
    parser.add_argument("--memory-mb", type=int, default=256, help="allowed growth of the node")
    options = parser.parse_args()
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        try:
            fuzz(options, unused.getsockname()[1])
        except Failure as failure:
            sys.exit(f"seed {options.seed}, {failure}")


if __name__ == "__main__":
    main()
