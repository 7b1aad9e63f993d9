"""Whether an archive gets slower in a bucket with versioning. MinIO gets --markers delete markers
among the manifests, which is about a day of use. A change of leader, `backup verify` and
`recover cluster` are then compared with those of an archive without these markers.

`day`: an archive of this build, which also has the markers of its signposts and of a run of
segments. `upgraded`: an archive that release 0.8.0 has written, at feature level 7. `finalized`:
the same after `upgrade finalize`. The first run of these two parts compiles the release, unless
OLD_NODE names its ember-node.
"""

import contextlib
import ctypes
import ctypes.util
import struct
import time
from collections.abc import Callable, Iterable, Iterator

from Tests.Benchmarks.benchmark import Benchmark, Options, in_turn
from Tests.Benchmarks.table import Table
from Tests.System.Support.buckets import BucketCluster, VersionedBucket
from Tests.System.Support.processes import REFUSALS, Repeater, wait_until
from Tests.System.Support.resp import load
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure, report
from Tests.System.Upgrade import builds

# The time without markers, divided by the time with them.
RATIO_MIN = 0.5
KEY_COUNT = 1_000
# These are from Frame.swift, ArchiveNames.swift and Signpost.swift.
FRAME_HEAD = struct.Struct("<4sBBQII")
CLUSTER_ID_BYTES = 20
GROUP_SIZE = 4_096
SIGNPOST_SPANS = 8 << 16, 8 << 8, 8


def crc64(data: bytes) -> int:
    """With the polynomial of Jones."""
    value = 0
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x95AC9329AC4BC9B5 if value & 1 else 0)
    return value


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def renumbered(manifest: bytes, number: int) -> bytes:
    """The same manifest under another number. The old number must be below 128."""
    magic, version, _, _, size, stored_size = FRAME_HEAD.unpack_from(manifest)
    zstd = ctypes.CDLL(ctypes.util.find_library("zstd"))
    old = ctypes.create_string_buffer(size)
    stored = manifest[FRAME_HEAD.size:][:stored_size]
    if zstd.ZSTD_decompress(old, ctypes.c_size_t(size), stored,
                            ctypes.c_size_t(stored_size)) != size:
        raise Failure("a manifest cannot be decompressed")
    plain = old.raw[:CLUSTER_ID_BYTES] + varint(number) + old.raw[CLUSTER_ID_BYTES + 1:]
    new = ctypes.create_string_buffer(len(plain) + 1_000)
    count = zstd.ZSTD_compress(new, ctypes.c_size_t(len(new)), plain,
                               ctypes.c_size_t(len(plain)), 1)
    frame = FRAME_HEAD.pack(magic, version, 1, 0, len(plain), count) + new.raw[:count]
    context = b"%016x" % number + struct.pack("<QB", 0, 1)
    return frame + struct.pack("<Q", crc64(context + frame))


class Archive:
    """A cluster of three shards whose manifests have the numbers of an old archive."""

    def __init__(self, bucket: VersionedBucket, cluster: BucketCluster) -> None:
        self.bucket = bucket
        self.cluster = cluster
        self.id = cluster.await_window()["cluster_id"]
        self.folder = f"ember/{self.id}"
        self.point_count = 0

    def skip_to(self, number: int) -> None:
        """A reset goes on from the location's last manifest, whatever its number is."""
        file = self.bucket.directory / "manifest"
        if not self.bucket.request("GET", f"/{self.folder}/manifests/{1:016x}", "--output", file):
            raise Failure("the first manifest cannot be read")
        file.write_bytes(renumbered(file.read_bytes(), number))
        name = f"/{self.folder}/manifests/{number:016x}"
        if not self.bucket.request("PUT", name, "--data-binary", f"@{file}"):
            raise Failure("the renumbered manifest cannot be stored")
        self.cluster.emberctl("archive", "reset", "--yes")
        wait_until(lambda: self.bucket.has(f"{self.folder}/manifests/{number + 8:016x}"),
                   "the archive goes on", 120, self.cluster, 0.5)
        self.cluster.await_window()

    def add_markers(self, names: Iterable[str]) -> None:
        report("making delete markers")
        self.bucket.add_markers(f"{self.folder}/{name}" for name in names)

    def change_leader(self) -> None:
        """Ends when the new leader has written a manifest, which a restore point waits for."""
        former = self.cluster.leader()
        self.cluster.post("/v1/raft/transfer_leadership", {})
        wait_until(lambda: self.cluster.leader() not in (None, former), "a new leader", 30)
        self.point_count += 1
        self.cluster.post("/v1/restore_points", {"name": f"point-{self.point_count}"})

    def verify(self) -> None:
        self.cluster.emberctl("backup", "verify", "--at", "latest")

    def time_recovery(self) -> float:
        with BucketCluster(self.bucket, 1) as cluster:
            cluster.await_window()
            seconds = timed(lambda: cluster.emberctl(
                "recover", "cluster", "--from-cluster", self.id, "--yes"))
            if cluster.nodes[0].ask("EXISTS", *keys()) != KEY_COUNT:
                raise Failure("the recovered cluster lacks keys")
        return seconds


