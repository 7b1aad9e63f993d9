package import EmberCluster

/// The duration of work that runs now and then, such as a save.
package struct RunTiming: Hashable, Sendable {
    /// When the present run began; nil between two runs.
    package private(set) var since: Instant?
    /// The duration of the last run; nil before one has ended.
    package private(set) var last: Duration?

    package init() {}

    /// Notes whether the work runs at this moment.
    package mutating func update(isRunning: Bool, at now: Instant) {
        if isRunning {
            since = since ?? now
        } else if let start = since.take() {
            last = start.duration(to: now)
        }
    }
}

/// The outcome of the last `SAVE` or `BGSAVE`.
package struct SaveStatus: Hashable, Sendable {
    package var isSaving = false
    /// The time of the last successful save in Unix seconds, or the start of the process if there
    /// was none.
    package var lastSuccess: Int64
    /// Whether the last attempt succeeded.
    package var hasSucceeded = true
    package var saves = 0
    /// The store's count of changes when the last successful attempt began.
    package var savedChangeCount: UInt64 = 0
    package var timing = RunTiming()

    package init(lastSuccess: Int64) { self.lastSuccess = lastSuccess }
}

/// Why the keys are not written to a file.
package enum KeyFilesError: Error, Hashable, Sendable {
    /// The node has only part of its primary's keys so far, or does not know its role yet.
    case loading
    /// The disk is full except for the reserve, which the node needs for its log.
    case noRoom
    case isSaving
    /// Too many clients hold a copy already. The value is their number.
    case tooManyCopies(Int)
    case failed(String)
}

/// Writes this node's keys to files in the format of Redis (RDB). The runtime implements it.
package protocol KeyFiles: Sendable {
    var status: SaveStatus { get }

    /// Why ``save()`` cannot begin now; nil if it can.
    var blocker: KeyFilesError? { get }

    /// Tells the operator of a `dump.rdb` that this node did not write. Blocks on the disk.
    func checkDump()

    /// Replaces the node's own `dump.rdb` in the data directory. Returns when the file is durable.
    func save() async throws(KeyFilesError)

    /// Makes a temporary RDB file for one reader. It is removed when the reader releases it.
    func copy() async throws(KeyFilesError) -> any KeyFile
}

/// A file that does not change any more.
package protocol KeyFile: Sendable {
    var byteCount: Int { get }
    /// Returns up to `count` bytes.
    func read(from offset: Int, count: Int) async throws(KeyFilesError) -> [UInt8]
}

/// A stub for nodes and tests without a disk.
package struct NoKeyFiles: KeyFiles {
    package init() {}
    package var status: SaveStatus { SaveStatus(lastSuccess: 0) }
    package var blocker: KeyFilesError? {
        .failed("the node has no data directory to save keys in")
    }
    package func checkDump() {}
    package func save() async throws(KeyFilesError) {
        throw .failed("the node has no data directory to save keys in")
    }
    package func copy() async throws(KeyFilesError) -> any KeyFile {
        throw .failed("the node has no data directory to save keys in")
    }
}
