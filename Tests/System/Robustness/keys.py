"""The checks of what goes with each list: a pair of keys, keys that expire, and messages.

Each function takes all operations with one list number, and the losses that the mode allows.
"""

import math

from Tests.System.Robustness.history import WALL_CLOCK_OFFSET, Violation

PAIR_WRITES = "mset", "pair-transaction"
PAIR_READS_AT_PRIMARIES = "mget", "pair-audit"
PAIR_READS = *PAIR_READS_AT_PRIMARIES, "replica-mget"
# A node reads its clock a little before it executes a command.
EXPIRY_SLACK_SECONDS = 1


def having(operations, *kinds):
    return [each for each in operations if each.kind in kinds]


def successful(operations, *kinds):
    return [each for each in having(operations, *kinds) if each.has_succeeded]


def origin_of(value, writes, witness):
    write = writes.get(value)
    if not write or write.refusal or write.called > witness.answered:
        raise Violation("origin", f"{value} was refused or not yet sent, in {witness}")
    return write


def is_excused(write, promised, read, allowances):
    return any(each.covers(write, promised, read.answered) for each in allowances)


def check_pair(operations, allowances):
    """Each write stores one new number in both keys. So every read shows two equal numbers, and a
    primary shows none that a later write has replaced."""
    writes = {each.value: each for each in having(operations, *PAIR_WRITES)}
    for read in successful(operations, *PAIR_READS):
        left, right = read.found
        if left != right:
            raise Violation("atomicity", f"the two keys differ in {read}")
        if left is not None:
            origin_of(left, writes, read)
    # By when each write had happened. None stands for the missing keys of the start.
    done = {None: -math.inf} | {
        value: write.answered for value, write in writes.items() if write.has_succeeded}
    reads = successful(operations, *PAIR_READS_AT_PRIMARIES)
    for read in reads:
        done[read.found[0]] = min(read.answered, done.get(read.found[0], math.inf))
    for read in reads:
        for value, write in writes.items():
            is_newer = done[read.found[0]] < write.called
            if (is_newer and done.get(value, math.inf) < read.called
                    and not is_excused(write, done[value], read, allowances)):
                raise Violation("durability", f"no fault explains the loss of {value}\n"
                                              f"  written: {write}\n  missing: {read}")


def check_expiry(operations, allowances):
    """A key keeps its deadline, stays until then, and is gone afterwards.

    Audits run while all clocks are right. A deadline is either near, or so far away that no jump of
    a clock reaches it. A jump may end a near one early, so only the far ones must stay.
    """
    writes = {each.value: each for each in having(operations, "short-expiry", "long-expiry")}
    for audit in successful(operations, "expiry-audit"):
        deadlines = dict(audit.found)
        for value, deadline in deadlines.items():
            write = origin_of(value, writes, audit)
            if deadline != write.deadline:
                raise Violation("expiry", f"the deadline has become {deadline} after {write}")
            if deadline / 1e3 + EXPIRY_SLACK_SECONDS < audit.called + WALL_CLOCK_OFFSET:
                raise Violation("expiry", f"the key of {write} has not expired in {audit}")
        for write in successful(operations, "long-expiry"):
            if (write.answered < audit.called and write.value not in deadlines
                    and not is_excused(write, write.answered, audit, allowances)):
                raise Violation("durability", f"no fault explains the loss of {write.value}\n"
                                              f"  written: {write}\n  missing: {audit}")


def check_messages(operations, allowances, are_held):
    """A message names an element that its script or transaction has appended. If the mode holds
    messages back, one promises as much as a reply: each later read at a primary shows it."""
    writes = {element: each for each in operations for element in each.appends}
    reads = [(each, set(each.seen)) for each in operations if each.is_primary_read]
    for message in having(operations, "message"):
        write = origin_of(message.value, writes, message)
        for read, seen in reads if are_held else ():
            if (read.called > message.answered and message.value not in seen
                    and not is_excused(write, message.answered, read, allowances)):
                raise Violation("messages", f"a message has announced {message.value}\n"
                                f"  written: {write}\n  announced: {message}\n  missing: {read}")


def check_keys(histories, allowances, mode):
    """Takes the operations of each list number."""
    for operations in histories:
        check_pair(operations, allowances)
        check_expiry(operations, allowances)
        check_messages(operations, allowances, are_held=mode.durability == "sync")
