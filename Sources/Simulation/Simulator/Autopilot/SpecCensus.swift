import ClusterEngine
import EmberCluster
import GossipProtocol

/// Counts a cluster against its spec, as one node sees it. It shares no code with the planner, and
/// tries every choice where the planner searches.
struct SpecCensus {
    private struct Difference {
        let text: String
        /// Nil if a step could reduce the difference.
        var blocker: ClusterPlan.Blocker.Code?
        /// The cluster counts as converged with it: it lacks a failure domain, or this is advice.
        var isTolerated = false
    }

    let view: ClusterView
    let spec: ClusterSpec
    /// On the clock of the view's node.
    let now: Instant
    /// These have been down for longer than gossip takes. They are lost, whatever the view says.
    var longDown: Set<NodeID> = []

    /// The wait of a shard that refuses writes for lack of a replica.
    private static let urgentWait = Duration.seconds(5)

    var state: ClusterState { view.state }
    var copyCount: Int { 1 + max(spec.replicasPerShard, state.settings.requiresReplicas ? 1 : 0) }
    var serving: [Shard] { state.shards.filter { state.holdsKeys($0.id) } }
    var downCount: Int { state.nodes.count { !isPresent($0.id) && !isCovered($0.id) } }

    var isMassFailure: Bool {
        let zone = zonesInOutage.map(absentNodes).max { $0.count < $1.count } ?? []
        let excused = state.nodes.count { isKeptAsVoter($0) || zone.contains($0.id) }
        return (downCount - excused) * 3 > state.nodes.count - excused
    }

    // MARK: Nodes

    func isPresent(_ id: NodeID) -> Bool { view.health(of: id).isPresent && !longDown.contains(id) }

    func isCovered(_ id: NodeID) -> Bool { state.nodesUnderMaintenance[id] != nil }

    func isUsable(_ node: ClusterNode) -> Bool {
        isPresent(node.id) && !node.isLeaving && !isCovered(node.id)
            && state.impairments[node.id] == nil
    }

    /// "The autopilot removes a dead member after replacing it, unless the cluster would then have
    /// fewer voters" (`autopilot.md`).
    private func isKeptAsVoter(_ node: ClusterNode) -> Bool {
        [3, 5].contains(state.nodes.count) && state.isSpare(node.id) && isLost(node)
    }

    /// Whether the node is impaired, or has failed again after a short return.
    func isUnreliable(_ id: NodeID) -> Bool {
        state.impairments[id] != nil || state.failures[id]?.earlierLength ?? .zero > .zero
    }

    /// Whether its link to the leader, or to another member of its shard, is cut.
    func isCutOff(_ id: NodeID) -> Bool {
        state.nodes.contains { other in
            state.isCut(id, from: other.id)
                && (other.id == view.leader?.id || other.shard == state.nodes[id]?.shard)
        }
    }

    /// "The autopilot takes no step that needs a cut link" (`autopilot.md`).
    func needsCutLink(_ step: Job.Kind) -> Bool {
        func isCut(_ node: NodeID?, from shard: ShardID) -> Bool {
            guard let node, let primary = state.shards[shard]?.primary else { return false }
            return state.isCut(node, from: primary)
        }
        switch step {
        case .failover(let request):
            // "if the primary accepts no writes, it may hand over to any in-sync replica that it
            // reaches."
            if state.shards[request.shard].flatMap(state.outage) != nil {
                return isCut(request.successor, from: request.shard)
            }
            return request.successor.map(isCutOff) ?? false
        case .membership(let change):
            return change.action == .add && isCut(change.node, from: change.shard)
        case .migration(let plan):
            return plan.moves.contains { isCut(state.shards[$0.source]?.primary, from: $0.target) }
        default: return false
        }
    }

    private func namesCutLink(_ message: String) -> Bool {
        let words = message.split(separator: " ")
        let named = state.nodes.map(\.id).filter { words.contains($0.short[...]) }
        return named.contains { one in named.contains { state.isCut(one, from: $0) } }
    }

