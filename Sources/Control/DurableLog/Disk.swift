/// The file operations that durable storage needs, on one directory without subdirectories.
///
/// It is a reference type, so copies of a log share it. File names contain no path separator. It
/// has one user at a time, and each call blocks until it is done. After a crash:
///
///   - Written bytes survive whole, in part (any subset of sectors) or not at all, until
///     ``flush(_:)`` of the file returns.
///   - Each creation, rename or removal may survive or not, independently of the others, until
///     ``flushDirectory()`` returns.
package protocol Disk: AnyObject {
    /// Names of all files, in any order.
    func list() throws(DiskError) -> [String]

    /// The size of a file in bytes; nil if there is no such file.
    func byteCount(of name: String) throws(DiskError) -> Int?

    /// Reads up to `count` bytes; fewer if the file ends before.
    func read(_ name: String, from offset: Int, count: Int) throws(DiskError) -> [UInt8]

    /// Like ``read(_:from:count:)``, but safe to call from a second thread. The main user may
    /// remove the file meanwhile.
    func readConcurrently(_ name: String, from offset: Int, count: Int) throws(DiskError) -> [UInt8]

    /// Makes an empty file; one that exists is emptied.
    func create(_ name: String) throws(DiskError)

    /// Overwrites and extends; `offset` is at most the size of the file.
    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(DiskError)

    /// Returns when the file's bytes and size are on stable storage.
    func flush(_ name: String) throws(DiskError)

    func truncate(_ name: String, to byteCount: Int) throws(DiskError)

    /// Renames a file, replacing any file that has the new name.
    func rename(_ name: String, to newName: String) throws(DiskError)

    /// Removes a file. It is no error if the file does not exist.
    func remove(_ name: String) throws(DiskError)

    /// Syncs the directory, so that created, renamed and removed files stay that way after a crash.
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

/// The available and the total space of a volume, in bytes.
package struct DiskSpace: Hashable, Sendable {
    package let available: Int
    package let total: Int

    package init(available: Int, total: Int) {
        self.available = available
        self.total = total
    }

    /// The free space, in bytes, below which new proposals are refused, so that the node can still
    /// store votes and entries from the leader. It is 64 MiB, enough for some log segments and a
    /// second snapshot, but at most an eighth of the volume, so that a small volume does not count
    /// as full from the start.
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
    /// The name of the file; empty if the operation concerns the directory.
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
