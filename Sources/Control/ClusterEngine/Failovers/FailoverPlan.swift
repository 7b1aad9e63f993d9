@_spi(Mutants) import EmberCluster
import WireCodec

/// The choice of the next primary of a shard (see "Replicas and failover" in
/// ShardReplication/DESIGN.md): a pure function of the members' reports.
///
/// A successor must be in the in-sync set that the log lists, or meet the ``CatchUpRule``, and have
/// a complete copy of the last primary's data up to some offset. Of these the one with the most
/// data wins; among equals the one with the best `SuccessorRank`, then one in the zone of the last
/// primary. After a restart of everything there may be none. Then all nodes of the set are waited
/// for, and the one with the most data wins.
///
/// A member that has restarted with the data on its disk may lack writes that others have. It is
/// chosen at once only if it certainly lacks nothing. Otherwise the plan waits for all nodes of the
/// in-sync set: in `async` for a limited time, and in `sync` until an operator gives up the missing
/// nodes. For a limited time it also waits for the other replicas, and one of them wins if it has
/// more data of the same history. Only an operator can choose a member with damaged files, and no
/// member with less data is chosen in its place. In `sync`, neither is any member outside the
/// in-sync set, because the damaged files may hold acknowledged writes that it never had.
struct FailoverPlan: Equatable, Sendable {
    /// A member's report of its replication position. The member has been paused since, so the
    /// report is still current.
    struct Answer: Equatable, Sendable {
        let process: NodeProcess
        let report: StreamReport
    }

    struct Situation: Sendable {
        let shard: Shard
        let mode: FailoverAccount.Mode
        /// The operator wants this node.
        let named: NodeID?
        let answers: [NodeID: Answer]
        /// Whether the primary has come back as another process, which may be the next primary.
        let hasReturned: Bool
        /// Whether the wait for silent nodes of the in-sync set has timed out.
        let isLate: Bool
        /// Whether clients hear of a write only when every member of the in-sync set has it.
        var isSynchronous = false
        /// Whether the settings demand `sync` durability. This can be true while ``isSynchronous``
        /// is false, if the last primary had not applied the setting.
        var isSyncOrdered = false
        /// Whether the in-sync members may lack writes that were acknowledged before the switch to
        /// `sync`.
        var isSwitching = false
        /// Whether an operator wants another primary now.
        var isRequested = false
        /// Whether the primary has stopped by itself and reported how far its data goes.
        var hasHandedOver = false
        /// The replication position at which the current primary took over from its predecessor;
        /// nil if it is not known.
        var fork: StreamPosition?
        /// The members of the cluster, with their promotion rules and zones.
        var nodes = OrderedTable<ClusterNode>()
        /// The preference among members with equal data. A member without a rank here is ranked by
        /// its promotion rule alone.
        var ranks: [NodeID: SuccessorRank] = [:]
        /// The lowest acceptable offset. Replicas with less data were too far behind when the
        /// primary was last heard.
        var leastOffset: UInt64 = 0
        /// The end of the primary's data when it was last heard.
        var lastHeard: StreamPosition?
        /// The end of the primary's data when it died, if its witness has reported it.
        var streamEnd: StreamPosition?
        /// The rule for replicas outside the in-sync set; nil if only listed members may take over.
        var catchUp: CatchUpRule?
    }

    /// The members that were considered, best first.
    let candidates: [FailoverCandidate]
    /// The last primary, if it does not answer, with the end of its data as it was last heard.
    let absentPrimary: FailoverCandidate?
    /// The report of the next primary; nil while no member can become the primary.
    let successor: Answer?
    let inSync: [InSyncMember]
    /// The bytes of the old primary's replication stream that the successor lacks. Nil if the end
    /// of that stream is unknown: the primary may have executed more than any replica received, and
    /// its disk may have lost some. It is 0 with `sync` durability if the successor has every
    /// acknowledged write.
    let lostBytes: UInt64?
    /// The silent nodes that the failover waits for, because they may have more data than those
    /// that have answered.
    let awaited: [NodeID]
    /// The member whose damaged files the failover waits for.
    private let damaged: NodeID?

