"""What a row of commands declares. `inputs` describes the templates."""

import enum
import re
from typing import NamedTuple

from Tests.Benchmarks.breadth.inputs import LARGE, SMALL


class Replies(enum.Enum):
    """How the node's replies must agree with those of a peer."""
    EQUAL = enum.auto()
    UNORDERED = enum.auto()
    # They are random, or depend on the clock or on the server.
    VARYING = enum.auto()


UNORDERED, VARYING = Replies.UNORDERED, Replies.VARYING


class Row(NamedTuple):
    # Only these commands are timed. `before` gives them work, and `after` undoes their changes.
    timed: str
    before: str = ""
    after: str = ""
    replies: Replies = Replies.EQUAL
    # The row is measured once for each.
    shapes: tuple = (SMALL, LARGE)
    # For the title, if the timed commands do not say enough.
    note: str = ""
    # Otherwise the row fails if its replies are all zero, null or empty.
    may_be_empty: bool = False
    is_pipelined: bool = True
    is_from_application: bool = True
    # The first commands on the connection.
    session: str = ""
    # So many more connections begin with `listening`, and send `beside` ahead of each step.
    listeners: int = 0
    listening: str = ""
    beside: str = ""

    def title(self, shape):
        notes = [shape.name if self.shapes != (SMALL,) else "", self.note,
                 "" if self.is_pipelined else "unpipelined"]
        return ", ".join(filter(None, [re.sub(r"\$\b", "", self.timed), *notes]))

    def names(self, known):
        """Those of its timed commands, as the `known` ones of COMMAND LIST are spelled."""
        commands = (command.lower().split() for command in self.timed.split(";"))
        return {full if (full := "|".join(words[:2])) in known else words[0] for words in commands}


def small(*templates, **options):
    """A row whose cost depends on no size."""
    return Row(*templates, shapes=(SMALL,), **options)
