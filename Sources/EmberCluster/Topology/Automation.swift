/// A temporary stop, requested by an operator, of something that the leader does automatically.
public struct AutomationPause: Identifiable, Hashable, Sendable {
    /// The kind of automatic action that a pause stops.
    public enum Scope: UInt8, Hashable, Comparable, Sendable, CaseIterable {
        /// No shard gets another primary unless an operator requests it.
        case failover = 0
        /// The autopilot starts no new step. Steps that are under way continue.
        case autopilot = 1

        /// The name of the scope in the API's documents and paths.
        public var name: String {
            switch self {
            case .failover: "failover"
            case .autopilot: "autopilot"
            }
        }

        public static func < (left: Scope, right: Scope) -> Bool {
            left.rawValue < right.rawValue
        }
    }

    /// The paused scope. Each scope has at most one pause.
    public let id: Scope
    /// The operator's explanation: 1 to ``reasonByteLimit`` bytes of UTF-8.
    public let reason: String
    /// The client that asked, as in ``Job/createdBy``.
    public let createdBy: String
    /// When the pause was created, in wall-clock milliseconds since 1970.
    public let createdAt: Int64
    /// When the pause ends, in wall-clock milliseconds since 1970. It is after ``createdAt`` by at
    /// most ``lengthLimit``.
    public let expiresAt: Int64

    /// The longest ``reason``, in bytes of UTF-8.
    public static let reasonByteLimit = 256
    /// The longest pause: a week, in milliseconds. A pause that everybody has forgotten must end by
    /// itself.
    public static let lengthLimit: Int64 = 7 * 86_400_000

    /// Creates a pause without validating it. ``AutomationChange/pause(_:)`` is refused if a field
    /// is out of its range.
    public init(
        _ scope: Scope, reason: String, createdBy: String, createdAt: Int64, expiresAt: Int64
    ) {
        id = scope
        self.reason = reason
        self.createdBy = createdBy
        self.createdAt = createdAt
        self.expiresAt = expiresAt
    }
}

/// A shard has lost its primary, and the leader does not give it another one.
public struct SkippedFailover: Identifiable, Hashable, Sendable {
    /// Why the leader did not fail over.
    public enum Reason: UInt8, Hashable, Sendable, CaseIterable {
        /// ``ClusterSettings/failsOver`` is off.
        case turnedOff = 0
        /// An ``AutomationPause`` is in force.
        case paused = 1
        /// The shard has had five unplanned failovers within five minutes.
        case blocked = 2
        /// Nobody can take over.
        case noCandidate = 3
    }

    /// The index of the log entry that recorded this. It is 0 until the entry is applied.
    public var id: Revision = 0
    /// The shard that stays without a working primary.
    public let shard: ShardID
    /// The primary that is lost.
    public let primary: NodeID
    /// The revision at which that node became the primary.
    public let primarySince: Revision
    /// What stopped the failover. A repetition with the same reason is recorded once in ten
    /// minutes.
    public let reason: Reason
    /// Why the shard needs another primary.
    public let cause: FailoverAccount.Cause
    /// The replicas, best first, each with the reason why it was not promoted.
    public let candidates: [FailoverCandidate]
    /// When the failover was skipped, in milliseconds since 1970 on the leader's wall clock.
    public let at: Int64
    /// Whether an operator has acknowledged this record. That allows automatic failovers again if
    /// the shard has had too many.
    public var isAcknowledged = false

    /// The time in milliseconds after which the same skipped failover is recorded again.
    static let repetitionInterval: Int64 = 600_000

    /// Creates the record for ``AutomationChange/skip(_:)``. The log assigns its ``id``.
    public init(
        shard: ShardID, primary: NodeID, primarySince: Revision, reason: Reason,
        cause: FailoverAccount.Cause = .leaseExpired, candidates: [FailoverCandidate], at: Int64
    ) {
        self.shard = shard
        self.primary = primary
        self.primarySince = primarySince
        self.reason = reason
        self.cause = cause
        self.candidates = candidates
        self.at = at
    }

    fileprivate func repeats(_ other: SkippedFailover) -> Bool {
        shard == other.shard && primarySince == other.primarySince && reason == other.reason
            && at < other.at.later(by: Self.repetitionInterval)
    }
}

