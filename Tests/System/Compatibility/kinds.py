"""Lists the kinds of records in recorded files, to show what the fixtures cover:

    python3 -m Tests.System.Compatibility.kinds TARBALL...

It shares no code with the product, and reads only as far as the kind numbers. The layouts are in
Sources/Control/DurableLog and Sources/Control/WireCodec. The names that it gives are:

    entry 82.3.2       a command in a Raft log after its snapshot, with the cases inside it
    job 15.2           an operation that such a command creates
    section 28         a section of a Raft snapshot
    snapshot job 15.2  an operation in a Raft snapshot
    object manifest    an object of an archive, with `encrypted` if it is
"""

import pathlib
import shutil
import sys
import tempfile

ID_BYTES, JOB_ID_BYTES = 20, 16
# Commands that wrap another one.
ONCE, ONCE_AT, GUARDED, REQUESTED = 13, 30, 31, 56
CREATE_JOB = 10, 46, 59
# For commands and jobs that begin with a case of their own, the bytes before that case.
ENTRY_CASES = {40: 0, 68: 0, 82: 0, 90: 0} | dict.fromkeys(range(70, 75), JOB_ID_BYTES)
JOB_CASES = 5, 11, 12, 14, 15


class Reader:
    def __init__(self, data):
        self.data = data
        self.offset = 0

    def __bool__(self):
        return self.offset < len(self.data)

    def take(self, count):
        self.offset += count
        assert self.offset <= len(self.data), "a record is truncated"
        return self.data[self.offset - count:self.offset]

    def number(self, size=1):
        return int.from_bytes(self.take(size), "little")

    def varint(self):
        value = 0
        for shift in range(0, 70, 7):
            byte = self.number()
            value |= (byte & 127) << shift
            if byte < 128:
                break
        return value

    def varints(self, count=None):
        return [self.varint() for _ in range(self.varint() if count is None else count)]

    def counted(self):
        return self.take(self.varint())

    def record(self):
        return Reader(self.take(self.number(4)))

    def skip_configuration(self):
        for _ in range(3):
            self.varints()

    def skip_precondition(self):
        self.take(ID_BYTES)
        self.varints()
        subject = self.number()
        if subject in (4, 5, 6):
            self.counted()
        self.take({1: ID_BYTES, 2: ID_BYTES, 3: JOB_ID_BYTES}.get(subject, 0))

    def skip_origin(self):
        self.record()
        if self.number():
            self.counted()
            self.take(8)
        if self.number():
            self.skip_precondition()


def job_kind(reader):
    reader.take(JOB_ID_BYTES)
    kind = reader.number()
    return f"{kind}.{reader.record().number()}" if kind in JOB_CASES else kind


def command_kinds(reader):
    kind = reader.number()
    yield f"entry {kind}"
    body = reader.record() if kind >= 32 else reader
    if kind in (ONCE, ONCE_AT):
        body.varints(5 if kind == ONCE else 6)
    elif kind == GUARDED:
        body.skip_precondition()
    elif kind == REQUESTED:
        body.skip_origin()
    elif kind in CREATE_JOB:
        yield f"job {job_kind(body)}"
    elif kind == 50:  # Only 5dd1be41 writes it.
        body.take(JOB_ID_BYTES + ID_BYTES)
        body.varint()
        yield f"entry 50.{body.number()}"
    elif kind in ENTRY_CASES:
        body.take(ENTRY_CASES[kind])
        case = body.number()
        yield f"entry {kind}.{case}"
        if (kind, case) == (82, 3):
            yield f"entry 82.3.{body.number()}"
    if kind in (ONCE, ONCE_AT, GUARDED, REQUESTED):
        yield from command_kinds(body)


def writes(segment):
    """A reader for each record of a segment after its head."""
    reader = Reader(segment.read_bytes())
    reader.take(12)
    records = []
    while len(reader.data) - reader.offset >= 20 and any(head := reader.take(20)):
        records.append(Reader(reader.take(int.from_bytes(head[4:8], "little"))))
    return records[1:]


def commands(log):
    """The bytes of each command in a directory log-N, by its index."""
    found = {}
    for write in (write for path in sorted(log.glob("log-*")) for write in writes(path)):
        while write:
            parts = write.number()
            if parts & 1:
                start = write.varint()
                found = {index: command for index, command in found.items() if index < start}
            first, count = write.varints(2) if parts & 2 else (0, 0)
            for index in range(first, first + count):
                _, size, payload = *write.varints(2), write.number()
                if payload == 1:
                    write.skip_configuration()
                elif payload == 2:
                    found[index] = write.take(size)
            if parts & 4:
                write.varint()
                write.varints(write.number())
    return found


def snapshot_kinds(snapshot):
    file = Reader(snapshot.read_bytes()[24:])
    file.varints(2)
    file.skip_configuration()
    state = Reader(file.counted())
    state.varints(2)
    state.counted()
    sections = {state.number(): state.record() for _ in range(9)}
    sections |= {state.number(): state.record() for _ in range(state.varint())}
    yield from (f"section {tag}" for tag in sections)
    jobs = sections[3]
    yield from (f"snapshot job {job_kind(jobs.record())}" for _ in range(jobs.varint()))


def log_kinds(log):
    start = 0
    if snapshot := max(log.glob("snapshot-*[0-9a-f]"), default=None):
        start = int(snapshot.name.split("-")[1], 16)
        yield from snapshot_kinds(snapshot)
    for index, command in commands(log).items():
        if index > start:
            yield from command_kinds(Reader(command))


def object_kind(path, folder):
    kind = {"backups": "part" if path.name.startswith("part-") else "backup",
            "segments": "merged segment" if path.name.count("-") == 2 else "segment",
            }.get(folder, folder.removesuffix("s"))
    data = path.read_bytes()
    is_encrypted = any(data[data.index(b"EMBA"):][6:14])
    return f"object {kind}" + " encrypted" * is_encrypted


def kinds(files):
    """The kinds in an unpacked fixture."""
    found = {kind for log in files.glob("**/log-*") if log.is_dir() for kind in log_kinds(log)}
    for folder in files.glob("archive/*/*"):
        # An object whose name begins with a dot is not written completely.
        objects = filter(pathlib.Path.is_file, folder.rglob("[!.]*"))
        found |= {object_kind(path, folder.name) for path in objects}
    return found


def kinds_in(tarballs):
    found = set()
    for tarball in tarballs:
        with tempfile.TemporaryDirectory() as files:
            shutil.unpack_archive(tarball, files)
            found |= kinds(pathlib.Path(files))
    return found


if __name__ == "__main__":
    print("\n".join(sorted(kinds_in(sys.argv[1:]))))
