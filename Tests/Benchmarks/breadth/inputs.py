"""The keys that the commands work on, and the words of their requests. All come from the seed.

A template is a list of commands with `;` between them. `$name` is a key of `CONTENTS`, a text of
`TEXTS` or a value of `DRAWS`. Within one step a name keeps its value, and `$name2` is a second one.
`(words)*10` repeats the words with other values, and `(words)*n` does so for each element of a key.
"""

import functools
import itertools
import re
from typing import NamedTuple

from Tests.Benchmarks.breadth.lua import TEXTS
from Tests.System.Support.resp import encode, slot_of


class Shape(NamedTuple):
    """The sizes of inputs. A pair is a range, from which each slot draws its own size."""
    name: str
    slots: int
    string_bytes: tuple
    # A shape without elements has only strings.
    elements: tuple = (0, 0)
    bitmap_bytes: tuple = (0, 0)
    strings: int = 10


SMALL = Shape("small", 2_000, (8, 100), (4, 24), (16, 256))
LARGE = Shape("large", 4, (2_000, 16_000), (2_000, 8_000), (250_000, 1_000_000))
HUGE = (Shape("100 kB", 16, (70_000, 130_000), strings=1),
        Shape("1 MB", 4, (700_000, 1_300_000), strings=1),
        Shape("16 MB", 1, (12_000_000, 20_000_000), strings=1))
SCORE_MAX = 1_000_000
# In the year 2100.
FUTURE_SECONDS = 4_102_444_800
# Above the IDs that a stream begins with.
SERIALS = itertools.count(1_000_000)