def keys() -> list[bytes]:
    return [b"{key}%d" % number for number in range(KEY_COUNT)]


def write(node: Node) -> None:
    """The node is down during the upgrade and the recoveries."""
    with contextlib.suppress(*REFUSALS):
        node.ask("INCR", "{key}counter")


def timed(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def manifests(count: int) -> Iterator[str]:
    return (f"manifests/{number:016x}" for number in range(1, count + 1))


def other_objects(shard_id: str, count: int) -> Iterator[str]:
    """The signposts of so many manifests, and as many segments of a run that has expired."""
    for number in range(0, count - SIGNPOST_SPANS[-1], SIGNPOST_SPANS[-1]):
        words = (f"{~(number - number % span) % 2 ** 64:016x}" for span in SIGNPOST_SPANS)
        yield "0-index/2/" + "/".join(words)
    for number in range(count):
        run = f"segments/{shard_id}/{1:016x}-{1:016x}"
        yield f"{run}/{number // GROUP_SIZE:016x}/{1:016x}-{number:016x}"


@contextlib.contextmanager
def aged_archive(count: int, has_markers: bool, part: str) -> Iterator[Archive]:
    is_upgraded = part != "day"
    build = builds.previous() if is_upgraded else builds.current()
    with VersionedBucket() as bucket, BucketCluster(bucket, 3, **build._asdict()) as cluster:
        archive = Archive(bucket, cluster)
        load(cluster.primary_of("key"), [(b"SET", key, b"x" * 100) for key in keys()])
        writer = cluster.primary_of("key")
        with Repeater(lambda: write(writer), pause=0.1):
            archive.skip_to(count + 1)
            if is_upgraded:
                upgrade(cluster)
            if has_markers:
                archive.add_markers(manifests(count))
            if part == "finalized":
                cluster.emberctl("upgrade", "finalize", "--durability", "sync", "--yes")
                wait_until(bucket.path(f"{archive.folder}/0-index").exists, "the index", 120,
                           cluster, 0.5)
            if has_markers and not is_upgraded:
                # In real use, the sweep that deleted the run would have left its record.
                archive.change_leader()
                sweeps = bucket.path(f"{archive.folder}/sweeps")
                wait_until(sweeps.exists, "the record of a sweep", 120, cluster, 0.5)
                archive.add_markers(other_objects(writer.shard_id, count))
            yield archive


def upgrade(cluster: BucketCluster) -> None:
    """Restarts each node with this build. The feature level stays."""
    for node in cluster.nodes:
        node.stop()
        node.program, node.cli = builds.current()
        node.start()
        node.await_start()
        cluster.await_health()


def compare(options: Options, table: Table, what: str, part: str) -> None:
    count = options.size(options.markers, 2_000)

    def add_row(name: str, measure: Callable[[Archive], float]) -> None:
        seconds = in_turn(name, options.rounds, [old, fresh], measure)
        table.compare(f"{what}: {name}, s; beside no markers", seconds[old], seconds[fresh], False,
                      RATIO_MIN)

    with contextlib.ExitStack() as stack:
        old = stack.enter_context(aged_archive(count, True, part))
        fresh = stack.enter_context(aged_archive(count, False, part))
        add_row("change of leader", lambda archive: timed(archive.change_leader))
        add_row("backup verify", lambda archive: timed(archive.verify))
        for node in old.cluster.nodes + fresh.cluster.nodes:
            node.kill()
        add_row("recover cluster", Archive.time_recovery)


BENCHMARK = Benchmark(
    {"day": lambda options, table: compare(options, table, "a day old", "day"),
     "upgraded": lambda options, table: compare(options, table, "from 0.8.0", "upgraded"),
     "finalized": lambda options, table: compare(options, table, "finalized", "finalized")},
    rounds=5, markers=80_000)
