package import EmberCluster
import WireCodec

/// Why durable state could not be read or written.
package enum LogError: Error, Hashable, Sendable {
    /// Nothing was lost and nothing became durable; the call may be repeated when there is space.
    case diskFull(DiskError)

    /// No file descriptor is free. As with a full disk, nothing was done. The call may be repeated
    /// after a file or a connection is closed.
    case noDescriptor(DiskError)

    /// The disk failed. After a failed flush nobody knows what is on it, and a repeated flush may
    /// succeed without writing what the first one dropped: the process must end.
    case disk(DiskError)

    /// An earlier call failed, so this one was not tried.
    case failedBefore

    /// A file is not as it was written. Starting from it could forget a vote or an acknowledged
    /// entry.
    case damaged(file: String, offset: Int, why: String)

    /// A file that should be there is not.
    case missing(file: String, why: String)

    /// Written by a version of this software with another format.
    case unknownVersion(file: String, version: UInt32)

    /// A record of a kind that only a later version knows.
    case unknownRecord(file: String, why: String)

    /// The directory belongs to a cluster whose feature level this version does not know.
    case unknownLevel(FeatureLevel)
}

extension LogError {
    package init(_ error: DiskError) {
        switch (error.reason, error.operation) {
        case (.noDescriptor, _): self = .noDescriptor(error)
        // A full disk is retryable only if it is reported before the fsync. After a failed fsync,
        // the kernel may have dropped the written bytes, whatever the cause.
        case (.full, .create), (.full, .write), (.full, .truncate): self = .diskFull(error)
        case (.full, _), (.failed, _): self = .disk(error)
        }
    }

    static func damaged(file: String, offset: Int, _ error: WireError) -> LogError {
        let why = "\(error.field): \(error.reason)"
        // The checksum was right, so an unknown kind is not damage: a later version wrote it.
        if case .unknownKind = error.reason { return .unknownRecord(file: file, why: why) }
        return .damaged(file: file, offset: offset + error.offset, why: why)
    }

    /// Whether the same call may succeed later.
    package var isRetryable: Bool {
        switch self {
        case .diskFull, .noDescriptor: true
        case .disk, .failedBefore, .damaged, .missing, .unknownVersion, .unknownRecord,
            .unknownLevel:
            false
        }
    }
}

extension LogError: CustomStringConvertible {
    /// The fault, its location, and the operator's remedy.
    package var description: String {
        switch self {
        case .diskFull(let error): "\(error); free some disk space"
        case .noDescriptor(let error): "\(error); raise the limit (ulimit -n)"
        case .disk(let error): "\(error); the node cannot continue; check the disk"
        case .failedBefore:
            """
            the Raft log cannot be written, because an earlier write failed; check the disk, and \
            restart the node
            """
        case .damaged(let file, let offset, let why):
            "\(file) is damaged at byte \(offset): \(why). \(Self.advice)"
        case .missing(let file, let why): "\(file) is missing: \(why). \(Self.advice)"
        case .unknownVersion(let file, let version):
            "\(file) has format version \(version), which this version cannot read; "
                + "start the version that wrote it"
        case .unknownRecord(let file, let why):
            """
            \(file) contains a record that this version cannot read (\(why)); start the version \
            that wrote it
            """
        case .unknownLevel(let level): level.refusal
        }
    }

    private static var advice: String {
        """
        The node cannot start safely, because it may have lost Raft votes or log entries. Restore \
        the whole data directory, or, if the other nodes have a quorum, remove this node from the \
        cluster and add it again with an empty data directory.
        """
    }
}

/// Runs disk operations, translating their errors.
package func onDisk<Value>(_ operation: () throws(DiskError) -> Value) throws(LogError) -> Value {
    do throws(DiskError) {
        return try operation()
    } catch {
        throw LogError(error)
    }
}
