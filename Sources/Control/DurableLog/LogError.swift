package import EmberCluster
package import WireCodec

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

    /// A file is intact, but a newer or older version of this software wrote it in a format that
    /// this one does not know.
    case unknownFormat(file: String, why: String)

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

    package static func unknownVersion(file: String, version: UInt32) -> LogError {
        .unknownFormat(file: file, why: "version \(version)")
    }

    /// The error for bytes that have the right checksum, but cannot be decoded. They are as they
    /// were written, so they are not damaged.
    package static func unknownFormat(file: String, _ error: WireError) -> LogError {
        .unknownFormat(file: file, why: "\(error.field): \(error.reason)")
    }

    /// Whether the same call may succeed later.
    package var isRetryable: Bool {
        switch self {
        case .diskFull, .noDescriptor: true
        case .disk, .failedBefore, .damaged, .missing, .unknownFormat, .unknownLevel: false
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
        case .unknownFormat(let file, let why):
            """
            \(file) has a format that this version cannot read (\(why)); start the version that \
            wrote it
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
