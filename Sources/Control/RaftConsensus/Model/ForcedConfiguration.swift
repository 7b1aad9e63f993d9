// Disaster recovery: a majority of the voters is lost for ever, so nothing can be decided any more,
// not even who else should vote. One survivor is declared the only voter, while it is stopped.
//
// The price: entries that a lost majority committed and this survivor never received are gone, and
// entries that it received and that were never committed will be. So the survivor with the latest
// log (highest last term, then highest last index) is the one to choose: it has all that any
// survivor knows to be committed. A lost member that comes back with its old disk belongs to
// another history, in which it could still form a majority; it must never be started again.

/// The change that makes a member the only voter of its group.
public struct ForcedConfiguration<Command: Sendable & Equatable>: Equatable, Sendable {
    /// The configuration that was in force before, committed or not.
    public let previous: RaftConfiguration

    /// To be made durable before the member is started; then it elects itself.
    public let write: RaftWrite<Command>

    /// Index and term of the new snapshot. The next entry follows it.
    public let position: LogPosition
}

extension RecoveredState {
    /// The last entry. Of several survivors, the one with the highest term, then index, has the
    /// most complete log.
    public var lastPosition: LogPosition {
        LogPosition(
            index: entries.last?.index ?? snapshot.index, term: entries.last?.term ?? snapshot.term)
    }

    /// In force, committed or not.
    public var configuration: RaftConfiguration {
        var history = ConfigurationHistory(snapshot: snapshot)
        for entry in entries { history.record(entry) }
        return history.latest.configuration
    }

    /// Makes `id` the only voter.
    ///
    /// A snapshot with the new configuration takes the place of the log. It is of a new term, in
    /// which this member has voted for itself: nobody else can have led it. And it stands behind
    /// all entries that were lost, so that no later entry has the index of one of these. Other
    /// members may have data that names them.
    ///
    /// - Parameters:
    ///   - id: This member.
    ///   - state: The state machine after the last entry.
    /// - Returns: Nil when `id` is no member, or is the only voter already.
    public func forcingConfiguration(
        of id: RaftID, withState state: [UInt8]
    ) -> ForcedConfiguration<Command>? {
        let previous = configuration
        guard previous.contains(id), !(previous.voters == [id] && !previous.isJoint) else {
            return nil
        }
        let term = hardState.term.next
        let point = SnapshotPoint(
            index: lastPosition.index.advanced(by: lostEntryLimit), term: term,
            configuration: RaftConfiguration(voters: [id]))
        return ForcedConfiguration(
            previous: previous,
            write: RaftWrite(
                token: WriteToken(1), hardState: HardState(term: term, votedFor: id),
                snapshot: SnapshotToInstall(point: point, bytes: state), truncateFrom: nil,
                entries: [], messagesAfterFlush: []),
            position: LogPosition(index: point.index, term: term))
    }
}

/// Upper bound for the entries that the lost majority committed and the survivor lacks. It covers a
/// day at 10,000 entries a second.
private let lostEntryLimit = 1_000_000_000
