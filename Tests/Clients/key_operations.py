"""The check of Tests/Clients/key-operations, which installs what it needs."""

import collections
import itertools
import json
import random

from bench import Cluster, Trouble, main, report, run, wait_until
from failovers import SHARDS, await_health
from moves import KEYS_PER_SLOT, Client, fill, tags
from steps import DELAYS, SLOTS, VICTIMS, disturb, migrate, wait_for_end

DOOMED_PER_SLOT = 20
# An operation takes about three seconds.
KEYS_PER_SECOND = SLOTS * (KEYS_PER_SLOT + DOOMED_PER_SLOT) // 3


def start(cluster, action, pattern, **more):
    order = {"action": action, "pattern": pattern, "keys_per_second": KEYS_PER_SECOND, **more}
    return cluster.post("/v1/key_operations", json.dumps(order))["id"]


def finish(cluster, operation):
    """The counts of the operation, when it has succeeded."""
    path = f"/v1/key_operations/{operation}"
    wait_until(lambda: cluster.get(path)["state"] != "running", f"the end of {operation}", 120)
    if (ended := cluster.get(path))["state"] != "succeeded":
        raise Trouble(f"an operation has not succeeded: {ended}")
    return ended["key_operation"]


def names(tag, name, count):
    return [f"{{{tag}}}{name}{number}" for number in range(count)]


def count_present(cluster, name, count):
    client = Client(cluster.base_port)
    return sum(int(client.ask("EXISTS " + " ".join(names(tag, name, count)))[1:])
               for tag in tags(SLOTS))


def check_round(cluster, source, target, phase, victim):
    client = Client(cluster.base_port)
    for tag in tags(SLOTS):
        client.ask("MSET " + " v ".join(names(tag, "doomed", DOOMED_PER_SLOT)) + " v")
    deletion, count = start(cluster, "delete", "*}doomed*"), start(cluster, "count", "*}[0-9]*")
    _, moment = disturb(cluster, source, target, phase, victim)
    await_health(cluster)
    deleted = finish(cluster, deletion)["keys_changed"]
    report(f"{victim} killed {moment}; {deleted:,} of {SLOTS * DOOMED_PER_SLOT:,} deletions counted")
    faults = {
        "keys that match and are left": count_present(cluster, "doomed", DOOMED_PER_SLOT),
        "other keys that are gone": SLOTS * KEYS_PER_SLOT - count_present(cluster, "", KEYS_PER_SLOT),
        "keys that a count is off by": abs(
            finish(cluster, count)["keys_matched"] - SLOTS * KEYS_PER_SLOT)}
    # What was cancelled moves now.
    wait_for_end(cluster, migrate(cluster, range(SLOTS), target))
    return faults


def endure(arguments, table, directory):
    faults = collections.Counter()
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster:
        await_health(cluster)
        fill(cluster.base_port, SLOTS)
        shards = [run("redis-cli", "-p", port, "CLUSTER", "MYSHARDID").strip()
                  for port in cluster.ports[:2]]
        for turn, victim in zip(range(arguments.rounds), itertools.cycle(VICTIMS)):
            source, target = shards[::1 if turn % 2 == 0 else -1]
            faults.update(check_round(cluster, source, target, random.choice(list(DELAYS)), victim))
    table.forbid(faults)


if __name__ == "__main__":
    main("key-operations", endure)