def text(random, length):
    """Never a number, and never with a line break."""
    return b"x" + random.randbytes(length // 2).hex().encode()[:length - 1]


def name(random):
    return text(random, 10 + random.getrandbits(4))


def value(random):
    return text(random, 8 + random.getrandbits(5))


class Slot:
    """One key of each kind, with one hash tag. The collections have the same members."""

    def __init__(self, shape, random):
        self.shape = shape
        self.tag = b"{%s}" % text(random, 10)
        self.string_bytes = random.randint(*shape.string_bytes)
        self.bitmap_bytes = random.randint(*shape.bitmap_bytes)
        self.members = [name(random) for _ in range(random.randint(*shape.elements))]
        # The DUMP of its hash, once that is loaded.
        self.dump = None

    def key(self, kind, number=0):
        return b"%s:%s:%d" % (self.tag, kind.encode(), number)

    def requests(self, random):
        """Those that create its keys."""
        for number in range(self.shape.strings):
            yield encode([b"SET", self.key("string", number), text(random, self.string_bytes)])
        for template in CONTENTS.values() if self.members else ():
            yield Step(self, random, index=0).requests(template)
        for kind in STREAMS if self.members else ():
            for number, member in enumerate(self.members, 1):
                yield encode([b"XADD", self.key(kind), b"%d-0" % number, b"name", member])
        if self.members:
            yield Step(self, random).requests(GROUPS)


# The commands that create each key. A second key of a kind has about half of the first's members.
CONTENTS = {
    "counter": "SET $counter $number",
    "float": "SET $float $score",
    "volatile": "SET $volatile $payload EXAT $future",
    "hash": "HSET $hash ($member $value)*n",
    "counters": "HSET $counters ($member $number)*n",
    "expiring": "HSET $expiring ($member $value)*n; HEXPIREAT $expiring $future FIELDS $n "
                "($member)*n",
    "list": "RPUSH $list ($member)*n",
    "numbers": "RPUSH $numbers ($number)*n",
    "set": "SADD $set ($member)*n",
    "other_set": "SADD $other_set $member ($either)*n",
    "integers": "SADD $integers ($index)*n",
    "pool": "SADD $pool ($member)*n",
    "zset": "ZADD $zset ($score $member)*n",
    "other_zset": "ZADD $other_zset $score $member ($score $either)*n",
    "lexical": "ZADD $lexical (0 $member)*n",
    "geo": "GEOADD $geo ($longitude $latitude $member)*n",
    "bitmap": "SET $bitmap $bits",
    "other_bitmap": "SET $other_bitmap $bits",
    "sparse_bitmap": "SETBIT $sparse_bitmap $last_bit 1",
    "hll": "PFADD $hll ($member)*n",
    "other_hll": "PFADD $other_hll ($either)*n",
}
# All entries of `stream` are pending. `log` gets IDs from the server, and `queue` from `$serial`.
STREAMS = "stream", "log", "queue"
GROUPS = ("XGROUP CREATE $stream readers 0; XREADGROUP GROUP readers first STREAMS $stream >; "
          "XGROUP CREATE $queue readers $")

# Each gets the step, and the number of the repetition.
DRAWS = {
    "string": lambda step, turn: step.slot.key("string", turn),
    # A key that does not exist. It is deleted after the step.
    "tmp": lambda step, _: step.slot.tag + name(step.random),
    "payload": lambda step, _: text(step.random, step.slot.string_bytes),
    "value": lambda step, _: value(step.random),
    "n": lambda step, _: len(step.slot.members),
    # The position of `$member` in the list, and its entry in the stream.
    "index": lambda step, turn: step.position(turn),
    "id": lambda step, turn: b"%d-0" % (step.position(turn) + 1),
    "member": lambda step, turn: step.slot.members[step.position(turn)],
    "new": lambda step, _: name(step.random),
    "either": lambda step, turn: step.draw(step.random.choice(("member", "new")), turn),
    "serial": lambda *_: next(SERIALS),
    "number": lambda step, _: step.random.randint(1, SCORE_MAX),
    "score": lambda step, _: b"%.2f" % step.random.uniform(1, SCORE_MAX),
    "low_score": lambda step, _: step.random.randrange(SCORE_MAX // 10),
    "seconds": lambda step, _: step.random.randint(100_000, 200_000),
    "milliseconds": lambda step, turn: step.draw("seconds", turn) + b"000",
    "future": lambda step, _: FUTURE_SECONDS + step.random.randrange(100_000),
    "future_ms": lambda step, turn: step.draw("future", turn) + b"000",
    # A square of about 100 km.
    "longitude": lambda step, _: b"%.5f" % step.random.uniform(13, 14.5),
    "latitude": lambda step, _: b"%.5f" % step.random.uniform(52, 53),
    "bits": lambda step, _: step.random.randbytes(step.slot.bitmap_bytes),
    "bit": lambda step, _: step.random.randrange(8 * step.slot.bitmap_bytes - 64),
    "last_bit": lambda step, _: 8 * step.slot.bitmap_bytes - 1,
    "offset": lambda step, _: step.random.randrange(step.slot.string_bytes // 2),
    "dump": lambda step, _: step.slot.dump,
    "slot": lambda step, _: slot_of(step.slot.tag),
}


def words_of(command, elements):
    """Each word as a prefix, a name, which may be None, and the number of its repetition."""
    for group, times, word in re.findall(r"\((.*?)\)\*(\w+)|(\S+)", command):
        parts = [re.fullmatch(r"(.*?)(?:\$(\w+))?", each) for each in (group or word).split()]
        for turn in range(elements if times == "n" else int(times or 1)):
            yield from ((part[1].encode(), part[2], turn) for part in parts)


@functools.lru_cache(maxsize=1_024)
def compiled(template, elements):
    """The requests as a format, and the words whose lengths and bytes fill it."""
    form, blanks = [], []
    for command in filter(str.strip, template.split(";")):
        words = list(words_of(command, elements))
        form.append(b"*%d\r\n" % len(words))
        form += (b"$%d\r\n%s\r\n" if name
                 else b"$%d\r\n%s\r\n" % (len(prefix), prefix.replace(b"%", b"%%"))
                 for prefix, name, _ in words)
        blanks += (word for word in words if word[1])
    return b"".join(form), blanks


class Step:
    """One use of a row's templates."""

    def __init__(self, slot, random, index=None):
        self.slot = slot
        self.random = random
        self.index = random.getrandbits(30) if index is None else index
        self.values = {}

    def position(self, turn):
        return (self.index + turn) % len(self.slot.members)

    def draw(self, name, turn):
        if (found := self.values.get((name, turn))) is None:
            if name in CONTENTS or name in STREAMS:
                found = self.slot.key(name)
            elif name in TEXTS:
                found = TEXTS[name]
            elif name.endswith("2"):
                found = DRAWS[name[:-1]](self, turn + 1)
            else:
                found = DRAWS[name](self, turn)
            found = self.values[name, turn] = b"%d" % found if isinstance(found, int) else found
        return found

    def requests(self, template):
        if not template:
            return b""
        form, blanks = compiled(template, len(self.slot.members))
        filling = []
        for prefix, name, turn in blanks:
            word = prefix + self.draw(name, turn)
            filling += len(word), word
        return form % tuple(filling)

    def clean_up(self):
        keys = [key for (name, _), key in self.values.items() if name.startswith("tmp")]
        return encode([b"DEL", *keys]) if keys else b""
