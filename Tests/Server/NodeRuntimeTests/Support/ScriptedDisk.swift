import DurableLog
import Glibc
import Synchronization

@testable import NodeRuntime

/// A real directory whose flushes and free space the test controls.
final class ScriptedDisk: Disk, Sendable {
    private let disk: FileDisk
    private let free = Mutex<DiskSpace?>(nil)
    /// Whoever has this lock holds all flushes.
    let flushing = Mutex(())
    /// Flushes that wait for that lock.
    let waitingFlushCount = Atomic<Int>(0)
    /// A test takes this lock to block the flushes of the checkpoint.
    let flushingCheckpoint = Mutex(())
    /// Flushes that wait for that lock.
    let waitingCheckpointCount = Atomic<Int>(0)
    /// While it is false, nobody gets to know what is there.
    let isReadable = Atomic<Bool>(true)
    /// How often somebody has asked for the free space.
    let checkCount = Atomic<Int>(0)
    let beforeWrite = Mutex<(@Sendable () -> Void)?>(nil)

    init(_ disk: FileDisk) { self.disk = disk }

    /// Of a volume of 1 GiB, which keeps 64 MiB for the node's own state.
    func leave(_ byteCount: Int?) {
        free.withLock {
            $0 = byteCount.map { DiskSpace(available: $0, total: 1 << 30) }
        }
    }

    func space() -> DiskSpace? {
        checkCount.wrappingAdd(1, ordering: .relaxed)
        return free.withLock { $0 }
    }

    func flush(_ name: String) throws(DiskError) {
        waitingFlushCount.wrappingAdd(1, ordering: .releasing)
        flushing.withLock { _ in _ = waitingFlushCount.wrappingSubtract(1, ordering: .releasing) }
        if name == "checkpoint" {
            waitingCheckpointCount.wrappingAdd(1, ordering: .releasing)
            flushingCheckpoint.withLock { _ in
                _ = waitingCheckpointCount.wrappingSubtract(1, ordering: .releasing)
            }
        }
        try disk.flush(name)
    }

    /// Recovery begins with this.
    func list() throws(DiskError) -> [String] {
        let end = ContinuousClock.now.advanced(by: .seconds(60))
        while !isReadable.load(ordering: .relaxed), ContinuousClock.now < end { usleep(1_000) }
        return try disk.list()
    }
    func byteCount(of name: String) throws(DiskError) -> Int? { try disk.byteCount(of: name) }
    func read(_ name: String, from offset: Int, count: Int) throws(DiskError) -> [UInt8] {
        try disk.read(name, from: offset, count: count)
    }
    func readConcurrently(
        _ name: String, from offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        try disk.readConcurrently(name, from: offset, count: count)
    }
    func create(_ name: String) throws(DiskError) { try disk.create(name) }
    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(DiskError) {
        beforeWrite.withLock { $0 }?()
        try disk.write(bytes, to: name, at: offset)
    }
    func truncate(_ name: String, to byteCount: Int) throws(DiskError) {
        try disk.truncate(name, to: byteCount)
    }
    func rename(_ name: String, to newName: String) throws(DiskError) {
        try disk.rename(name, to: newName)
    }
    func remove(_ name: String) throws(DiskError) { try disk.remove(name) }
    func flushDirectory() throws(DiskError) { try disk.flushDirectory() }
}
