// Files for Redis' tools, in the data directory:
//
//   dump.rdb          the last SAVE or BGSAVE
//   .ember-dump       which dump.rdb is the node's own (`DumpFile`)
//   .ember-sync-N     for one client of SYNC, while it reads

import ClusterEngine
package import ClusterService
package import DurableLog
import EmberCluster
import HostSystem
package import Keyspace
package import Logging
import NIOPosix
import RDBFormat
import Synchronization

extension DataDirectory {
    /// The writer of RDB files for `SAVE`, `BGSAVE` and `SYNC`.
    package func keyFiles(
        of keyspace: EmbeddedKeyspace<some PartitionAccess & Sendable>,
        following published: PublishedState, log: Logger
    ) throws(DiskError) -> any KeyFiles {
        let dump = DumpFile(on: root, boot: published.view.boot.epoch, log: log) {
            published.report($0)
        }
        return try RDBFiles(keyspace, on: root, dump, log: log) { published.view.functions }
    }
}

/// Writes the keyspace slot by slot, while clients go on. So each slot is a snapshot of one moment,
/// but the file as a whole is not.
final class RDBFiles<Partitions: PartitionAccess & Sendable, Storage: Disk & Sendable>: KeyFiles {
    /// Each reader's file takes as much of the disk as all keys.
    private static var copyLimit: Int { 4 }

    /// Operators put files for imports into the same directory, under names of their choice.
    private static var copyPrefix: String { ".ember-sync-" }

    private static func isCopy(_ name: String) -> Bool {
        name.hasPrefix(copyPrefix) && UInt(name.dropFirst(copyPrefix.count)) != nil
    }

    private let keyspace: EmbeddedKeyspace<Partitions>
    private let disk: Storage
    private let dump: DumpFile<Storage>
    private let log: Logger
    private let functions: @Sendable () -> FunctionTable
    private let saved = Mutex(SaveStatus(lastSuccess: NodeClock.wallMilliseconds() / 1_000))
    private let copies = CopyCount()

    /// Removes copies that an earlier process has left.
    init(
        _ keyspace: EmbeddedKeyspace<Partitions>, on disk: Storage, _ dump: DumpFile<Storage>,
        log: Logger,
        functions: @escaping @Sendable () -> FunctionTable = { FunctionTable() }
    ) throws(DiskError) {
        self.keyspace = keyspace
        self.disk = disk
        self.dump = dump
        self.log = log
        self.functions = functions
        for name in try disk.list() where Self.isCopy(name) { try disk.remove(name) }
    }

    var status: SaveStatus { saved.withLock { $0 } }

    var blocker: KeyFilesError? { writeBlocker ?? dump.blocker }

    func checkDump() { dump.check() }

    private var writeBlocker: KeyFilesError? {
        if !keyspace.isWhole { return .loading }
        return hasRoom(for: 0) ? nil : .noRoom
    }

    /// The space below twice the reserve is for the node's log and for its own files of the keys.
    private func hasRoom(for byteCount: Int) -> Bool {
        disk.space().map { $0.available - byteCount >= 2 * $0.reserve } ?? true
    }

    func save() async throws(KeyFilesError) {
        let isFirst = saved.withLock { status in
            defer { status.isSaving = true }
            status.timing.update(isRunning: true, at: NodeClock.now())
            return !status.isSaving
        }
        guard isFirst else { throw .isSaving }
        let changeCount = keyspace.changeCount()
        let result = await onThread { [self] () throws(KeyFilesError) in
            if let blocker { throw blocker }
            let name = "dump.rdb.tmp"
            try write(name)
            do throws(KeyFilesError) {
                try onDisk { () throws(DiskError) in try disk.flush(name) }
                try dump.replace(with: name)
            } catch {
                try? disk.remove(name)
                throw error
            }
        }
        saved.withLock { status in
            status.isSaving = false
            status.timing.update(isRunning: false, at: NodeClock.now())
            status.hasSucceeded = (try? result.get()) != nil
            guard status.hasSucceeded else { return }
            status.saves += 1
            status.savedChangeCount = changeCount
            status.lastSuccess = NodeClock.wallMilliseconds() / 1_000
        }
        try check(result)
    }

    func copy() async throws(KeyFilesError) -> any KeyFile {
        guard let ticket = copies.add(limit: Self.copyLimit) else {
            throw .tooManyCopies(Self.copyLimit)
        }
        let name = Self.copyPrefix + "\(ticket.number)"
        let result = await onThread { [self] () throws(KeyFilesError) in try write(name) }
        return KeyFileCopy(name, byteCount: try check(result), on: disk, ticket)
    }

