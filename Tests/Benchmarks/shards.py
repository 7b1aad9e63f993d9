"""One shard of nodes or of peers whose members have disks of their own."""

import contextlib
import pathlib
import tempfile
from collections.abc import Iterator

from Tests.Benchmarks.breadth.clock import used_microseconds
from Tests.Benchmarks.loads import LOADS, Served, fill, serve
from Tests.System.Support.cluster import Cluster, Group
from Tests.System.Support.machines import REMOVE_DIRECTORY, LibraryFaults
from Tests.System.Support.network import clean_up
from Tests.System.Support.processes import entered, wait_until
from Tests.System.Support.servers import Node, Peer, Server
from Tests.System.Support.tools import needing, require_root, run

DISK_MIB = 1_024


@contextlib.contextmanager
def journaled_disk() -> Iterator[pathlib.Path]:
    """An empty directory on ext4 with a journal, on a loop device."""
    require_root("loop devices")
    directory = pathlib.Path(tempfile.mkdtemp(prefix="ember-disk-"))
    image, disk = directory / "disk.img", directory / "disk"
    with clean_up(REMOVE_DIRECTORY, directory):
        disk.mkdir()
        # In a sparse image the first write to a block is slower, which a disk's is not. That would
        # handicap servers that append to their files.
        run("dd", "if=/dev/zero", f"of={image}", "bs=1M", f"count={DISK_MIB}", "conv=fsync")
        run("mkfs.ext4", "-q", "-E", "nodiscard,lazy_journal_init,lazy_itable_init", image)
        with needing("loop devices"):
            run("mount", "-o", "loop,noinit_itable", image, disk)
        (disk / "data").mkdir(0o700)
        yield disk / "data"


class Shard(Group):
    """It has the keys of the loads. A safe shard acknowledges a write when all members have
    flushed it. Otherwise it waits neither for disks nor for replicas."""

    primary: Server
    # The replicas that a client must name in `WAIT`.
    wait_for = 0

    def place(self, server: Server, setting: str) -> None:
        server.settings[setting] = self.stack.enter_context(journaled_disk())
        server.faults = LibraryFaults(server.directory)
        server.prefix = server.faults.preload

    def slow_fsync(self, milliseconds: int) -> contextlib.AbstractContextManager[object]:
        return entered(server.faults.slow_fsync(milliseconds) for server in self.nodes)

    def serve(self, load: str, seconds: float) -> Served:
        return serve(self.primary, LOADS[load], seconds, self.wait_for)

    def used_microseconds(self) -> float:
        return sum(map(used_microseconds, self.nodes))


class NodeShard(Shard, Cluster):
    def __init__(self, replicas: int, is_safe: bool = True, **settings: object) -> None:
        super().__init__(1, replicas, durability=None if is_safe else "async", **settings)

    def make_node(self, port: int, **settings: object) -> Node:
        node = super().make_node(port, **settings)
        self.place(node, "data_dir")
        return node

    def launch(self) -> None:
        super().launch()
        self.primary = self.primary_of("probe")
        fill(self.primary)


class PeerShard(Shard):
    def __init__(self, program: str, replicas: int, is_safe: bool = True) -> None:
        self.program = program
        self.replica_count = replicas
        self.wait_for = replicas if is_safe else 0
        self.settings = {"appendonly": "yes", "appendfsync": "always"} if is_safe else {}

    def launch(self) -> None:
        servers = [Peer(self.program, **self.settings) for _ in range(self.replica_count + 1)]
        for server in servers:
            self.place(server, "dir")
        self.start_all(servers)
        self.primary, *replicas = servers
        self.primary.take_all_slots()
        for replica in replicas:
            self.primary.ask("CLUSTER MEET", *replica.endpoint)
            wait_until(replica.serves, "a replica joins")
            replica.ask("CLUSTER REPLICATE", self.primary.id)
            wait_until(replica.is_linked, "the copy", 60, self)
        fill(self.primary)
