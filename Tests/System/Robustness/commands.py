"""The commands of each kind of operation. Each function fills in what its reply has shown."""

import time

from Tests.System.Support.resp import Refusal

CHANNEL = "appended"
# How many elements these kinds append to the list.
APPENDS = {"append": 1, "transaction": 2, "script": 2, "watch": 1}
# These kinds store one number in other keys.
STORES = "mset", "pair-transaction", "short-expiry", "long-expiry"
WRITES = *APPENDS, *STORES
AUDITS = "audit", "pair-audit", "expiry-audit"
# In seconds. The short time ends during the faults of a round. No clock jumps by the long one.
TIMES_TO_LIVE = {"short-expiry": 1, "long-expiry": 30 * 86_400}
SCRIPT = """
redis.call('RPUSH', KEYS[1], ARGV[1])
redis.call('RPUSH', KEYS[1], ARGV[2])
redis.call('PUBLISH', ARGV[3], ARGV[4])
return redis.call('LRANGE', KEYS[1], 0, -1)
"""
# The first line declares a script that may write, so no replica runs it.
LIST_AUDIT = "#!lua\nreturn redis.call('LRANGE', KEYS[1], 0, -1)"
PAIR_AUDIT = "#!lua\nreturn redis.call('MGET', KEYS[1], KEYS[2])"
EXPIRY_AUDIT = """#!lua
local deadlines = {}
for index = 2, #KEYS do deadlines[index - 1] = redis.call('PEXPIRETIME', KEYS[index]) end
return deadlines
"""
# The reply of PEXPIRETIME for a key that does not exist.
NO_KEY = -2


def numbers(reply):
    return tuple(None if each is None else int(each) for each in reply)


def pair(operation):
    return f"{operation.key}:left", f"{operation.key}:right"


def announcement(operation):
    return CHANNEL, f"{operation.list_number} {operation.appends[-1]}"


def choose_role(operation, connection):
    connection("READONLY" if operation.kind.startswith("replica-") else "READWRITE")


def execute(connection, *commands):
    """The replies of a transaction. A refused command makes EXEC fail."""
    connection("MULTI")
    for words in commands:
        connection.attempt(*words)
    if (replies := connection("EXEC")) is None:
        raise Refusal("WATCHED a watched key has changed")
    return replies


def append(operation, connection):
    connection("RPUSH", operation.key, *operation.appends)


def append_in_transaction(operation, connection):
    key = operation.key
    replies = execute(connection, *(("RPUSH", key, element) for element in operation.appends),
                      ("PUBLISH", *announcement(operation)), ("LRANGE", key, 0, -1))
    operation.seen = numbers(replies[-1])


def append_in_script(operation, connection):
    operation.seen = numbers(connection(
        "EVAL", SCRIPT, 1, operation.key, *operation.appends, *announcement(operation)))


def append_if_unchanged(operation, connection):
    key = operation.key
    connection("WATCH", key)
    try:
        watched = numbers(connection("LRANGE", key, 0, -1))
    except Refusal:
        connection("UNWATCH")
        raise
    replies = execute(connection, ("RPUSH", key, *operation.appends), ("LRANGE", key, 0, -1))
    operation.watched = watched
    operation.seen = numbers(replies[-1])


def read_list(operation, connection):
    choose_role(operation, connection)
    operation.seen = numbers(connection("LRANGE", operation.key, 0, -1))


def audit_list(operation, connection):
    operation.seen = numbers(connection("EVAL", LIST_AUDIT, 1, operation.key))


def set_pair(operation, connection):
    left, right = pair(operation)
    connection("MSET", left, operation.value, right, operation.value)


def set_pair_in_transaction(operation, connection):
    execute(connection, *(("SET", key, operation.value) for key in pair(operation)))


def read_pair(operation, connection):
    choose_role(operation, connection)
    operation.found = numbers(connection("MGET", *pair(operation)))


def audit_pair(operation, connection):
    operation.found = numbers(connection("EVAL", PAIR_AUDIT, 2, *pair(operation)))


def set_expiring(operation, connection):
    """The deadline is absolute, so it does not depend on the clock of the node."""
    operation.deadline = int((time.time() + TIMES_TO_LIVE[operation.kind]) * 1e3)
    connection("SET", f"{operation.key}:{operation.value}", 1, "PXAT", operation.deadline)


def audit_expiry(operation, connection):
    keys = [operation.key, *(f"{operation.key}:{value}" for value in operation.asked)]
    deadlines = connection("EVAL", EXPIRY_AUDIT, len(keys), *keys)
    operation.found = tuple(each for each in zip(operation.asked, deadlines) if each[1] != NO_KEY)


COMMANDS = {
    "append": append, "transaction": append_in_transaction, "script": append_in_script,
    "watch": append_if_unchanged, "read": read_list, "replica-read": read_list, "audit": audit_list,
    "mset": set_pair, "pair-transaction": set_pair_in_transaction, "mget": read_pair,
    "replica-mget": read_pair, "pair-audit": audit_pair, "short-expiry": set_expiring,
    "long-expiry": set_expiring, "expiry-audit": audit_expiry,
}
