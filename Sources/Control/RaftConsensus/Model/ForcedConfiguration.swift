// Disaster recovery: a majority of the voters is lost for ever, so nothing can be decided any more,
// not even who else should vote. One survivor is declared the only voter.
//
// The price is that entries which the lost majority committed, but the survivor never received, are
// gone. Entries that it received but that were never committed become committed. So choose the
// survivor with the latest log (highest last term, then highest last index): it has all that any
// survivor knows to be committed. A lost member that comes back with its old disk belongs to
// another history, in which it could still form a majority. The caller must keep its messages away
// from the group until a snapshot of the new history has replaced its log.

/// The change that makes a member the only voter of its group.
public struct ForcedConfiguration<Command: Sendable & Equatable>: Equatable, Sendable {
    /// The configuration that was in force before, committed or not.
    public let previous: RaftConfiguration

    /// The write that must be durable before the member is started. The member then elects itself.
    public let write: RaftWrite<Command>

    /// Index and term of the new snapshot. The next entry follows it.
    public let position: LogPosition
}

extension RecoveredState {
    /// The index and term of the last entry. When choosing among survivors of a lost quorum, the
    /// one with the highest term, then index, has the most complete log.
    public var lastPosition: LogPosition {
        LogPosition(
            index: entries.last?.index ?? snapshot.index, term: entries.last?.term ?? snapshot.term)
    }

    /// The configuration in force: the latest in the log, whether committed or not.
    public var configuration: RaftConfiguration {
        var history = ConfigurationHistory(snapshot: snapshot)
        for entry in entries { history.record(entry) }
        return history.latest.configuration
    }

    /// Makes the stopped member `id` the only voter. See
    /// ``SnapshotPoint/forcing(_:after:in:gaps:)``.
    ///
    /// - Parameters:
    ///   - id: This member.
    ///   - state: Makes the state machine after the last entry, for a snapshot at the given index.
    /// - Returns: Nil when `id` is no member, or is the only voter already.
    public func forcingConfiguration(
        of id: RaftID, withState state: (LogIndex) -> [UInt8]
    ) -> ForcedConfiguration<Command>? {
        let previous = configuration
        guard previous.contains(id), !(previous.voters == [id] && !previous.isJoint) else {
            return nil
        }
        let point = SnapshotPoint.forcing(id, after: lastPosition.index, in: hardState.term)
        let term = point.term
        return ForcedConfiguration(
            previous: previous,
            write: RaftWrite(
                token: WriteToken(1), hardState: HardState(term: term, votedFor: id),
                snapshot: SnapshotToInstall(point: point, bytes: state(point.index)),
                truncateFrom: nil,
                entries: [], messagesAfterFlush: []),
            position: LogPosition(index: point.index, term: term))
    }
}

extension SnapshotPoint {
    /// Returns the metadata of a snapshot for disaster recovery, which replaces the log of `id` and
    /// makes that member the only voter.
    ///
    /// The point has a new term. Its index is beyond all entries that may have been lost, so that
    /// no later entry reuses one of their indexes. Other members may have data that refers to those
    /// indexes.
    ///
    /// - Parameters:
    ///   - last: The end of the member's log.
    ///   - term: The member's present term.
    ///   - gaps: How many blocks of a billion indexes to skip. Pass more than 1 if the index must
    ///     also be beyond the snapshots of other disaster recoveries.
    public static func forcing(
        _ id: RaftID, after last: LogIndex, in term: Term, gaps: Int = 1
    ) -> SnapshotPoint {
        SnapshotPoint(
            index: last.advanced(by: gaps * lostEntryLimit), term: term.next,
            configuration: RaftConfiguration(voters: [id]))
    }
}

/// How many log indexes a disaster recovery skips. It must exceed the number of entries that the
/// lost voters committed and the survivor lacks, and covers a day at 10,000 entries a second.
private let lostEntryLimit = 1_000_000_000
