"""Hosts that also have a disk, a wall clock and a power switch of their own."""

import contextlib
import errno
import fcntl
import functools
import os
import pathlib
import struct
import tempfile
import uuid

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.network import Host, clean_up
from Tests.System.Support.processes import end
from Tests.System.Support.tools import Failure, needing, require_swift, run

# The image is sparse, so only what a node writes takes room.
DISK_BYTES = 4 << 30
# What "about the last second" of durability.md may be on a busy machine.
UNFLUSHED_SECONDS = 2.5
# Stops a file system at once, and writes neither its cached data nor its journal.
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
# The fields of `struct faults` in faults.c.
FAULTS = ("disk_delay_ms", "fsync_hangs", "clock_offset_seconds", "read_delay_ms", "fsync_delay_ms",
          "flush_count")
# A node recognizes a power cut by a new boot id. `ip netns exec` keeps this mount private.
WITH_BOOT_ID = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'
# Not even SIGKILL ends a process that waits for a frozen file system, so thaw the disk first.
REMOVE_DIRECTORY = 'mountpoint "$1/disk" && fsfreeze -u "$1/disk"; umount -l "$1/disk"; rm -r "$1"'


@functools.cache
def fault_library():
    """The bytes of faults.c, compiled."""
    require_swift()
    with tempfile.TemporaryDirectory() as directory:
        library = pathlib.Path(directory, "faults.so")
        run("clang", "-shared", "-fPIC", "-O", "-Wall", "-Werror", "-o", library,
            pathlib.Path(__file__).with_name("faults.c"))
        return library.read_bytes()


class LibraryFaults:
    """The faults of faults.c, for a program whose command line begins with `preload`. They need no
    root."""

    def __init__(self, directory):
        self.faults = directory / "faults"
        self.faults.write_bytes(bytes(8 * len(FAULTS)))
        library = directory / "faults.so"
        library.write_bytes(fault_library())
        self.preload = "env", f"LD_PRELOAD={library}", f"HOST_FAULTS={self.faults}"

    def slow_disk(self, milliseconds):
        """Each `pwrite`, `fsync` and `fdatasync` takes so much longer."""
        return self.injecting("disk_delay_ms", milliseconds)

    def slow_fsync(self, milliseconds: int) -> contextlib.AbstractContextManager[None]:
        """Each `fsync` and `fdatasync` takes so much longer."""
        return self.injecting("fsync_delay_ms", milliseconds)

    def flush_count(self) -> int:
        """The calls of `fsync` and `fdatasync` so far."""
        return struct.unpack_from("q", self.faults.read_bytes(), 8 * FAULTS.index("flush_count"))[0]

    def slow_reads(self, milliseconds):
        """Each `pread` takes so much longer, so a small store loads like a large one."""
        return self.injecting("read_delay_ms", milliseconds)

    def hanging_fsync(self):
        """Writes reach the page cache, but no `fsync` or `fdatasync` returns."""
        return self.injecting("fsync_hangs", 1)

    def clock_ahead(self, seconds):
        return self.injecting("clock_offset_seconds", seconds)

    @contextlib.contextmanager
    def injecting(self, fault, value):
        offset = 8 * FAULTS.index(fault)
        with self.faults.open("r+b") as file:
            os.pwrite(file.fileno(), struct.pack("q", value), offset)
            try:
                yield
            finally:
                os.pwrite(file.fileno(), bytes(8), offset)


class FaultyCluster(Cluster):
    """Each node has `faults`, with which its disk becomes slow."""

    def make_node(self, port, **settings):
        node = super().make_node(port, **settings)
        node.faults = LibraryFaults(node.directory)
        node.prefix = node.faults.preload
        return node


class Machine(Host, LibraryFaults):
    """Its disk is ext4 on a loop device, mounted at `disk`."""

    def __init__(self, network, number):
        Host.__init__(self, network, number)
        with needing("loop devices"):
            run("losetup", "--find")
        directory = pathlib.Path(tempfile.mkdtemp(prefix=f"{self.name}-"))
        network.enter_context(clean_up(REMOVE_DIRECTORY, directory))
        self.disk = directory / "disk"
        self.data = self.disk / "data"
        self.image = directory / "disk.img"
        self.boot_id = directory / "boot_id"
        LibraryFaults.__init__(self, directory)
        self.prefix += ("sh", "-c", WITH_BOOT_ID, self.boot_id, *self.preload)
        self.disk.mkdir()
        # Nodes run as root, so blocks that are reserved for root would keep a full disk writable.
        run("mkfs.ext4", "-q", "-m", 0, "-E", "lazy_journal_init", self.image,
            f"{DISK_BYTES >> 10}k")

    def boot(self):
        self.boot_id.write_text(f"{uuid.uuid4()}\n")
        run("mount", "-o", "loop,noinit_itable", self.image, self.disk)
        super().boot()

    def mounted_disk(self):
        """Without the mount, a fault would hit the file system of the developer's machine."""
        if not self.disk.is_mount():
            raise Failure(f"{self.disk} is not mounted")
        return self.disk

    @contextlib.contextmanager
    def stalled_disk(self):
        """Every write blocks in the kernel."""
        run("fsfreeze", "--freeze", self.mounted_disk())
        try:
            yield
        finally:
            run("fsfreeze", "--unfreeze", self.disk)

    @contextlib.contextmanager
    def full_disk(self, free_bytes=0):
        """Another file takes all room on the disk, except for `free_bytes`."""
        with tempfile.TemporaryFile(dir=self.mounted_disk()) as filler:
            try:
                os.posix_fallocate(filler.fileno(), 0, DISK_BYTES)
            except OSError as error:  # The file keeps the blocks that it has got.
                if error.errno != errno.ENOSPC:
                    raise
            if free_bytes:
                filler.truncate(os.fstat(filler.fileno()).st_size - free_bytes)
                os.fsync(filler.fileno())
            yield

    def lose_power(self):
        """Nothing reaches the network or the disk any more, so peers see no connection close."""
        self.network.link("del", self.cable)
        descriptor = os.open(self.mounted_disk(), os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)

    def reboot(self):
        """The mount namespaces of other hosts may still hold the stopped file system, and `mount`
        would use it again. A copy of the image gets a new loop device."""
        run("umount", "--lazy", self.disk)
        copy = self.image.with_suffix(".new")
        run("cp", "--sparse=always", self.image, copy)
        copy.replace(self.image)
        self.boot()


@contextlib.contextmanager
def power_cut(*nodes):
    """The machines of these nodes lose all that was not flushed. They boot after the block."""
    machines = dict.fromkeys(node.host for node in nodes)
    for machine in machines:
        machine.lose_power()
    end(nodes)
    for machine in machines:
        machine.close()
    yield
    for machine in machines:
        machine.reboot()
        for node in nodes:
            if node.host is machine:
                node.start()