    func isOnProbation(_ id: NodeID) -> Bool {
        view.wallTimes.contains { state.failures[id]?.isOnProbation(at: $0) == true }
    }

    /// Whether it has been down for the wait, and has no granted maintenance.
    func isLost(_ node: ClusterNode) -> Bool {
        if isCovered(node.id) { return false }
        if longDown.contains(node.id) { return true }
        guard let absence = absence(of: node.id), let shard = state.shards[node.shard] else {
            return false
        }
        let refusesWrites =
            state.requiresReplica(shard) && state.holdsKeys(shard.id)
            && copies(of: shard).allSatisfy { $0 == shard.primary }
        return absence >= (refusesWrites ? min(spec.repairWait, Self.urgentWait) : spec.repairWait)
    }

    /// For how long gossip has known that it is down; nil if it is not.
    private func absence(of id: NodeID) -> Duration? {
        view.health(of: id).isPresent ? nil : view.members[id]?.since.duration(to: now)
    }

    private func domain(of node: ClusterNode) -> String {
        spec.failureDomain == .zone && !node.zone.isEmpty ? node.zone : node.host
    }

    /// The spares that can be given a role.
    var spares: [ClusterNode] {
        state.nodes.filter { state.isSpare($0.id) && isUsable($0) && state.arrivals[$0.id] == nil }
    }

    // MARK: Shards

    private func members(of shard: Shard) -> [ClusterNode] {
        ([shard.primary] + shard.replicas).compactMap { state.nodes[$0] }
    }

    /// The members that are neither lost nor leaving.
    func staying(in shard: Shard) -> [ClusterNode] {
        members(of: shard).filter { !isLost($0) && !$0.isLeaving }
    }

    /// The members that are alive as the processes that the log lists as in sync. A primary that
    /// has restarted may have no keys.
    func copies(of shard: Shard) -> [NodeID] {
        shard.inSync.filter { member in
            guard isPresent(member.node), view.health(of: member.node) == .alive else {
                return false
            }
            return member.node == shard.primary
                ? member.boot == .none || view.boot(of: member.node) <= member.boot
                : view.isInSync(member.node, in: shard)
        }.map(\.node)
    }

    /// Whether a maintenance that waits would leave the shard too few members.
    func lacksCopyForMaintenance(_ shard: Shard) -> Bool {
        state.openMaintenances.contains { maintenance in
            let left = staying(in: shard).count { !maintenance.nodes.contains($0.id) }
            return maintenance.state == .waiting
                && members(of: shard).contains { maintenance.nodes.contains($0.id) }
                && left < (state.requiresReplica(shard) ? 2 : 1)
        }
    }

    /// Whether the shard needs a replica for its writes, and has only failing ones. It then gets a
    /// spare "even if a replica is in a maintenance window" (`autopilot.md`).
    func lacksFollower(_ shard: Shard) -> Bool {
        state.requiresReplica(shard)
            && members(of: shard).dropFirst().allSatisfy { node in
                node.isLeaving || isUnreliable(node.id) || longDown.contains(node.id)
                    || absence(of: node.id) ?? .zero >= min(spec.repairWait, Self.urgentWait)
            }
    }

    /// The copies in sync that the shard must keep when this member leaves it.
    func neededCopyCount(of shard: Shard, without node: NodeID, for goal: ClusterSpec.Goal) -> Int {
        // "Without a spare, two shards exchange replicas" (`autopilot.md`). They do so while no
        // other shard lacks a member.
        if goal == .failureDomains, canSpareReplica, dependsOnOneHost(shard),
            serving.allSatisfy({ members(of: $0).count == copyCount })
        {
            return copyCount - 1
        }
        // A shard whose replacements keep failing "releases the newest of them" (`autopilot.md`).
        let isCluttered = shard.replicas.count(where: isUnreliable) > copyCount
        return isCluttered && !shard.isInSync(anyOf: [node]) ? 1 : copyCount
    }

    /// An exchange needs a shard that "takes writes with one replica fewer", and starts only while
    /// "no zone is down" (`autopilot.md`).
    private var canSpareReplica: Bool {
        (!state.settings.requiresReplicas || copyCount > 2) && zonesInOutage.isEmpty
    }

