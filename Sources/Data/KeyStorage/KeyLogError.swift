package import DurableLog

/// Why the keys on a disk cannot be read or written.
package enum KeyLogError: Error, Hashable, Sendable {
    /// The disk did not do what it was asked for.
    case disk(LogError)
    /// A file is not as it was written and flushed.
    case damaged(file: String, offset: Int, why: String)
    /// The beginning is not there.
    case missing(before: String)
    /// Only a later version of this software can read the file.
    case unknownFormat(file: String, offset: Int)
    /// The records are intact and make no sense together.
    case contradictory(file: String, offset: Int, why: String)
}

extension KeyLogError: CustomStringConvertible {
    /// The fault, its location, and the operator's remedy.
    package var description: String {
        switch self {
        case .disk: fault
        case .damaged, .missing: "\(fault). \(Self.advice)"
        case .unknownFormat: "\(fault); start the version that wrote it"
        case .contradictory:
            "\(fault). Move the folder 'keys' away. The node then starts without keys, and gets "
                + "them from another member of its shard; without one, restore a backup, or "
                + "start it once with --repair-keys to skip the writes that fail."
        }
    }

    /// The fault and its location.
    var fault: String {
        switch self {
        case .disk(let error): "\(error)"
        case .damaged(let file, let offset, let why): "\(file) is damaged at byte \(offset): \(why)"
        case .missing(let file): "the files before \(file) are missing"
        case .unknownFormat(let file, let offset):
            "\(file) has a format at byte \(offset) that this version does not know"
        case .contradictory(let file, let offset, let why):
            "the keys cannot be restored from \(file), byte \(offset): \(why)"
        }
    }

    private static var advice: String {
        "The node does not start, because some of its keys would be missing. Start it once with "
            + "--repair-keys to go on with the keys before the damage and set the rest aside, or "
            + "move the folder 'keys' away and restore a backup."
    }

    /// Whether the same call may succeed later.
    var isRetryable: Bool { if case .disk(let cause) = self { cause.isRetryable } else { false } }
}

/// Runs disk operations, translating their errors.
func onDisk<Value>(_ operation: () throws(DiskError) -> Value) throws(KeyLogError) -> Value {
    do throws(DiskError) {
        return try operation()
    } catch {
        throw .disk(LogError(error))
    }
}