    init(_ situation: Situation) {
        let shard = situation.shard
        let members = ([shard.primary] + shard.replicas)
            .filter { $0 != shard.primary || situation.hasReturned }
        let judged = members.map { Judged($0, situation) }.sorted { $0.precedes($1) }
        let first =
            situation.damagedMemberInSync(among: judged)
            ?? judged.first { $0.isFit || situation.takesAnybody && $0.isAvailable }
        let isDamaged = first?.answer?.report.isDamaged == true && situation.mode != .unsafe
        damaged = isDamaged ? first?.node : nil
        let awaited =
            isDamaged
            ? judged.filter { $0.answer == nil }.map(\.node)
            : first == nil ? [] : situation.awaited(by: judged)
        let best = awaited.isEmpty && !isDamaged ? situation.unlisted(among: judged) ?? first : nil
        // The chosen member comes first, even if its verdict is not `fit`.
        let order = [best].compactMap(\.self) + judged.filter { $0.node != best?.node }
        candidates = order.map {
            $0.candidate(as: $0.isFit && !awaited.isEmpty ? .restarted : $0.verdict)
        }
        absentPrimary =
            situation.hasReturned || situation.answers[shard.primary] != nil
            ? nil
            : FailoverCandidate(
                node: shard.primary, position: situation.lastHeard, verdict: .silent)
        successor = best?.answer
        self.awaited = awaited
        guard let best, let successor else {
            inSync = []
            lostBytes = nil
            return
        }
        let chosen = InSyncMember(node: best.node, boot: successor.process.boot)
        // Leave out a member that has followed a later primary than the successor has, because it
        // needs a full sync.
        let others = judged.filter {
            $0.node != best.node && $0.isWhole && $0.offset <= best.offset
                && $0.history <= best.history
        }
        let former = situation.formerMember(behind: best)
        let listed = others.map { situation.member($0.answer, behind: successor) }
        inSync = (listed + [chosen, former]).compactMap(\.self).sorted { $0.node < $1.node }
        lostBytes = Self.loss(of: best, among: judged, in: situation)
    }

    /// Why there is no successor.
    var blocker: String {
        let names = awaited.map(\.short).joined(separator: ", ")
        if let damaged {
            guard awaited.isEmpty else {
                return """
                    node \(damaged.short) has a missing or damaged append-only log; start \
                    \(names), which may have the keys, or mount the log's volume if it is missing
                    """
            }
            return """
                node \(damaged.short) has a missing or damaged append-only log; mount its \
                volume if it is missing, or else restart that node with --repair-keys
                """
        }
        if !awaited.isEmpty, let fit = candidates.first {
            return """
                the failover is waiting for a response from \(names), because node \
                \(fit.node.short) has restarted and may be missing data
                """
        }
        let reasons = candidates.map { "node \($0.node.short) \($0.verdict.explanation)" }
        return "no node can become the shard's primary: " + reasons.joined(separator: ", ")
    }

    private static func loss(
        of best: Judged, among judged: [Judged], in situation: Situation
    ) -> UInt64? {
        // If any eligible member has all acknowledged writes, so does the successor, because it has
        // the most data among them.
        let isPromiseKept = judged.contains { $0.isFit && situation.hasAll($0.answer) }
        if situation.isSynchronous, !situation.isSwitching, best.isFit, isPromiseKept { return 0 }
        guard let report = best.answer?.report, report.isComplete, let position = report.position,
            position.history == situation.shard.primarySince,
            let end = situation.end(notBefore: position), end.history == position.history
        else { return nil }
        return end.offset - min(end.offset, position.offset)
    }
}

/// A member, with the verdict on whether it may become the primary.
private struct Judged {
    let node: NodeID
    let answer: FailoverPlan.Answer?
    let verdict: FailoverCandidate.Verdict
    /// The tenure of the primary that wrote the member's latest data. The member's report can name
    /// a later one, because a replica names its new primary before it has caught up to the point of
    /// the failover.
    private let reachedHistory: Revision
    private let isFormerPrimary: Bool
    private let preference: SuccessorRank
    /// Whether the member is in the zone of the last primary. Choosing it keeps the spread of
    /// primaries over zones.
    private let isInPrimaryZone: Bool

    init(_ node: NodeID, _ situation: FailoverPlan.Situation) {
        self.node = node
        answer = situation.answers[node]
        reachedHistory = answer?.report.position.map(situation.history(reachedAt:)) ?? 0
        isFormerPrimary = node == situation.shard.primary
        let own = situation.nodes[node]
        let former = situation.nodes[situation.shard.primary]
        preference = situation.ranks[node] ?? SuccessorRank(promotion: own?.promotion ?? .neutral)
        isInPrimaryZone = own?.zone == former?.zone
        verdict = Self.verdict(on: node, answer, situation)
    }