    private func isOnOneHost(_ nodes: [ClusterNode]) -> Bool { Set(nodes.map(\.host)).count == 1 }

    /// Whether "the loss of one host would stop its writes" (`autopilot.md`).
    private func dependsOnOneHost(_ shard: Shard) -> Bool {
        let hosts = members(of: shard).map(\.host)
        let floor = state.requiresReplica(shard) ? 2 : 1
        return hosts.contains { lost in hosts.count { $0 != lost } < floor }
    }

    /// Whether the shard is on one host, and a spare or an exchange of replicas could end that.
    private func canLeaveHost(_ shard: Shard) -> Bool {
        let own = members(of: shard)
        guard isOnOneHost(own), areAllWell else { return false }
        if spares.contains(where: { !isOnOneHost(own + [$0]) }) { return true }
        let mayExchange =
            canSpareReplica && serving.allSatisfy { staying(in: $0).count >= copyCount }
        guard mayExchange || !spares.isEmpty else { return false }
        return serving.map(members).filter { $0.allSatisfy(isUsable) }.contains { partner in
            partner.dropFirst().contains { replica in
                let after = partner.filter { $0.id != replica.id } + [own[0]]
                return !isOnOneHost(own + [replica]) && !isOnOneHost(after)
                    && Set(after.map(domain)).count >= Set(partner.map(domain)).count
            }
        }
    }

    /// Whether two of the shard's three copies share a host, and another shard has two members in a
    /// failure domain that this one lacks, so that an exchange helps the one and costs the other
    /// nothing.
    private func canGainThirdHost(_ shard: Shard) -> Bool {
        let own = members(of: shard)
        guard copyCount == 3, dependsOnOneHost(shard), !isOnOneHost(own), areAllWell,
            spares.isEmpty, serving.allSatisfy({ members(of: $0).count == copyCount }),
            serving.flatMap(members).allSatisfy(isUsable)
        else { return false }
        let hosts = Set(own.map(\.host))
        let domains = Set(own.map(domain))
        return serving.contains { other in
            let partner = members(of: other)
            let elsewhere = partner.map(domain).filter { !domains.contains($0) }
            return Set(elsewhere).count < elsewhere.count
                && (dependsOnOneHost(other) || hosts.isDisjoint(with: partner.map(\.host)))
        }
    }

    private var areAllWell: Bool {
        state.cutLinks.isEmpty
            && state.nodes.allSatisfy { state.impairments[$0.id] == nil && !hasRecentDefect($0.id) }
    }

    private func hasRecentDefect(_ id: NodeID) -> Bool {
        isOnProbation(id) && state.failures[id]?.hasShownDefect == true
    }

    /// The spares that would give the shard another failure domain.
    func separatingSpares(for shard: Shard) -> [ClusterNode] {
        let taken = staying(in: shard).map(domain)
        // "A spare that was impaired or has kept failing comes last" (`autopilot.md`).
        return spares.filter { !hasRecentDefect($0.id) }
            .filter { !taken.contains(domain(of: $0)) && !state.isCut($0.id, from: shard.primary) }
    }

    // MARK: Differences

    var isConverged: Bool { differences.isEmpty && !state.nodes.contains { isUnreliable($0.id) } }

    /// The differences that are left without a reason, and the errors of the cluster's own plan.
    func objections(to plan: ClusterPlan) -> [String] {
        let differences = differences
        let claimed = plan.lastingBlockers.map(\.code)
        if isMassFailure {
            return claimed.contains(.tooManyDown) ? [] : ["\(downCount) nodes down block nothing"]
        }
        // A step waits if it would make keys "expire at least 10 s early" (`spec.md`).
        if claimed.contains(.risky), !state.clockSkews.isEmpty { return [] }
        // "The autopilot takes no step that needs a cut link" (`autopilot.md`).
        let cutBlockers = plan.lastingBlockers.filter { $0.code == .linkCut }.map(\.message)
        if !cutBlockers.isEmpty {
            return cutBlockers.filter { !namesCutLink($0) }.map { "it is not true that \($0)" }
        }
        var found = differences.filter { $0.blocker == nil }.map(\.text)
        if plan.isConverged != differences.allSatisfy(\.isTolerated) {
            found.append("the plan has \(plan.differences.map(\.message))")
            found.append("the cluster has \(differences.map(\.text))")
        }
        if claimed.isEmpty, !plan.isConverged { found.append("the plan has no blocker") }
        for code in claimed where !differences.contains(where: { $0.blocker == code }) {
            found.append("the blocker \(code.rawValue) is not true")
        }
        return found
    }

