"""What the clients have seen, and the checks of it.

Clients append unique numbers to lists, and read whole lists. So each read shows which writes have
happened, and in which order. The last read of each list is an audit, which is made at the primary
of a cluster that has recovered, while no client uses the list. keys.py checks the other keys and
the messages that go with each list.
"""

import collections
import dataclasses
import datetime
import time

from Tests.System.Support.tools import Failure, attempt, product

# All times are seconds of `time.monotonic`. Adding this gives the time of day.
WALL_CLOCK_OFFSET = time.time() - time.monotonic()
# Each list has one of these hash tags. Their slots are spread over all shards.
TAGS = "b", "c", "d", "a"
# A shorter run has so few moves and handovers that other faults may defeat all of them.
LONG_RUN_FAULTS = 200


class Violation(Failure):
    """A guarantee is broken."""

    def __init__(self, check, text):
        super().__init__(f"{check}: {text}")


def time_of_day(moment):
    wall = datetime.datetime.fromtimestamp(moment + WALL_CLOCK_OFFSET, datetime.UTC)
    return wall.time().isoformat("milliseconds")


@dataclasses.dataclass(slots=True)
class Operation:
    list_number: int
    client: int
    node: str
    kind: str
    called: float
    # None if no reply has come. The operation may have happened then, or not.
    answered: float | None = None
    appends: tuple = ()
    # The list, if the reply has shown it.
    seen: tuple | None = None
    # The code of an error reply, which promises that nothing has happened.
    refusal: str | None = None
    # The list as it was read after WATCH, if the transaction has succeeded.
    watched: tuple | None = None
    # The number that it stores in other keys than the list, or that a message announces.
    value: int | None = None
    # When its key expires, in Unix milliseconds.
    deadline: int | None = None
    # The values whose expiring keys an audit asks for.
    asked: tuple = ()
    # A read of other keys finds both values of the pair, or each value with its deadline.
    found: tuple | None = None

    @property
    def tag(self):
        return TAGS[self.list_number % len(TAGS)]

    @property
    def key(self):
        return f"{{{self.tag}}}{self.list_number}"

    @property
    def has_succeeded(self):
        return self.answered is not None and not self.refusal

    @property
    def is_acknowledged_write(self):
        is_write = self.appends or (self.value is not None and self.kind != "message")
        return bool(is_write) and self.has_succeeded

    @property
    def is_primary_read(self):
        return self.seen is not None and self.kind != "replica-read"

    def __str__(self):
        words = self.kind, *self.appends, self.value, self.deadline
        request = " ".join(str(word) for word in words if word is not None)
        outcome = "no reply"
        if self.answered is not None:
            shown = self.found if self.seen is None else self.seen
            reply = self.refusal or ("done" if shown is None else list(shown))
            outcome = f"after {(self.answered - self.called) * 1e3:.0f} ms {reply}"
        return (f"{time_of_day(self.called)} list {self.list_number}, client {self.client} "
                f"at {self.node}: {request} -> {outcome}")


class ListHistory:
    """The operations on one list."""

    def __init__(self, operations):
        self.operations = sorted(operations, key=lambda operation: operation.called)
        self.reads = [each for each in self.operations if each.seen is not None]
        self.writes = {element: each for each in self.operations for element in each.appends}
        self.final = self.reads[-1].seen
        self.kept = set(self.final)

    def check_reads(self):
        """These rules hold in every mode, and also for replicas."""
        for read in self.reads:
            self.check_origins(read)
            self.check_atomicity(read)
            # A failure takes writes only from the end, so no write that is kept follows a lost one.
            count = len(self.kept.intersection(read.seen))
            if read.seen[:count] != self.final[:count]:
                raise Violation("order", f"the list has become {list(self.final)} after {read}")

    def check_origins(self, read):
        if len(set(read.seen)) < len(read.seen):
            raise Violation("origin", f"an element is there twice in {read}")
        for element in read.seen:
            write = self.writes.get(element)
            if not write or write.refusal or write.called > read.answered:
                raise Violation("origin", f"{element} was refused or not yet sent, in {read}")

    def check_atomicity(self, read):
        if read.appends and read.seen[-len(read.appends):] != read.appends:
            raise Violation("atomicity", f"its own writes are not the last ones in {read}")
        if read.watched is not None and read.seen != read.watched + read.appends:
            raise Violation("atomicity", f"the list was {list(read.watched)} after WATCH in {read}")
        index = 0
        while index < len(read.seen):
            unit = self.writes[read.seen[index]].appends
            if read.seen[index:index + len(unit)] != unit:
                raise Violation("atomicity", f"the writes {unit} are split in {read}")
            index += len(unit)

    def check_losses(self, allowances):
        """Returns the elements that a primary has acknowledged or shown, and that are gone."""
        promised = {}
        for each in self.operations:
            if each.has_succeeded and each.kind != "replica-read":
                shown = self.writes.keys() & (each.appends + (each.seen or ()))
                for element in shown - self.kept:
                    promised[element] = min(each.answered, promised.get(element, each.answered))
        for element, moment in sorted(promised.items()):
            write = self.writes[element]
            read = next(each for each in self.reads if each.is_primary_read
                        and each.called > moment and element not in each.seen)
            if not any(each.covers(write, moment, read.answered) for each in allowances):
                raise Violation("durability", f"no fault explains the loss of {element}\n"
                                              f"  written: {write}\n  missing: {read}")
        return set(promised)

    def lines(self, without):
        """The operations at primaries, in the format of `ember-sim check`."""
        for each in self.operations:
            if each.refusal:
                continue
            answered = "-" if each.answered is None else int(each.answered * 1e9)
            head = f"{each.list_number} {each.client} {int(each.called * 1e9)} {answered}"
            for element in each.appends:
                if element not in without:
                    yield f"{head} append {element} {'done' if each.has_succeeded else '-'}\n"
            if each.is_primary_read:
                elements = (str(element) for element in each.seen if element not in without)
                yield f"{head} range {' '.join(elements)}\n"


def by_list(operations):
    lists = collections.defaultdict(list)
    for operation in operations:
        lists[operation.list_number].append(operation)
    return lists.values()


def check_history(operations, allowances, path):
    """Returns the number of lost writes. Without them, the history must be linearizable.

    The input of the linearizability checker is left at `path`.
    """
    lost_count = 0
    with path.open("w") as file:
        for history in map(ListHistory, by_list(operations)):
            lost = history.check_losses(allowances)
            history.check_reads()
            lost_count += len(lost)
            file.writelines(history.lines(without=lost))
    verdict = attempt(product("ember-sim"), "check", "--history", path)
    if verdict.returncode == 1:
        raise Violation("linearizability", "\n  ".join(verdict.stdout.splitlines()[:5]))
    if verdict.returncode != 0:
        raise Failure(f"ember-sim cannot check {path}: {verdict.stderr}")
    return lost_count


def check_progress(operations, kinds, least):
    """A cluster that refuses a kind of operation would pass all other checks."""
    counts = collections.Counter(each.kind for each in operations if each.has_succeeded)
    for kind in kinds:
        if counts[kind] < least:
            raise Violation("progress", f"only {counts[kind]} operations of the kind {kind} have "
                                        f"succeeded, and {least} must")


def check_jobs(successes, names, fault_count):
    """A cluster that gives up every move or handover would pass all other checks."""
    for name in names:
        if fault_count >= LONG_RUN_FAULTS and not successes[name]:
            raise Violation("progress", f"no {name} has succeeded")