    private static func verdict(
        on node: NodeID, _ answer: FailoverPlan.Answer?, _ situation: FailoverPlan.Situation
    ) -> FailoverCandidate.Verdict {
        guard let answer else { return .silent }
        if let named = situation.named, named != node { return .notNamed }
        guard answer.report.isComplete, let position = answer.report.position else {
            return .incomplete
        }
        // A member that still follows the previous primary has a prefix of the last primary's data,
        // if its position is before the point at which the last primary took over.
        let isBeforeFork = situation.fork?.contains(position) ?? false
        guard position.history == situation.shard.primarySince || isBeforeFork else {
            return .otherHistory
        }
        guard position.offset >= situation.leastOffset else { return .lagging }
        let hasCaughtUp =
            position.history == situation.shard.primarySince
            && situation.catchUp?.admits(answer.report) == true
        // A replica that only the floor keeps listed has every acknowledged write too.
        var isListed = situation.shard.isInSync(anyOf: [node])
        if Mutant.absentReplicaPassedOver.isPlanted { isListed = situation.shard.isActive(node) }
        guard isListed || hasCaughtUp else { return .notInSync }
        return situation.forbids(node) ? .forbidden : .fit
    }

    var isFit: Bool { verdict == .fit }
    var history: Revision { answer?.report.position?.history ?? 0 }
    var offset: UInt64 { answer?.report.position?.offset ?? 0 }

    func candidate(as verdict: FailoverCandidate.Verdict) -> FailoverCandidate {
        FailoverCandidate(node: node, position: answer?.report.position, verdict: verdict)
    }

    /// Whether its data is complete.
    var isWhole: Bool { verdict == .fit || verdict == .forbidden }
    var isAvailable: Bool { answer != nil && verdict != .notNamed && verdict != .forbidden }

    /// The sort key for successors; higher is better. Complete or damaged data beats none. Data
    /// from a later primary beats more data from an earlier one, which may have been discarded.
    private var rank: (hasData: Int, reachedHistory: Revision, offset: UInt64, history: Revision) {
        let hasData = answer.map { $0.report.isComplete || $0.report.isDamaged } ?? false
        return (hasData ? 1 : 0, reachedHistory, offset, history)
    }

    func precedes(_ other: Judged) -> Bool {
        if isFit != other.isFit { return isFit }
        if Mutant.leastDataWins.isPlanted, rank != other.rank { return rank < other.rank }
        if rank != other.rank { return rank > other.rank }
        // On a tie, prefer the old primary, so that clients need not be redirected.
        if isFormerPrimary || other.isFormerPrimary { return isFormerPrimary }
        if preference != other.preference { return preference < other.preference }
        return isInPrimaryZone == other.isInPrimaryZone ? node < other.node : isInPrimaryZone
    }
}

extension FailoverPlan.Situation {
    fileprivate func history(reachedAt position: StreamPosition) -> Revision {
        guard let fork, position.history == shard.primarySince, position.offset < fork.offset
        else { return position.history }
        return fork.history
    }

    /// Where the primary's data ended. The offset from its witness counts, unless `known` is beyond
    /// it. Otherwise the primary's own report counts, if the primary has lost no data.
    fileprivate func end(notBefore known: StreamPosition) -> StreamPosition? {
        if let streamEnd, streamEnd.offset >= known.offset { return streamEnd }
        if Mutant.lossByLastReport.isPlanted { return lastHeard }
        guard let answer = answers[shard.primary], answer.report.isComplete, hasAll(answer) else {
            return nil
        }
        return answer.report.position
    }

    /// Returns the silent nodes that the failover must wait for, although a candidate exists,
    /// because they may have more data.
    fileprivate func awaited(by judged: [Judged]) -> [NodeID] {
        // If the primary has lost its files, a silent node may have the only copy.
        let isOnlyCopy = judged.first?.answer?.report.lacksFiles == true
        let isGivenUp = mustHaveAll || isOnlyCopy ? mode == .unsafe : isLate || isRequested
        // Wait for nobody if an eligible member has enough data, because the successor has at least
        // as much.
        guard !isGivenUp, !hasEnough(judged) else { return [] }
        let promised = shard.inSync.map(\.node)
        // After restarts, a replica outside the in-sync set may have the most data, so wait for
        // those too until the timeout.
        let isOpen = !isLate && (hasReturned || !judged.contains(where: \.isFit))
        let others = isOpen ? shard.replicas.filter { !promised.contains($0) } : []
        return (promised + others).filter { answers[$0] == nil }
    }

    /// Returns a replica outside the in-sync set that has more data than the eligible members, if
    /// all of those may have lost their last writes in a restart. It is safe to promote because its
    /// data contains theirs, including the keys of every migration.
    fileprivate func unlisted(among judged: [Judged]) -> Judged? {
        guard let fit = judged.first, fit.isFit, !hasEnough(judged) else { return nil }
        // The offsets are comparable: the verdict `notInSync` implies that the replica's data is a
        // prefix of the last primary's.
        return judged.first {
            $0.verdict == .notInSync && $0.offset > fit.offset && !forbids($0.node)
        }
    }