/// An entry of the log that controls the leader's automatic actions, or records what they have
/// found.
public enum AutomationChange: Hashable, Sendable {
    /// Starts a pause, or replaces the one of the same scope.
    case pause(AutomationPause)
    /// Ends the pause of the scope before its time.
    case resume(AutomationPause.Scope)
    /// The leader has left a shard without a primary.
    case skip(SkippedFailover)
    /// An operator has seen this failover, or that it was skipped. The shard's failovers up to that
    /// one no longer count towards a ``FailoverBlock``.
    case acknowledge(Revision)
    /// Replaces the list of outages.
    case report([Outage])
    /// Replaces the lists of impaired members, wrong clocks, cut links and clients' problems.
    case diagnose(
        [Impairment], clocks: [ClockSkew], links: [CutLink] = [], clients: [ClientProblem] = [])
    /// Replaces the spec; nil removes it.
    case specify(ClusterSpec?)
    /// Reports all members that are down or impaired. Those in `stopped` have shut down without a
    /// sign of a fault. The time is in wall-clock milliseconds since 1970.
    case noteFailures([NodeID], stopped: [NodeID], at: Int64)
    /// Sets the length of future leases, within ``ClusterSettings/leaseLength`` and
    /// ``ClusterSettings/leaseLengthMax``.
    case adaptLease(Duration)
    /// A primary reports that its shard has got its first keys, or that it has started without the
    /// keys that the shard had.
    case reportKeys(KeyOriginReport)
    /// A primary without replicas reports that its restart may have lost writes.
    case reportUncleanRestart(UncleanRestart)
    /// A primary confirms that all members which may be in sync have the writes from before the
    /// switch to `sync`.
    case confirmSwitch(SyncSwitch, primarySince: Revision)
}

extension ClusterState {
    mutating func automate(_ change: AutomationChange, _ index: Revision) -> ApplyOutcome {
        let before = (automation, skippedFailovers, failovers, observations, settings)
        switch change {
        case .pause(let pause):
            guard pause.isValid else { return .refused(.wrongPause) }
            automation.pauses[pause.id] = pause
        case .resume(let scope): automation.pauses[scope] = nil
        case .specify(let spec):
            if let refusal = spec?.refusal { return .refused(refusal) }
            if spec != automation.spec { automation.specRevision = index }
            automation.spec = spec
            if spec == nil { failures = OrderedTable() }
        case .noteFailures(let nodes, let stopped, let time):
            noteFailures(of: nodes, stopped: stopped, at: time, index)
        case .adaptLease(let length): adaptLease(to: length, index)
        case .reportKeys(let report): return note(report, index)
        case .reportUncleanRestart(let restart): return note(restart, index)
        case .confirmSwitch(let confirmed, let since): return confirm(confirmed, by: since)
        case .skip(var skipped):
            guard let shard = shards[skipped.shard] else {
                return .refused(.unknownShard(skipped.shard))
            }
            guard shard.primarySince == skipped.primarySince else {
                return .refused(
                    .preconditionFailed(
                        expected: skipped.primarySince, actual: shard.primarySince))
            }
            guard !hasRecorded(skipped) else { return .unchanged }
            skipped.id = index
            skippedFailovers.insert(skipped, keepingLast: Self.failoverLimit)
        case .acknowledge(let id):
            guard
                failovers.update(id, { $0.isAcknowledged = true }) != nil
                    || skippedFailovers.update(id, { $0.isAcknowledged = true }) != nil
            else {
                return .refused(
                    .invalidArgument(pointer: "", message: "there is no failover \(id)"))
            }
        case .diagnose(let impaired, let clocks, let links, let clients):
            impairments = OrderedTable(impaired)
            clockSkews = OrderedTable(clocks)
            cutLinks = OrderedTable(links)
            clientProblems = OrderedTable(clients)
            dropOutdatedObservations()
        case .report(let reported):
            outages = OrderedTable(
                reported.filter { shards[$0.id]?.primarySince == $0.primarySince })
        }
        guard before != (automation, skippedFailovers, failovers, observations, settings) else {
            return .unchanged
        }
        // Advance the revision, because nodes outside the Raft group only fetch the state when it
        // changes.
        revision = index
        return .changed
    }

    /// Whether the log has recently recorded a skipped failover for the same primary and the same
    /// reason.
    package func hasRecorded(_ skipped: SkippedFailover) -> Bool {
        skippedFailovers.contains(where: skipped.repeats)
    }

    /// The pause that is in force; nil if there is none, or it has run out.
    ///
    /// - Parameters:
    ///   - scope: The kind of automatic action.
    ///   - now: Wall-clock milliseconds since 1970.
    public func pause(of scope: AutomationPause.Scope, at now: Int64) -> AutomationPause? {
        automation.pauses[scope].flatMap { $0.expiresAt > now ? $0 : nil }
    }
}

extension AutomationPause {
    fileprivate var isValid: Bool {
        (1...Self.reasonByteLimit).contains(reason.utf8.count) && expiresAt > createdAt
            && expiresAt <= createdAt.later(by: Self.lengthLimit)
    }
}

extension Int64 {
    /// Adds milliseconds without overflowing, because wall-clock times come from other nodes and
    /// may have any value.
    func later(by milliseconds: Int64) -> Int64 {
        let (sum, overflows) = addingReportingOverflow(milliseconds)
        return overflows ? .max : sum
    }
}

extension ClusterError {
    fileprivate static let wrongPause = ClusterError.invalidArgument(
        pointer: "",
        message: """
            pausing automation requires a reason of at most \(AutomationPause.reasonByteLimit) \
            bytes, and the pause must end within a week
            """)
}