    /// - Returns: The size of the file.
    @discardableResult
    private func write(_ name: String) throws(KeyFilesError) -> Int {
        let loadCount = keyspace.loadCount
        if let writeBlocker { throw writeBlocker }
        do throws(KeyFilesError) {
            try onDisk { () throws(DiskError) in try disk.create(name) }
            var file = RDBFile(
                now: NodeClock.wallMilliseconds() / 1_000,
                libraries: functions().libraries.map(\.code))
            var processor = ProcessorYield()
            for slot in (0..<HashSlot.count).lazy.compactMap({ HashSlot($0) }) {
                try keyspace.copyKeys(of: slot, to: &file) { file throws(KeyFilesError) in
                    processor.giveWay()
                    guard file.pendingByteCount >= 1 << 18 else { return }
                    try write(at: file.offset, of: name, file.take())
                }
            }
            try write(at: file.offset, of: name, file.finish())
            // A slot that was taken back may have left bytes behind the end.
            let size = file.offset
            try onDisk { () throws(DiskError) in try disk.truncate(name, to: size) }
            // Meanwhile the node may have given up its keys to copy those of a primary.
            guard keyspace.loadCount == loadCount else { throw .loading }
            warnOfRequirements()
            return size
        } catch {
            try? disk.remove(name)
            throw error
        }
    }

    /// The replies of Redis to these commands have no room for a warning.
    private func warnOfRequirements() {
        let hasDatabases = keyspace.hasKeys(outside: .slots)
        let now = NodeClock.wallMilliseconds()
        let last = hasDatabases ? keyspace.databaseStatistics(now: now).last?.database : nil
        let needs = LoadRequirements(
            hasExpiringFields: keyspace.expiringHashCount() > 0, highestDatabase: last?.index ?? 0)
        for warning in needs.warnings { log.warning("\(warning)") }
    }

    private func write(at offset: Int, of name: String, _ bytes: [UInt8]) throws(KeyFilesError) {
        guard hasRoom(for: bytes.count) else { throw .noRoom }
        try onDisk { () throws(DiskError) in try disk.write(bytes, to: name, at: offset) }
    }

    @discardableResult
    private func check<Value>(
        _ result: Result<Value, KeyFilesError>
    ) throws(KeyFilesError) -> Value {
        do throws(KeyFilesError) {
            return try result.get()
        } catch {
            log.error("cannot write the RDB file", metadata: ["reason": "\(error)"])
            throw error
        }
    }
}

/// Counts the copies that readers have, and names them.
private final class CopyCount: Sendable {
    /// One copy. It counts until it is released.
    final class Ticket: Sendable {
        let number: Int
        private let count: CopyCount

        fileprivate init(_ number: Int, in count: CopyCount) {
            self.number = number
            self.count = count
        }

        deinit { count.state.withLock { $0.open -= 1 } }
    }

    private let state = Mutex((open: 0, last: 0))

    /// - Returns: Nil if there are as many as there may be.
    func add(limit: Int) -> Ticket? {
        let number = state.withLock { state -> Int? in
            guard state.open < limit else { return nil }
            state.open += 1
            state.last += 1
            return state.last
        }
        return number.map { Ticket($0, in: self) }
    }
}

func onDisk<Value>(
    _ operation: () throws(DiskError) -> Value
) throws(KeyFilesError) -> Value {
    do throws(DiskError) {
        return try operation()
    } catch {
        throw error.reason == .full ? .noRoom : .failed("\(error)")
    }
}

private final class KeyFileCopy<Storage: Disk & Sendable>: KeyFile {
    let byteCount: Int
    private let name: String
    private let disk: Storage
    private let ticket: CopyCount.Ticket

    init(_ name: String, byteCount: Int, on disk: Storage, _ ticket: CopyCount.Ticket) {
        self.name = name
        self.byteCount = byteCount
        self.disk = disk
        self.ticket = ticket
    }

    deinit { try? disk.remove(name) }

    func read(from offset: Int, count: Int) async throws(KeyFilesError) -> [UInt8] {
        let name = name
        let disk = disk
        return try await onThread { () throws(KeyFilesError) in
            try onDisk { () throws(DiskError) in
                try disk.read(name, from: offset, count: count)
            }
        }.get()
    }
}

/// Work that blocks, away from the threads that clients and peers need.
private func onThread<Value: Sendable>(
    _ work: @escaping @Sendable () throws(KeyFilesError) -> Value
) async -> Result<Value, KeyFilesError> {
    let result = try? await NIOThreadPool.singleton.runIfActive {
        Result(catching: work)
    }
    guard let result else { preconditionFailure("the threads of the process have ended") }
    return result
}
