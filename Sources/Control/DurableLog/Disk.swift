/// One flat directory of files: all that durable state needs from the world.
///
/// A reference: copies of a log share it. The names it is given contain no separator. It has one
/// user at a time and returns when the operation is done. What an operation promises after a crash:
///
///   - Written bytes survive whole, in part (any subset of sectors) or not at all, until
///     ``flush(_:)`` of the file returns.
///   - Names created, renamed or removed survive or not, each for itself, until
///     ``flushDirectory()`` returns.
package protocol Disk: AnyObject {
    /// Names of all files, in any order.
    func list() throws(DiskError) -> [String]

    /// Nil when there is no such file.
    func byteCount(of name: String) throws(DiskError) -> Int?

    /// Up to `count` bytes, fewer where the file ends.
    func read(_ name: String, from offset: Int, count: Int) throws(DiskError) -> [UInt8]

    /// The same for a second user, on another thread. The first one may remove the file meanwhile.
    func readConcurrently(_ name: String, from offset: Int, count: Int) throws(DiskError) -> [UInt8]

    /// Makes an empty file; one that exists is emptied.
    func create(_ name: String) throws(DiskError)

    /// Overwrites and extends; `offset` is at most the size of the file.
    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(DiskError)

    /// Returns when the file's bytes and size are on stable storage.
    func flush(_ name: String) throws(DiskError)

    func truncate(_ name: String, to byteCount: Int) throws(DiskError)

    /// Replaces a file that has the new name.
    func rename(_ name: String, to newName: String) throws(DiskError)

    /// A file that is not there is no error.
    func remove(_ name: String) throws(DiskError)

    /// Returns when the names are on stable storage.
    func flushDirectory() throws(DiskError)

    /// Free space; nil when the disk does not report it.
    func space() -> DiskSpace?

    /// Closes the file, so that its space is free when another program removes it.
    func release(_ name: String)
}

extension Disk {
    package func space() -> DiskSpace? { nil }
    package func release(_ name: String) {}

    package func readConcurrently(
        _ name: String, from offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        try read(name, from: offset, count: count)
    }
}

/// The bytes of a volume.
package struct DiskSpace: Hashable, Sendable {
    package let available: Int
    package let total: Int

    package init(available: Int, total: Int) {
        self.available = available
        self.total = total
    }

    /// Space that is kept for votes and for entries from a leader, after proposals are refused. It
    /// holds some segments and a second snapshot. On a small volume it is an eighth; otherwise the
    /// volume would count as full from the start.
    package var reserve: Int { min(64 << 20, total / 8) }

    /// Whether proposals should be refused now, before a write fails.
    package var isShort: Bool { available < reserve }

    /// Whether to warn the operator now, before the disk is full.
    package var isScarce: Bool { available < 2 * reserve }
}

/// An operation that the disk did not carry out.
package struct DiskError: Error, Hashable, Sendable {
    package enum Operation: String, Hashable, Sendable {
        case list, measure, read, create, write, flush, truncate, rename, remove
        case flushDirectory = "flush directory"
    }

    package enum Reason: Hashable, Sendable {
        /// No space, or a quota is used up.
        case full
        /// The process or the system has no free file descriptor. Nothing was done.
        case noDescriptor
        /// The system's error number.
        case failed(code: Int32)
    }

    package let operation: Operation
    /// Empty when the operation concerns the directory.
    package let file: String
    package let reason: Reason

    package init(_ operation: Operation, file: String = "", reason: Reason) {
        self.operation = operation
        self.file = file
        self.reason = reason
    }
}

extension DiskError: CustomStringConvertible {
    package var description: String {
        let what = file.isEmpty ? operation.rawValue : "\(operation.rawValue) \(file)"
        return switch reason {
        case .full: "\(what): no space left"
        case .noDescriptor: "\(what): too many open files"
        case .failed(let code): "\(what): system error \(code)"
        }
    }
}
