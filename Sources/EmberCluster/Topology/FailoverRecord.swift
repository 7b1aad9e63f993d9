/// A shard gets another primary, or another process of the same one (see "Replicas and failover" in
/// ShardReplication/DESIGN.md).
public struct Failover: Hashable, Sendable {
    /// The shard that gets a new primary. The entry is refused with
    /// ``ClusterError/unknownShard(_:)`` if this shard is gone.
    public let shard: ShardID
    /// The revision at which the old primary got its role. If the shard has another primary by now,
    /// the entry does nothing.
    public let primarySince: Revision
    /// The new primary.
    public let successor: NodeProcess
    /// The new in-sync set, in ascending order: the successor, and the members whose data is
    /// complete and agrees with it.
    public let inSync: [InSyncMember]
    /// The reasons and the candidates, which are copied into the ``FailoverRecord`` for operators.
    public let account: FailoverAccount
    /// The estimated data loss; nil if the old primary has handed over, or if this leader has never
    /// heard from it.
    public var estimate: FailoverEstimate?

    /// Creates the entry without an ``estimate``. The caller must have made sure that the old
    /// primary no longer serves.
    public init(
        shard: ShardID, primarySince: Revision, successor: NodeProcess, inSync: [InSyncMember],
        account: FailoverAccount
    ) {
        self.shard = shard
        self.primarySince = primarySince
        self.successor = successor
        self.inSync = inSync
        self.account = account
    }
}

/// Why a shard got another primary, and how it was chosen.
public struct FailoverAccount: Hashable, Sendable {
    /// How much risk a failover may take. Unplanned failovers are ``forced``.
    public enum Mode: UInt8, Hashable, Sendable, CaseIterable {
        /// The primary hands over: nothing is lost, and it may refuse.
        case graceful = 0
        /// The primary is not asked. Only a member whose data is complete becomes the next one.
        case forced = 1
        /// Any replica may become the next one, whatever it lacks.
        case unsafe = 2
    }

    /// Why a shard needed another primary.
    public enum Cause: UInt8, Hashable, Sendable, CaseIterable {
        /// An operator asked for it.
        case requested = 0
        /// The primary has not renewed its lease.
        case leaseExpired = 1
        /// The primary came back as another process.
        case restarted = 2
        /// The primary's process has ended: it announced its shutdown, or its crash was reported.
        /// This case is stored as ``leaseExpired`` together with ``Fence/ended``, and
        /// ``FailoverRecord/cause`` translates it back.
        case processEnded = 3
    }

    /// How the leader knew that the old primary had stopped serving before it promoted another
    /// node.
    public enum Fence: UInt8, Hashable, Sendable, CaseIterable {
        /// Its lease had run out.
        case expired = 0
        /// It had given its lease back.
        case released = 1
        /// Its process had ended.
        case ended = 2
    }

    /// How much loss of data was allowed.
    public let mode: Mode
    /// The cause as it is stored. Prefer ``FailoverRecord/cause``, which also recognises a process
    /// that has ended.
    public let cause: Cause
    /// The proof that two primaries never served at the same time.
    public let fence: Fence
    /// The operation that asked for it.
    public let job: JobID?
    /// The members that the leader considered, best first. The first one became the primary. The
    /// former primary is the last, if it did not answer; its position is the end of its data when
    /// the leader last heard it.
    public let candidates: [FailoverCandidate]
    /// When the leader's first attempt began, in wall-clock milliseconds since 1970.
    public let beganAt: Int64
    /// The time from ``beganAt`` until the old primary had certainly stopped serving.
    public let fencingMilliseconds: UInt64
    /// The time from when the old primary had certainly stopped serving until the successor was
    /// chosen, over all attempts.
    public let collectingMilliseconds: UInt64
    /// The bytes of the old primary's replication stream that the new one lacks; nil if that is
    /// unknown.
    public let lostBytes: UInt64?

    package static let candidateLimit = Shard.replicaLimit + 1

    /// Creates an account. The defaults describe a failover without a job, with unknown loss.
    public init(
        mode: Mode, cause: Cause, fence: Fence, job: JobID? = nil,
        candidates: [FailoverCandidate], beganAt: Int64, fencingMilliseconds: UInt64 = 0,
        collectingMilliseconds: UInt64 = 0, lostBytes: UInt64? = nil
    ) {
        self.mode = mode
        self.cause = cause
        self.fence = fence
        self.job = job
        self.candidates = candidates
        self.beganAt = beganAt
        self.fencingMilliseconds = fencingMilliseconds
        self.collectingMilliseconds = collectingMilliseconds
        self.lostBytes = lostBytes
    }
}