    /// Without a number of shards in the spec, the autopilot leaves such a shard to the operator.
    private func isEmptiedByOperator(_ shard: ShardID) -> Bool {
        spec.shardCount == nil
            && state.jobs.contains { job in
                guard case .migration(let plan) = job.kind else { return false }
                return !job.isCreated(by: .autopilot) && plan.moves.contains { $0.source == shard }
            }
    }

    private var differences: [Difference] {
        let serving = serving
        var found = serving.flatMap(differences(of:))
        found += lostZones.map { Difference(text: "zone \($0) is down", blocker: .zoneDown) }
        for node in state.nodes where !serving.contains(where: { $0.id == node.shard }) {
            if isLost(node), !isKeptAsVoter(node), lostZones.isEmpty {
                found.append(Difference(text: "\(node.id.short) is lost"))
            }
            if state.role(of: node.id) == .replica, !isEmptiedByOperator(node.shard) {
                found.append(Difference(text: "\(node.id.short) is a replica without slots"))
            }
        }
        if let wanted = spec.shardCount, wanted != serving.count {
            let isBlocked = serving.count < wanted && spares.count < copyCount
            found.append(
                Difference(
                    text: "\(serving.count) shards have slots, not \(wanted)",
                    blocker: isBlocked ? .needsNodes : nil))
        }
        return spec.primariesMode == .off ? found : found + differencesOfPrimaries
    }

    private func differences(of shard: Shard) -> [Difference] {
        let members = members(of: shard)
        let staying = staying(in: shard)
        var found: [Difference] = []
        func add(_ text: String, _ blocker: ClusterPlan.Blocker.Code? = nil) {
            found.append(Difference(text: "shard \(shard.id.short) \(text)", blocker: blocker))
        }
        // "While a zone is down, the autopilot removes no node" (`autopilot.md`).
        let keptCount = lostZones.isEmpty ? 0 : members.count(where: isLost)
        if staying.count < copyCount {
            add("lacks a member", spares.isEmpty ? .needsNodes : nil)
        } else if members.count - keptCount > copyCount {
            add("has a member too many")
        }
        if copies(of: shard).count < members.count(where: { !isLost($0) }) {
            add("has a member that is not in sync")
        }
        if members.first?.isLeaving == true, !staying.isEmpty { add("has a leaving primary") }
        let domainCount = Set(staying.map(domain)).count
        if domainCount < min(staying.count, copyCount) {
            let isBlocked =
                keptCount > 0
                || separatingSpares(for: shard).isEmpty && !canLeaveHost(shard)
                    && !canGainThirdHost(shard)
            add("has two members in one \(spec.failureDomain)", isBlocked ? .tooFewDomains : nil)
            let all = state.nodes.filter { !isLost($0) && !$0.isLeaving }
            found[found.count - 1].isTolerated =
                domainCount == Set(all.map(domain)).count
                && isOnOneHost(staying) == isOnOneHost(all)
        }
        return found
    }

    // MARK: Primaries

