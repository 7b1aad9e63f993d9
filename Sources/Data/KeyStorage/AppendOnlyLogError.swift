package import DurableLog

/// Why the keys on a disk cannot be read or written.
package enum AppendOnlyLogError: Error, Hashable, Sendable {
    /// The disk did not do what it was asked for.
    case disk(LogError)
    /// A file is not as it was written and flushed.
    case damaged(file: String, offset: Int, why: String)
    /// The beginning is not there. `before` is the first file that is left, if there is one.
    case missing(before: String?)
    /// Only a later version of this software can read the file.
    case unknownFormat(file: String, offset: Int)
    /// The records are intact and make no sense together.
    case contradictory(file: String, offset: Int, why: String)
}

extension AppendOnlyLogError: CustomStringConvertible {
    /// The fault, its location, and the operator's remedy.
    package var description: String {
        switch self {
        case .disk: fault
        case .damaged, .missing: "\(fault). \(Self.advice)"
        case .unknownFormat: "\(fault); start the version that wrote it"
        case .contradictory:
            """
            \(fault). Move the 'keys' directory out of the data directory. The node then starts \
            empty and syncs from another member of its shard. If there is no other member, keep \
            the directory and start the node once with --repair-keys to skip the writes that fail.
            """
        }
    }

    /// The fault and its location.
    var fault: String {
        switch self {
        case .disk(let error): "\(error)"
        case .damaged(let file, let offset, let why): "\(file) is damaged at byte \(offset): \(why)"
        case .missing(.none): "all append-only log files are missing"
        case .missing(let file?): "the append-only log files before \(file) are missing"
        case .unknownFormat(let file, let offset):
            "\(file) uses a format at byte \(offset) that this version cannot read"
        case .contradictory(let file, let offset, let why):
            "cannot load the keys from \(file) at byte \(offset): \(why)"
        }
    }

    private static var advice: String {
        """
        The node cannot start, because some of its keys would be missing. Start it once with \
        --repair-keys to load the data before the damage and save the rest to separate files. You \
        can then restore the missing keys from a backup.
        """
    }

    /// Whether the same call may succeed later.
    var isRetryable: Bool { if case .disk(let cause) = self { cause.isRetryable } else { false } }
}

/// Runs disk operations, translating their errors.
func onDisk<Value>(_ operation: () throws(DiskError) -> Value) throws(AppendOnlyLogError) -> Value {
    do throws(DiskError) {
        return try operation()
    } catch {
        throw .disk(LogError(error))
    }
}
