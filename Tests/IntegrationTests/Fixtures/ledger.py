"""An application that keeps a ledger of its requests, for the tests of disasters.

    ledger.py run FILE PORT...                       until it is stopped
    ledger.py check FILE PORT [FROM UNTIL SLOTS]...  compares the cluster with the ledger

Each account is a hash with an address and a balance, and a list of entries. The application
increments balances, appends entries and reads accounts, on all shards. So a key that is served
before its old value is back shows up as an account without an address, or with too low a balance.

Writes that were acknowledged between FROM and UNTIL (Unix seconds) may be lost, but only in SLOTS
(such as 0-99,200-299). All other acknowledged writes must be there. If
EMBER_TOKEN_FILE is set, the application logs in with that bootstrap token.
"""

import binascii
import collections
import json
import os
import random
import socket
import sys
import time
from pathlib import Path

ACCOUNT_COUNT = 120
FIRST_BALANCE = 1000


class Refused(Exception):
    """The command was certainly not executed."""


def slot_of(account):
    return binascii.crc_hqx(str(account).encode(), 0) % 16384


class Client:
    """Follows MOVED, and never repeats a command whose outcome is unknown."""

    def __init__(self, ports):
        self.ports = ports
        self.owners = {}
        self.connections = {}

    def call(self, account, *words):
        port = self.owners.pop(account, None) or random.choice(self.ports)
        for _ in range(3):
            try:
                reply = self.exchange(port, words)
            except Refused as error:
                if not str(error).startswith("MOVED"):
                    raise
                port = int(str(error).rsplit(":", 1)[1])
            else:
                self.owners[account] = port
                return reply
        raise Refused("MOVED too often")

    def exchange(self, port, words):
        stream = self.connections.pop(port, None) or self.connect(port)
        reply = self.send(stream, words)
        self.connections[port] = stream
        if isinstance(reply, Refused):
            raise reply
        return reply

    def connect(self, port):
        try:
            stream = socket.create_connection(("127.0.0.1", port), timeout=2).makefile("rwb")
            if path := os.environ.get("EMBER_TOKEN_FILE"):
                reply = self.send(stream, ["AUTH", "bootstrap", Path(path).read_text().strip()])
                if isinstance(reply, Refused):
                    raise reply
        except OSError as error:
            raise Refused("unreachable") from error
        return stream

    def send(self, stream, words):
        parts = [f"${len(str(word))}\r\n{word}\r\n" for word in words]
        stream.write(f"*{len(words)}\r\n{''.join(parts)}".encode())
        stream.flush()
        return self.read(stream)

    def read(self, stream):
        line = stream.readline().decode()
        if not line.endswith("\r\n"):
            raise ConnectionResetError
        kind, text = line[0], line[1:-2]
        if kind == "*":
            return [self.read(stream) for _ in range(int(text))]
        if kind == "$":
            return None if text == "-1" else stream.read(int(text) + 2)[:-2].decode()
        return {":": int, "-": Refused, "+": str}[kind](text)

    def insist(self, account, *words):
        """For commands that may be repeated."""
        end = time.monotonic() + 30
        while True:
            try:
                return self.call(account, *words)
            except (Refused, OSError):
                if time.monotonic() > end:
                    raise
                time.sleep(0.05)


def command(kind, account, entry=None):
    return {
        "open": ["HSET", f"account:{{{account}}}", "address", account, "balance", FIRST_BALANCE],
        "increment": ["HINCRBY", f"account:{{{account}}}", "balance", 1],
        "append": ["RPUSH", f"entries:{{{account}}}", entry],
        "read": ["HMGET", f"account:{{{account}}}", "address", "balance"],
        "list": ["LRANGE", f"entries:{{{account}}}", 0, -1],
    }[kind]


def run(path, client):
    """A second run continues the ledger of the first, for example on the ports of a new cluster."""
    if not path.exists():
        for account in range(ACCOUNT_COUNT):
            client.insist(account, *command("open", account))
    with path.open("a", buffering=1) as ledger:
        # The application must not outlive a test that has failed.
        parent = os.getppid()
        while os.getppid() == parent:
            kind = random.choice(["increment", "increment", "append", "read"])
            account = random.randrange(ACCOUNT_COUNT)
            entry = str(time.time_ns())
            # The request is noted first, because the process may be stopped before the reply.
            print(json.dumps({"kind": kind, "account": account, "entry": entry}), file=ledger)
            try:
                outcome = {"reply": client.call(account, *command(kind, account, entry))}
            except Refused as error:
                outcome = {"refusal": str(error).split()[0]}
            except OSError:
                outcome = {}
            print(json.dumps({"at": time.time(), **outcome}), file=ledger)
            time.sleep(0.003)


def requests_in(path):
    requests = []
    for record in map(json.loads, path.read_text().splitlines()):
        if "kind" in record:
            requests.append(record)
        else:
            requests[-1].update(record)
    return requests


def balance_faults(account, requests):
    least = most = FIRST_BALANCE
    for request in requests:
        is_increment = request["kind"] == "increment"
        most += is_increment and "refusal" not in request
        if "reply" not in request or request["kind"] == "append":
            continue
        address, balance = (str(account), request["reply"]) if is_increment else request["reply"]
        if address != str(account) or not least + is_increment <= int(balance or 0) <= most:
            yield f"expected a balance of {least + is_increment} to {most}, but got {request}"
        elif not request["may_be_lost"]:
            least = int(balance)


def entry_faults(entries, requests):
    appends = [each for each in requests if each["kind"] == "append" and "refusal" not in each]
    if len(set(entries)) < len(entries) or set(entries) - {each["entry"] for each in appends}:
        yield "has an entry twice, or one that was refused"
    needed = [each["entry"] for each in appends if "reply" in each and not each["may_be_lost"]]
    if [entry for entry in entries if entry in needed] != needed:
        yield f"has lost or reordered entries; missing: {sorted(set(needed) - set(entries))}"


def may_be_lost(request, start, end, slots):
    ranges = [[int(bound) for bound in text.split("-")] for text in slots.split(",")]
    # The reply to a request from before the loss may be read after it.
    return (any(bounds[0] <= slot_of(request["account"]) <= bounds[-1] for bounds in ranges)
            and int(request["entry"]) / 1e9 <= float(end)
            and float(start) <= request.get("at", float(end)))


def check(path, client, losses):
    """Prints the figures of the run, and returns what is wrong."""
    requests = requests_in(path)
    faults = []
    for account in range(ACCOUNT_COUNT):
        own = [each for each in requests if each["account"] == account]
        for request in own:
            request["may_be_lost"] = any(may_be_lost(request, *loss) for loss in losses)
        last = client.insist(account, *command("read", account))
        own.append({"kind": "read", "reply": last, "may_be_lost": False})
        entries = client.insist(account, *command("list", account))
        found = [*balance_faults(account, own), *entry_faults(entries, own)]
        faults += [f"account {account} in slot {slot_of(account)}: {text}" for text in found[:1]]
    counts = collections.Counter(
        "acknowledged" if "reply" in each else each.get("refusal", "unknown") for each in requests
    )
    print(f"ledger: {dict(counts)}; {len(faults)} of {ACCOUNT_COUNT} accounts are wrong")
    return faults


if __name__ == "__main__":
    action, name, *rest = sys.argv[1:]
    if action == "run":
        run(Path(name), Client([int(port) for port in rest]))
    else:
        triples = [rest[index:index + 3] for index in range(1, len(rest), 3)]
        wrong = check(Path(name), Client([int(rest[0])]), triples)
        sys.exit("\n".join(wrong[:10]) or 0)