/// A member of the shard, as the leader judged it.
public struct FailoverCandidate: Hashable, Sendable {
    /// Why a member did not become the primary, or that nothing spoke against it.
    public enum Verdict: UInt8, Hashable, Sendable, CaseIterable {
        /// Nothing speaks against it.
        case fit = 0
        /// It did not answer in time.
        case silent = 1
        /// It has never finished its first synchronisation.
        case incomplete = 2
        /// Its data was not replicated from the last primary, so its offset cannot be compared.
        case otherHistory = 3
        /// The log does not list it as in sync.
        case notInSync = 4
        /// The operator named another one.
        case notNamed = 5
        /// Its ``PromotionRule`` forbids it.
        case forbidden = 6
        /// It has restarted and may lack data that others have.
        case restarted = 7
        /// Its data was older than ``ClusterSettings/lagMax`` when the primary was last heard.
        case lagging = 8
    }

    /// A replica, or the former primary.
    public let node: NodeID
    /// The end of its data; nil when it has not reported one.
    public let position: StreamPosition?
    /// Whether it could become the primary, or why not.
    public let verdict: Verdict

    /// Records one judgement for ``FailoverAccount/candidates``.
    public init(node: NodeID, position: StreamPosition?, verdict: Verdict) {
        self.node = node
        self.position = position
        self.verdict = verdict
    }
}

/// The position of a member in its shard's replication stream.
///
/// Offsets count the bytes since the shard's first write. They are only comparable for the same
/// primary, because another primary may have different writes at the same offsets.
public struct StreamPosition: Hashable, Sendable {
    /// Identifies the primary that wrote this part of the stream, by the revision at which it
    /// became the primary.
    public let history: Revision
    /// The offset in the stream, in bytes. Redis calls it the replication offset.
    public let offset: UInt64

    /// Creates a position. Compare positions with ``contains(_:)``, never by their offsets alone.
    public init(history: Revision, offset: UInt64) {
        self.history = history
        self.offset = offset
    }

    /// Whether a member at this position has all data of a member at `other`.
    public func contains(_ other: StreamPosition) -> Bool {
        history == other.history && offset >= other.offset
    }
}

/// A failover that the log has decided.
public struct FailoverRecord: Identifiable, Hashable, Sendable {
    /// Index of its entry.
    public let id: Revision
    /// The shard that has failed over. It may have been removed since.
    public let shard: ShardID
    /// The old primary. It equals ``primary`` if a new process of the same node took over.
    public let formerPrimary: NodeID
    /// The successor.
    public let primary: NodeID
    /// The reasons, the candidates and the durations.
    public let account: FailoverAccount
    /// Whether an operator has seen it. Five unplanned failovers of a shard within five minutes
    /// block further ones for a minute, unless they are acknowledged.
    public var isAcknowledged = false

    /// Why the shard needed another primary.
    public var cause: FailoverAccount.Cause {
        account.cause == .leaseExpired && account.fence == .ended ? .processEnded : account.cause
    }

    /// The position in the old replication stream from which the new primary continued. Nil if it
    /// began without data.
    public var fork: StreamPosition? { account.candidates.first?.position }

    /// Bytes that are certainly lost: the new primary lacks them, and the former one had reported
    /// them to the leader. Nobody knows how many more it had when ``FailoverAccount/lostBytes`` is
    /// nil.
    public var knownLostBytes: UInt64 {
        if let lostBytes = account.lostBytes { return lostBytes }
        let former = account.candidates.first { $0.node == formerPrimary }?.position
        guard let fork, let former, fork.history == former.history else { return 0 }
        return former.offset - min(former.offset, fork.offset)
    }

    /// Creates the record from stored values, as when decoding a snapshot.
    /// ``ClusterCommand/failOver(_:)`` makes new ones.
    public init(
        id: Revision, shard: ShardID, formerPrimary: NodeID, primary: NodeID,
        account: FailoverAccount
    ) {
        self.id = id
        self.shard = shard
        self.formerPrimary = formerPrimary
        self.primary = primary
        self.account = account
    }
}
