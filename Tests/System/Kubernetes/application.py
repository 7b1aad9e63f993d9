"""The application of ledger.py, with redis-py as its client.

    python3 -m Tests.System.Kubernetes.application run   CLIENT HOST:PORT
    python3 -m Tests.System.Kubernetes.application check CLIENT HOST:PORT

`run` writes the file `ledger` until it is stopped. `check` fails if an acknowledged write is lost.
Otherwise it deletes the application's keys, and prints a summary as JSON. The working directory has
ca.crt, and the password of the user `app`.
"""

import contextlib
import itertools
import json
import pathlib
import sys
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from Tests.IntegrationTests.Fixtures import ledger

LEDGER = pathlib.Path("ledger")


def connect(kind, host, port):
    login = {"username": "app", "password": pathlib.Path("password").read_text().strip(),
             "ssl": True, "ssl_ca_certs": "ca.crt", "decode_responses": True}
    # After a crash, a retry could execute a write twice, which the ledger counts as a fault.
    once = login | {"retry": Retry(NoBackoff(), 0), "socket_timeout": 2,
                    "socket_connect_timeout": 1}
    match kind:
        case "default-cluster":
            return redis.RedisCluster(host, port, **login)
        case "cluster":
            return redis.RedisCluster(host, port, **once)
        case "plain":
            return redis.Redis(host, port, **once)
        case "sentinel":
            first = redis.Redis(host, port, **once)
            others = [(each["ip"], each["port"]) for each in first.sentinel_sentinels("mymaster")]
            sentinel = redis.Sentinel([(host, port), *others], sentinel_kwargs=once, **once)
            return sentinel.master_for("mymaster")
    sys.exit(f"there is no client '{kind}'")


class Client(ledger.Client):
    """Takes the outcome of every failed command as unknown, and logs the error."""

    def __init__(self, library):
        self.library = library

    def call(self, _account, *words):
        try:
            return self.library.execute_command(*words)
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            print(time.strftime("%T"), f"{type(error).__name__}: {error}", file=sys.stderr)
            raise OSError from error


def delete_keys(client):
    for account in range(ledger.ACCOUNT_COUNT):
        client.insist(account, "DEL", f"account:{{{account}}}", f"entries:{{{account}}}")


def longest_outage(finished):
    """Other shards go on while one is down. So an outage begins with a request that fails, and ends
    with the last failure before a second without any, in which the application asks every shard."""
    longest = began = ended = 0
    for previous, request in itertools.pairwise(finished):
        if "reply" not in request:
            if previous["at"] > ended + 1:
                began = previous["at"]
            ended = request["at"]
            longest = max(longest, ended - began)
    return longest


def summary():
    """In seconds, the longest gap between writes to any shard, and the time with errors."""
    finished = [request for request in ledger.requests_in(LEDGER) if "at" in request]
    writes = [each["at"] for each in finished if "reply" in each and each["kind"] != "read"]
    errors = [each["at"] for each in finished if "reply" not in each]
    return {"writes": len(writes), "errors": len(errors),
            "longest_gap": round(max(b - a for a, b in itertools.pairwise(writes)), 2),
            "longest_outage": round(longest_outage(finished), 2),
            "errors_lasted": round(errors[-1] - errors[0], 2) if errors else 0}


def main(action, kind, address):
    host, port = address.split(":")
    client = Client(connect(kind, host, int(port)))
    if action == "run":
        delete_keys(client)
        ledger.run(LEDGER, client)
        return
    with contextlib.redirect_stdout(sys.stderr):
        faults = ledger.check(LEDGER, client, [])
    if faults:
        sys.exit("\n".join(faults[:10]))
    delete_keys(client)
    print(json.dumps(summary()))


main(*sys.argv[1:])
