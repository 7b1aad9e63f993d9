@_spi(Mutants) import EmberCluster

/// Decides on the leader which members are impaired (see "Impaired members" in
/// ClusterEngine/DESIGN.md).
///
///     healthy → impaired    a value has been at its threshold for the confirmation time
///     impaired → healthy    the member has reported no symptom of it for the recovery time
///     impaired → down       gossip has held it for dead for a window
///
/// Only nodes with a symptom, and those that the log lists, send reports. Without a report the log
/// stays as it is, so a new leader clears nothing before it has evidence.
///
/// The cause `primaryLostKeys` protects a replica from the autopilot. So it needs no confirmation,
/// and it stays in the log while the replica is down.
struct HealthJudge: Sendable {
    /// What the leader knows about the cluster apart from the members' health reports.
    struct Situation: Sendable {
        let state: ClusterState
        let limits: HealthLimits
        /// The members that are dead or stopped, and since when.
        var downSince: [NodeID: Instant] = [:]
        /// Shards whose primary does not serve, so that no replica could follow it.
        var unserved: Set<ShardID> = []
        /// Milliseconds since 1970.
        var wallTime: Int64 = 0
    }

    private struct Member: Identifiable, Sendable {
        let id: NodeID
        var boot: Boot
        var report: HealthReport
        var heardAt: Instant
        /// Since when its reports have differed from the log, and whether they show a cause.
        var change: (isImpaired: Bool, since: Instant)?
        /// When other nodes last had the same symptom.
        var widespreadAt: Instant?
        /// When its primary was last at fault, so that this replica could not be blamed for being
        /// out of sync.
        var excusedAt: Instant?
    }

    private var members = OrderedTable<Member>()
    private var nextLinkVerdict = Instant.zero

    var hasReports: Bool { !members.isEmpty }

    /// The lease length that the members' stalls call for: the second longest that any member
    /// reports, or zero. The longest is ignored, because raising the lease for a single sick node
    /// would delay the failovers of all shards.
    var neededLease: Duration {
        let needs = members.map(\.report.neededLease).sorted(by: >)
        if Mutant.oneNodeRaisesLease.isPlanted { return .milliseconds(needs.first ?? 0) }
        return .milliseconds(needs.dropFirst().first ?? 0)
    }

    mutating func heard(_ report: HealthReport, from node: NodeID, boot: Boot, at now: Instant) {
        var member = members[node] ?? Member(id: node, boot: boot, report: report, heardAt: now)
        member.boot = boot
        member.report = report
        member.heardAt = now
        members[node] = member
    }

    /// Evaluates the health reports, and returns the impaired members that the log should list.
    mutating func judge(_ situation: Situation, at now: Instant) -> OrderedTable<Impairment> {
        let oldest = now.advanced(by: .zero - situation.limits.window)
        members.removeAll { $0.heardAt < oldest || situation.downSince[$0.id] != nil }
        var impairments = situation.state.impairments
        impairments.removeAll {
            $0.cause != .primaryLostKeys && (situation.downSince[$0.id] ?? now) < oldest
        }
        let common = Impairment.Cause.allCases.filter { isCommon($0, situation) }
        for var member in members {
            guard let node = situation.state.nodes[member.id],
                let shard = situation.state.shards[node.shard]
            else { continue }
            if isPrimaryAtFault(in: shard, situation) { member.excusedAt = now }
            let known = impairments[member.id]
            let found = impairment(of: member, in: shard, situation, excusedAfter: oldest)
            let clear = found.flatMap {
                $0.measured >= situation.limits.threshold(of: $0.cause) ? $0.cause : nil
            }
            // Keep a fault marked as widespread while it subsides. Otherwise the last node to
            // recover would be blamed as if it alone had the fault.
            let staysWidespread =
                known?.isWidespread == true && (clear == nil || member.widespreadAt == nil)
            // Replication problems never count as widespread: even if no replica can follow the
            // primary, a spare may be able to.
            let isShared = clear.map {
                $0 != .outOfSync && $0 != .primaryLostKeys
                    && (common.contains($0)
                        || affectsOthers($0, than: member.id, in: shard, situation))
            }
            if staysWidespread || isShared == true { member.widespreadAt = now }
            var next = Self.confirm(found, over: known, of: &member, situation.limits, at: now)
            next?.isWidespread = member.widespreadAt.map { $0 >= oldest } ?? false
            impairments[member.id] = next
            members[member.id] = member
        }
        // Keep the present primary in the record. If it named a former primary, the log would drop
        // it when that node leaves the shard.
        for record in impairments.elements where record.cause == .primaryLostKeys {
            guard let node = situation.state.nodes[record.id],
                let shard = situation.state.shards[node.shard]
            else { continue }
            impairments[record.id]?.peers = [shard.primary]
        }
        return impairments
    }