    private var differencesOfPrimaries: [Difference] {
        var found: [Difference] = []
        for shard in serving where !spec.preferredZones.isEmpty {
            guard let primary = state.nodes[shard.primary], isMovable(primary),
                !isPreferred(primary)
            else { continue }
            let isBlocked = !candidates(of: shard).contains(where: isPreferred)
            let isPostponed = members(of: shard).contains { isUsable($0) && isPreferred($0) }
            found.append(
                Difference(
                    text: "the primary of shard \(shard.id.short) is in no preferred zone",
                    blocker: isBlocked ? .noCandidate : nil,
                    isTolerated: isBlocked && (isPostponed || spec.primariesMode == .advise)))
        }
        // "The autopilot postpones spreading primaries while a replica is on probation"
        // (`autopilot.md`).
        let replicas = serving.flatMap { members(of: $0).dropFirst() }
        if replicas.contains(where: { isOnProbation($0.id) && !isLost($0) }) { return found }
        if canSpreadBetter(over: \.zone, allowing: { _, _ in true }) {
            found.append(Difference(text: "the primaries are not spread over the zones"))
        }
        if canSpreadBetter(over: \.host, allowing: { $0.zone == $1.zone }) {
            found.append(Difference(text: "the primaries are not spread over the hosts"))
        }
        return found
    }

    private func isPreferred(_ node: ClusterNode) -> Bool {
        spec.preferredZones.contains(node.zone)
    }

    /// The primary, and then the replicas that could take over without leaving a preferred zone.
    private func candidates(of shard: Shard) -> [ClusterNode] {
        let members = members(of: shard)
        guard let primary = members.first else { return [] }
        guard isMovable(primary), state.clockSkews[primary.id] == nil else { return [primary] }
        return [primary]
            + members.dropFirst().filter {
                isUsable($0) && !isOnProbation($0.id) && state.clockSkews[$0.id] == nil
                    && (isPreferred($0) || !isPreferred(primary)) && !isCutOff($0.id)
            }
    }

    private func isMovable(_ primary: ClusterNode) -> Bool {
        let restraint = state.restraint(on: primary.shard, at: view.wallMilliseconds)
        return isUsable(primary) && restraint != .paused && restraint != .blocked
    }

    /// Whether some choice of primaries has fewer pairs that share a name.
    private func canSpreadBetter(
        over name: (ClusterNode) -> String,
        allowing isAllowed: (_ primary: ClusterNode, _ successor: ClusterNode) -> Bool
    ) -> Bool {
        var choices: [[String]] = [[]]
        for shard in serving {
            var candidates = candidates(of: shard)
            // "A replica of the shard is down with its zone" (`autopilot.md`).
            if zonesInOutage.flatMap(absentNodes).contains(where: shard.replicas.contains) {
                candidates = [candidates[0]]
            }
            let names = candidates.filter { isAllowed(candidates[0], $0) }.map(name)
            choices = choices.flatMap { choice in names.map { choice + [$0] } }
        }
        let pairCounts = choices.map { choice in
            choice.reduce(0) { sum, name in sum + choice.count { $0 == name } }
        }
        // The first choice is the present one.
        return pairCounts.min() != pairCounts.first
    }

    // MARK: Text

    /// The spec, and each shard with its members, the primary first.
    func layout(in world: World) -> String {
        let shards = state.shards.map { shard in
            let members = members(of: shard).map { node in
                var words = [world.describe(node.id), "on \(node.host)"]
                words.append("\(view.health(of: node.id))")
                if let time = absence(of: node.id) { words.append("for \(time)") }
                if longDown.contains(node.id) { words.append("long down") }
                if isOnProbation(node.id) { words.append("on probation") }
                if isUnreliable(node.id) { words.append("unreliable") }
                if state.clockSkews[node.id] != nil { words.append("wrong clock") }
                if node.isLeaving { words.append("leaving") }
                if !copies(of: shard).contains(node.id) { words.append("no copy") }
                return words.joined(separator: " ")
            }
            let slotCount = state.slots.slots(of: shard.id).count
            return "shard \(shard.id.short), \(slotCount) slots: \(members.joined(separator: ", "))"
        }
        let wish =
            "wants \(copyCount) copies by \(spec.failureDomain), primaries in "
            + "\(spec.preferredZones), a wait of \(spec.repairWait)"
        return (["\(world.describe(view.selfID)) \(wish), and sees"] + shards)
            .joined(separator: " | ")
    }
}