    /// Returns a member of the in-sync set whose damaged or missing files may hold the only copy of
    /// acknowledged writes; nil unless the shard must wait for it.
    ///
    /// A primary that has written alone may come back with its volume unmounted. Its former replica
    /// then has the most data, but lacks those writes.
    fileprivate func damagedMemberInSync(among judged: [Judged]) -> Judged? {
        if Mutant.staleReplicaPromoted.isPlanted { return nil }
        guard mustHaveAll, mode != .unsafe, takesAnybody, !judged.contains(where: \.isFit) else {
            return nil
        }
        return judged.first {
            $0.answer?.report.isDamaged == true && shard.isInSync(anyOf: [$0.node])
        }
    }

    private func hasEnough(_ judged: [Judged]) -> Bool {
        judged.contains { $0.isFit && isEnough($0.answer) }
    }

    /// Whether only an operator may give up on a silent node, because it may have acknowledged
    /// writes.
    private var mustHaveAll: Bool { isSynchronous || isSyncOrdered }

    /// Whether the member has all that clients were promised, so that no absent node is needed.
    private func isEnough(_ answer: FailoverPlan.Answer?) -> Bool {
        guard let answer else { return false }
        // In `async` only the primary has all that was promised. A replica that has followed it
        // until now is close enough.
        return isFollower(answer)
            || hasAll(answer) && (isSynchronous || answer.process.id == shard.primary)
    }

    /// Whether the member's data is current from replication, and not merely reloaded from its
    /// disk.
    private func isFollower(_ answer: FailoverPlan.Answer) -> Bool {
        let member = InSyncMember(node: answer.process.id, boot: answer.process.boot)
        return !answer.report.isRecovered || shard.inSync.contains(member)
    }

    /// Whether the member still has every write that it has acknowledged while in sync: either it
    /// is current from replication, or its disk has kept those writes across its restart.
    fileprivate func hasAll(_ answer: FailoverPlan.Answer?) -> Bool {
        guard let answer else { return false }
        let kept = answer.report.keptBoot
        return isFollower(answer)
            || kept != .none
                && shard.inSync.contains { $0.node == answer.process.id && $0.boot <= kept }
    }

    /// Returns the member's entry in the in-sync set after the failover. A restarted process that
    /// may lack writes is not listed until it has caught up with the successor. The set keeps the
    /// member's former process instead, so that the next failover does not trust the data either.
    fileprivate func member(
        _ answer: FailoverPlan.Answer?, behind successor: FailoverPlan.Answer
    ) -> InSyncMember? {
        guard let answer else { return nil }
        if isEnough(answer) || answer.report.position == successor.report.position {
            return InSyncMember(node: answer.process.id, boot: answer.process.boot)
        }
        return shard.inSync.first { $0.node == answer.process.id }
    }

    /// Returns the in-sync entry for the old primary after a handover; nil if it has writes that
    /// its successor lacks. The entry lets it take over again if the successor fails at once.
    fileprivate func formerMember(behind successor: Judged) -> InSyncMember? {
        guard hasHandedOver, !hasReturned, let answer = answers[shard.primary],
            answer.report.isComplete, let position = answer.report.position,
            position.history == shard.primarySince, position.history == successor.history,
            position.offset <= successor.offset
        else { return nil }
        return InSyncMember(node: shard.primary, boot: answer.process.boot)
    }

    /// Whether the node's promotion rule forbids choosing it. The rule does not apply to a
    /// restarted primary, because that node is the primary already.
    fileprivate func forbids(_ node: NodeID) -> Bool {
        mode != .unsafe && node != shard.primary && nodes[node]?.promotion == .mustNot
    }

    /// Whether an ineligible member may be promoted when no eligible one exists.
    fileprivate var takesAnybody: Bool {
        if mode == .unsafe { return true }
        // Wait for the primary's report: it may have the only copy of the keys, and may have missed
        // just this round of requests.
        guard hasReturned, answers[shard.primary] != nil else { return false }
        // A member that does not answer may have writes that nobody else has. In `sync` they were
        // promised, so only an operator gives them up.
        let mayLeaveOut = isLate && !mustHaveAll
        return mayLeaveOut || shard.inSync.allSatisfy { answers[$0.node] != nil }
    }
}

extension FailoverCandidate.Verdict {
    /// The verdict in words, to follow the node's name in a message.
    package var explanation: String {
        switch self {
        case .fit: "is eligible"
        case .silent: "is not responding"
        case .incomplete:
            """
            has not finished its first full sync, has a damaged append-only log, or has a full disk
            """
        case .otherHistory: "has data from a different primary"
        case .notInSync: "is not in sync"
        case .notNamed: "is not the requested node"
        case .forbidden: "is excluded by its promotion rule"
        case .restarted: "has restarted and may be missing data"
        case .lagging: "had too much replication lag"
        }
    }
}