    /// The cut links that the log should have (see "A second route" in ClusterEngine/DESIGN.md).
    /// One end is enough to list a link, and both must withdraw it. A cut between zones brings
    /// hundreds of reports, so the list changes once in an interval at most.
    mutating func cutLinks(_ situation: Situation, leader: NodeID, at now: Instant) -> OrderedTable<
        CutLink
    > {
        let state = situation.state
        guard nextLinkVerdict <= now else { return state.cutLinks }
        nextLinkVerdict = now.advanced(by: situation.limits.interval)
        let reported = members.flatMap { member in
            member.report.cutPeers.filter { $0 != member.id }.map { CutLink(member.id, $0) }
        }
        let unanswered = state.cutLinks.filter { $0.ends.contains { members[$0] == nil } }
        let links = Set(reported + unanswered).sorted().filter { link in
            link.ends.allSatisfy { state.nodes[$0] != nil && situation.downSince[$0] == nil }
        }
        func isImportant(_ link: CutLink) -> Bool {
            link.ends.contains(leader)
                || state.nodes[link.first]?.shard == state.nodes[link.second]?.shard
        }
        let ordered = links.filter(isImportant) + links.filter { !isImportant($0) }
        return OrderedTable(ordered.prefix(CutLink.countLimit).sorted())
    }

    /// The problems of clients that the log should have (see "Health is what clients experience" in
    /// RESPAdapter/DESIGN.md). Only a node itself can judge them, so its last report holds until it
    /// sends another one or is down.
    func clientProblems(_ situation: Situation) -> OrderedTable<ClientProblem> {
        var problems = situation.state.clientProblems
        for member in members where situation.state.nodes[member.id] != nil {
            let symptoms = member.report.clientSymptoms
            problems[member.id] = symptoms.isEmpty ? nil : ClientProblem(of: member.id, symptoms)
        }
        problems.removeAll { situation.downSince[$0.id] != nil }
        return problems
    }

    /// The record that the log should have, once a change has lasted long enough. A record changes
    /// only when its cause does, so a fluctuating value makes no log entries.
    private static func confirm(
        _ found: Impairment?, over known: Impairment?, of member: inout Member,
        _ limits: HealthLimits, at now: Instant
    ) -> Impairment? {
        guard found?.cause != known?.cause else {
            member.change = nil
            return known
        }
        if found?.cause == .primaryLostKeys { return found }
        let isImpaired = found != nil
        let since = member.change.flatMap { $0.isImpaired == isImpaired ? $0.since : nil } ?? now
        member.change = (isImpaired, since)
        let delay = isImpaired ? limits.confirmationTime : HealthLimits.recoveryTime
        return since.duration(to: now) >= delay ? found : known
    }

    // MARK: One member

