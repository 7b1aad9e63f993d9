package import EmberCluster
package import RDBFormat

/// Something that takes time, and that the owner of a ``CopyControl`` does for it. Each call gets
/// one ``CopyAnswer``. At most one call of each kind is open.
package enum CopyCall: Sendable {
    /// Looks at both sides before a copy. For an import, it first closes the connections of earlier
    /// copies.
    ///
    /// - Parameters:
    ///   - topology: The foreign side as it was last seen; nil for files.
    ///   - isFirst: Whether that is only the address that the operator has named. It is false for
    ///     an export that was resumed, whose target need not be empty.
    case inspect(SourceTopology?, isFirst: Bool)
    /// Asks the sentinels, and then all servers that they or the topology name, for their reports.
    case poll(SourceTopology)
    /// Sends `CLIENT PAUSE … WRITE` to these servers at once.
    case pause([ImportAddress], Duration)
    /// Has a quorum confirm that the state is up to date.
    case readLog
    /// Appends the entry to the log, and waits until this node has applied it.
    case commit(ClusterCommand)
    /// Commits these changes of function libraries, and those that earlier calls have left.
    case writeLibraries([(command: LibraryCommand, source: Int)])
    /// Closes all connections of imports at the primaries of this cluster; see ``TargetFence``.
    case fence
}

/// The result of a ``CopyCall``.
package enum CopyAnswer: Sendable {
    case inspected(Result<Inspection, ImportError>)
    /// The reports of those that have answered.
    case polled([SourceReport], sentinels: [SentinelReport])
    /// The report of each server from just after its pause, or the first error.
    case paused(Result<[SourceReport], ImportError>)
    case logRead(isConfirmed: Bool)
    /// If the log has not answered, it may still take the entry.
    case committed(hasAnswered: Bool)
    case librariesWritten(isComplete: Bool, refused: [LeftOut])
    case fenced
}

/// Both sides, just before a copy.
package struct Inspection: Sendable {
    package enum Subject: Sendable {
        /// The source of an import. Its primaries have answered in the latest round.
        case source(SourceTopology, SourceAbilities)
        case file(byteCount: Int)
        /// - Parameter mayEvict: Whether a primary of this cluster is a cache.
        case upload(mayEvict: Bool)
        /// The target of an export. Its primaries have answered in the latest round.
        case target(SourceTopology, ExportTarget)
    }

    package let subject: Subject
    /// The keys of this cluster. An upload and an import that merges do not need it.
    package let keyCount: Int

    package init(_ subject: Subject, keyCount: Int) {
        self.subject = subject
        self.keyCount = keyCount
    }
}

/// What a ``CopyControl`` asks its owner to do, in order.
package enum CopyAction: Sendable {
    /// Never ``ImportAction/end(_:)``.
    case link(ImportAction)
    case call(CopyCall)
    /// The copy starts over for this reason. The client of an upload must send its files again.
    case restart(ImportError)
    /// For the node's log.
    case abandonCutover(reason: String)
    /// For the node's log: an export has stopped writing, and waits for an operator.
    case halt(reason: String)
    /// The job has ended, and the control does nothing more.
    case exit
}
