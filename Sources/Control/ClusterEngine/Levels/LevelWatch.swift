import EmberCluster
import WireCodec

/// Surveys the feature levels of the members, and decides when the leader raises that of the
/// cluster (DESIGN D14).
struct LevelWatch: Sendable {
    private struct Survey: Sendable {
        /// Of the request to every member.
        let id: UInt64
        let deadline: Instant
        let seen: Revision
        /// The leader asks for itself. Calls may join.
        let isPeriodic: Bool
        var answers: [NodeID: Int] = [:]
        var longestLease = Duration.zero
    }

    /// How long members may take to answer.
    private static let timeout = Duration.seconds(1)
    /// Pause between the leader's surveys.
    private static let interval = Duration.seconds(60)

    /// The level in the identity file.
    private(set) var recorded: FeatureLevel?
    /// The calls that wait for the survey.
    private(set) var callers: [CallID] = []
    private var survey: Survey?
    private var nextSurvey = Instant.zero
    /// Since when, by the leader's surveys, every member has known a higher level.
    private var knownSince: Instant?

    init(recorded: FeatureLevel?) { self.recorded = recorded }

    mutating func record(_ level: FeatureLevel) { recorded = level }

    // MARK: Surveys

    /// When the survey ends without the remaining answers; far in the future without a survey.
    var deadline: Instant { survey?.deadline ?? .distantFuture }

    /// Callers that ask at the same time share the answers.
    ///
    /// - Returns: Whether a survey must begin for the caller.
    mutating func add(_ caller: CallID) -> Bool {
        callers.append(caller)
        return survey == nil
    }

    /// Whether the leader must begin a survey of its own now.
    ///
    /// - Parameter delay: ``EngineSettings/levelDelay``.
    mutating func isSurveyDue(delay: Duration, at now: Instant) -> Bool {
        guard nextSurvey <= now, survey == nil else { return false }
        nextSurvey = now.advanced(by: min(Self.interval, delay / 4))
        return true
    }

    /// - Parameter seen: The applied index.
    mutating func begin(as id: UInt64, seen: Revision, at now: Instant) {
        let deadline = now.advanced(by: Self.timeout)
        survey = Survey(id: id, deadline: deadline, seen: seen, isPeriodic: callers.isEmpty)
    }

    /// - Returns: Whether this answer completes the survey.
    mutating func answered(
        _ id: UInt64, by peer: PeerIdentity, among nodes: OrderedTable<ClusterNode>
    ) -> Bool {
        guard let before = survey?.longestLease, survey?.id == id else { return false }
        survey?.longestLease = max(before, peer.timing?.leaseLength ?? .zero)
        survey?.answers[peer.node] = peer.level
        return nodes.allSatisfy { survey?.answers[$0.id] != nil }
    }

    /// Ends the survey with the answers that have come; nil if none is under way.
    ///
    /// - Parameter known: The levels that this binary knows.
    mutating func end(
        among nodes: OrderedTable<ClusterNode>, known: [FeatureLevel]
    ) -> (result: LevelSurvey, callers: [CallID], isPeriodic: Bool)? {
        guard let ended = survey.take() else { return nil }
        defer { callers = [] }
        let members = nodes.map { LevelSurvey.Member(node: $0.id, level: ended.answers[$0.id]) }
        var result = LevelSurvey(members: members, levels: known, seen: ended.seen)
        if ended.longestLease > .zero { result.longestLease = ended.longestLease }
        return (result, callers, ended.isPeriodic)
    }

    // MARK: Rising

    /// A survey of the leader has found a higher level that all members know.
    ///
    /// - Returns: Whether that has been so for the whole delay.
    mutating func higherLevelFound(delay: Duration, at now: Instant) -> Bool {
        let since = knownSince ?? now
        knownSince = since
        return since.advanced(by: delay) <= now
    }

    /// Some member does not know a higher level, or this node has only just become the leader.
    mutating func restartDelay() { knownSince = nil }
}