    /// The first impairment that the report shows. A new cause must reach its threshold, while the
    /// cause in the log persists as long as it is a symptom.
    private func impairment(
        of member: Member, in shard: Shard, _ situation: Situation, excusedAfter oldest: Instant
    ) -> Impairment? {
        let limits = situation.limits
        let report = member.report
        for cause in Impairment.Cause.allCases {
            let isKnown = situation.state.impairments[member.id]?.cause == cause
            var found = Impairment(of: member.id, cause, noticedAt: situation.wallTime)
            found.measured = report[cause]
            switch cause {
            case .packetLoss where hasBadLinkToPrimary(member, in: shard, limits):
                found.measured = report.loss(to: shard.primary)
                found.peers = [shard.primary]
            case .packetLoss: found.peers = report.links.map(\.peer)
            case .primaryLostKeys:
                guard member.id != shard.primary,
                    isKnown || report.primarySince == shard.primarySince
                else { continue }
                // A restarted replica notices the lost keys again only when it reaches its primary.
                // Until then, its stalled link keeps the record.
                if isKnown { found.measured = max(found.measured, report.stalledShare) }
                found.peers = [shard.primary]
            case .outOfSync:
                let isListed = shard.activeInSync.contains(
                    InSyncMember(node: member.id, boot: member.boot))
                let isExcused = member.excusedAt.map { $0 >= oldest } ?? false
                guard member.id != shard.primary, report.primarySince == shard.primarySince,
                    isKnown || !isListed && !isExcused
                else { continue }
                found.peers = [shard.primary]
            case .diskFull, .fsyncOverdue, .diskSlow, .cpuStarved: break
            }
            if found.measured >= limits.threshold(of: cause) { return found }
            if isKnown, limits.isSymptom(found.measured, of: cause) { return found }
        }
        return nil
    }

    /// Whether both ends report loss on this link, and each has a good link to another node. That
    /// counts against the replica, because it is the end that can be replaced without a pause.
    private func hasBadLinkToPrimary(
        _ member: Member, in shard: Shard, _ limits: HealthLimits
    ) -> Bool {
        guard let primary = members[shard.primary]?.report else { return false }
        return limits.isSymptom(primary.loss(to: member.id), of: .packetLoss)
            && !hasSymptom(shard.primary, like: .packetLoss, limits)
            && !hasSymptom(member.id, like: .packetLoss, limits)
    }

    private func isPrimaryAtFault(in shard: Shard, _ situation: Situation) -> Bool {
        situation.unserved.contains(shard.id)
            || hasSymptom(shard.primary, like: .cpuStarved, situation.limits)
            || hasSymptom(shard.primary, like: .packetLoss, situation.limits)
    }

    // MARK: Comparison

    /// Whether most members that are alive have the symptom.
    private func isCommon(_ cause: Impairment.Cause, _ situation: Situation) -> Bool {
        let count = members.count { hasSymptom($0.id, like: cause, situation.limits) }
        return count > 1 && count * 2 > situation.state.nodes.count - situation.downSince.count
    }

    /// Whether all other members of the shard have the symptom. They have the same writes, so this
    /// also finds a common fault that idle nodes do not notice.
    private func affectsOthers(
        _ cause: Impairment.Cause, than node: NodeID, in shard: Shard, _ situation: Situation
    ) -> Bool {
        let others = (shard.replicas + [shard.primary])
            .filter { $0 != node && situation.downSince[$0] == nil }
        return !others.isEmpty
            && others.allSatisfy { hasSymptom($0, like: cause, situation.limits) }
    }

    private func hasSymptom(
        _ node: NodeID, like cause: Impairment.Cause, _ limits: HealthLimits
    ) -> Bool {
        guard let report = members[node]?.report else { return false }
        // Check recent stalls too: a long stall affects only one measurement interval, so the
        // reported median hides it.
        if cause == .cpuStarved, report.isStalling { return true }
        // Treat both disk symptoms as one: a bad disk shows as an overdue fsync or as slow writes,
        // depending on the node's role and persistence settings.
        let ofDisk: [Impairment.Cause] = [.fsyncOverdue, .diskSlow]
        return (ofDisk.contains(cause) ? ofDisk : [cause]).contains {
            limits.isSymptom(report[$0], of: $0)
        }
    }
}
