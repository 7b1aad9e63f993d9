// Carries out the engine's actions on the disk. Their order decides whether a node survives a
// crash, so the runtime and the simulator share this code.

package import ClusterEngine
package import DurableLog
package import EmberCluster
package import RaftConsensus
import WireCodec

/// A disk write that the cluster engine has asked for, such as Raft entries, a snapshot or a new
/// identity.
package enum StoreTask: Sendable {
    case write(RaftWrite<ClusterCommand>)
    case snapshot(SnapshotToInstall, dropThrough: LogIndex)
    case distrustLog
    case record(StoredIdentity)
    case adopt(StoredIdentity)
}

/// Stores a node's identity and its Raft log on disk. It has one owner, which performs tasks in the
/// order of the engine's actions, and reports them as durable when ``perform(_:)`` has returned.
package struct NodeStore<Files: NodeFiles> {
    package typealias Log = DurableLog<Files.Storage, ClusterCommand>

    private let files: Files
    private var log: Log
    private var generation: UInt64
    /// The number of the Raft log from this node's former identity, if that log must still be
    /// removed.
    private var abandoned: UInt64?
    /// Whether the marker file `begun` already records that the current Raft log has had content.
    private var isMarked = false
    /// Tasks that are not passed to the log yet, in order.
    private var backlog: [StoreTask] = []

    package init(files: Files, log: Log, generation: UInt64) {
        self.files = files
        self.log = log
        self.generation = generation
    }

    /// The Raft term, vote and last index that are on disk, and that a restart would find now.
    package var durable: (hardState: HardState, lastIndex: LogIndex) {
        (log.durableHardState, log.durableIndex)
    }

    // MARK: Starting

    /// Reads the node's identity and records this start in it. A new node gets a random identity.
    /// The stored ``BootPlace`` (a hash of kernel and data directory) is not updated: it remains
    /// that of the last process that is known not to have run beside a copy of this node.
    ///
    /// - Parameter highest: The highest feature level that this version knows.
    /// - Throws: ``LogError/unknownLevel(_:)`` when the node's cluster is above it. The directory
    ///   stays as it is then.
    package static func identify(
        on files: Files, at place: BootPlace, knowing highest: FeatureLevel,
        using generator: inout some RandomNumberGenerator
    ) throws(LogError) -> StoredIdentity {
        let found = try storedIdentity(on: files, knowing: highest)
        if found == nil { try requireNoLog(on: files) }
        var stored =
            found
            ?? StoredIdentity(
                identity: .founder(.random(using: &generator), using: &generator), boot: .none,
                place: place)
        stored.boot = stored.boot.next(nonce: generator.next())
        if stored.place == .unknown { stored.place = place }
        try write(stored, on: files)
        removeOldLogs(on: files, except: stored.identity.generation)
        return stored
    }

    /// Reads the identity file, and refuses a directory whose feature level is unknown.
    static func storedIdentity(
        on files: Files, knowing highest: FeatureLevel = .highest
    ) throws(LogError) -> StoredIdentity? {
        let stored = try identityFile(on: files.root)
        guard let level = stored?.level else { return stored }
        guard level <= highest else { throw .unknownLevel(level) }
        guard level >= .oldest else {
            throw .unknownFormat(file: "identity", why: "feature level \(level.number)")
        }
        return stored
    }

    /// Reads the identity file of a directory; nil if it has none.
    package static func identityFile(on root: Files.Storage) throws(LogError) -> StoredIdentity? {
        try AtomicFile("identity", on: root, version: 2, oldestVersion: 1).read()
    }

    /// Writes the identity file. It has format version 2 only if it holds a feature level or a
    /// recovery promise, and version 1 otherwise.
    static func write(_ stored: StoredIdentity, on files: Files) throws(LogError) {
        let version: UInt32 = stored.level == nil && stored.promise == nil ? 1 : 2
        try AtomicFile("identity", on: files.root, version: version).write(stored)
    }

    /// Removes all Raft logs but the current one. A crash during a change of identity leaves an old
    /// log behind. If a log cannot be removed now, the next start tries again.
    private static func removeOldLogs(on files: Files, except generation: UInt64) {
        for name in (try? files.root.list()) ?? [] where name.hasPrefix("log-") {
            // Our logs are numbered consecutively, so a directory such as `log-2024` is not ours.
            guard let old = UInt64(name.dropFirst(4)), name == "log-\(old)", old != generation,
                old <= generation + 1
            else { continue }
            try? files.removeLogDirectory(generation: old)
        }
    }

    /// The identity is written before the first log is made. So a log without an identity belongs
    /// to an unknown node, and a new node must not adopt it.
    private static func requireNoLog(on files: Files) throws(LogError) {
        let names = try onDisk { () throws(DiskError) in try files.root.list() }
        guard let log = names.first(where: { $0.hasPrefix("log-") }) else { return }
        throw .missing(
            file: "identity",
            why: """
                the data directory contains the Raft log \(log) of an unknown node; restore the \
                identity file, or use an empty data directory
                """)
    }

    /// Opens the node's current Raft log and recovers its content, or creates the log.
    ///
    /// The log counts as lost if it is empty although the file `begun` says that it had content:
    /// the node has forgotten its votes and entries. A log that an earlier process has distrusted
    /// counts as lost too, whatever it holds now.
    package static func openLog(
        on files: Files, generation: UInt64
    ) throws(LogError) -> (log: Log, recovered: RecoveredLog<ClusterCommand>) {
        let directory = try onDisk { () throws(DiskError) in
            try files.logDirectory(generation: generation)
        }
        var (log, recovered) = try Log.open(on: directory, settings: files.logSettings)
        let begun = try Mark.begun.generation(on: files)
        let distrusted = try Mark.distrusted.generation(on: files)
        recovered.isLost =
            recovered.isBlank && begun == generation || distrusted == generation
        recovered.isForced = try Mark.forced.generation(on: files) == generation
        return (log, recovered)
    }

    /// A marker file that records a fact about one of the node's Raft logs. It contains the number
    /// (generation) of that log.
    enum Mark: String {
        /// Names the newest Raft log that has ever been non-empty.
        case begun
        /// Names a Raft log that may lack votes or entries that the node has acknowledged.
        case distrusted
        /// Names the Raft log in which an operator has made the node the only voter.
        case forced

        /// Reads the number of the Raft log that this marker file names; nil if the file does not
        /// exist.
        func generation(on files: Files) throws(LogError) -> UInt64? {
            try AtomicFile(rawValue, on: files.root).read { (reader) throws(WireError) in
                try reader.counter("generation")
            }
        }

        func set(_ generation: UInt64, on files: Files) throws(LogError) {
            if try self.generation(on: files) == generation { return }
            try AtomicFile(rawValue, on: files.root).write { $0.varint(generation) }
        }
    }

    // MARK: Running

    /// Makes tasks durable. Consecutive writes share one flush.
    ///
    /// - Throws: A retryable error when the disk is full or no descriptor is free. The tasks are
    ///   kept, and `perform([])` continues with them later. After any other error nobody knows what
    ///   is durable, so the process must end.
    package mutating func perform(_ tasks: [StoreTask]) throws(LogError) {
        backlog += tasks
        while let task = backlog.first {
            try execute(task)
            backlog.removeFirst()
        }
        try log.flush()
        try markIfDue()
    }

    /// Writes the marker file `begun` after the log's first flush, and before that flush is
    /// reported. So a node with this file may have voted or acknowledged entries. A node without it
    /// has not, and may still found a cluster.
    private mutating func markIfDue() throws(LogError) {
        guard !isMarked, !log.isBlank else { return }
        try Mark.begun.set(generation, on: files)
        isMarked = true
    }

    /// Performs one task. Each of its steps is safe to repeat, because the whole task is retried if
    /// a later step finds the disk full.
    private mutating func execute(_ task: StoreTask) throws(LogError) {
        switch task {
        case .write(let write): log.append(write)
        case .snapshot(let snapshot, let dropThrough):
            try log.flush()
            try log.saveSnapshot(snapshot)
            try log.dropPrefix(upTo: dropThrough)
        case .record(let stored): try Self.write(stored, on: files)
        case .distrustLog: try Mark.distrusted.set(generation, on: files)
        case .adopt(let stored):
            try log.flush()
            try adopt(stored)
        }
    }

    /// Free space on the disk; nil if it cannot be measured.
    package func space() -> DiskSpace? { log.space() }

    /// Moves the node to another cluster. The new log is made first. Writing the identity is the
    /// one atomic step that switches from the old log to the new one.
    private mutating func adopt(_ stored: StoredIdentity) throws(LogError) {
        if generation != stored.identity.generation {
            log = try Self.openLog(on: files, generation: stored.identity.generation).log
            try Self.write(stored, on: files)
            abandoned = generation
            generation = stored.identity.generation
            isMarked = false
        }
        guard let abandoned else { return }
        try onDisk { () throws(DiskError) in try files.removeLogDirectory(generation: abandoned) }
        self.abandoned = nil
    }
}

extension RecoveredLog<ClusterCommand> {
    /// The state that the engine starts from. If the log is lost, even a founder starts without
    /// voters. It must not elect itself again, because others may have joined its cluster.
    package func state(of identity: NodeIdentity) -> RecoveredState<ClusterCommand> {
        RecoveredState(
            hardState: hardState,
            snapshot: snapshot?.point ?? (isLost ? .origin : identity.origin), entries: entries)
    }
}
