import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

/// Compares a cluster with the faults that last in it (see "Health needs evidence" in
/// ClusterEngine/DESIGN.md and "Impaired members" in ClusterEngine/DESIGN.md).
///
/// - A shard that could take writes takes them.
/// - The verdict is true, and the impaired members are the sick ones.
/// - A sick primary with a healthy replica in sync loses its shard.
/// - Writes do not wait for a replica with a slow disk, unless they need it.
/// - A replica that is sick, dead or cut off is replaced, if there is a healthy spare.
/// - The autopilot gives no shard back to a node that has lost it to its fault.
/// - A flapping node causes at most two failovers.
/// - The autopilot takes no step when all nodes are equally slow.
/// - A former primary that still runs sends its clients elsewhere.
/// - A node names the present primary to clients of Sentinel, or knows that it is isolated. A
///   healthy node that reaches the leader is not isolated (see "Clients of Sentinel are never
///   stranded" in RESPAdapter/DESIGN.md).
/// - ``CutLinkRules`` has the rules for cut links, ``EvictionRules`` those for dying hosts, and
///   ``LostZoneRules`` those for lost zones.
/// - No request is relayed around a link that has never been cut.
/// - The autopilot hands no shard to a node that is listed as cut off from the leader, or from
///   another member of the shard.
/// - A spare replaces a replica before its clean stops add up to twice the wait.
///
/// A ``Problem`` breaks its rule only if it persists beyond its limit. A new fault starts all
/// limits again.
final class LastingFaultChecker: Checker {
    struct Problem: Hashable {
        let rule: Rule
        let text: String
        /// In seconds.
        let limit: Int64
    }

    /// The seconds in which the cluster notices a fault, and hands a shard over.
    private static let reactionTime: Int64 = 20

    /// Since when each problem has been in every census.
    private var problems: [Problem: Int64] = [:]
    private var faultCount = 0
    private var firstVoterCount: Int?
    /// The members that each shard has had with a fault.
    private var faultyMembers: [ShardID: Set<NodeID>] = [:]
    /// Nodes that have lost a shard while they had a fault.
    private var deposed: Set<NodeID> = []
    /// The entries of the failovers from and to each flapping node.
    private var failovers: [NodeID: [Revision]] = [:]
    private var lastFailover: Revision = 0
    /// The time that each node has been stopped since it last ran for a whole wait, and its end.
    private var stops: [NodeID: (total: Int64, end: Int64)] = [:]
    private var judgedAt: Int64 = 0

    func judge(_ census: FaultCensus) {
        let world = census.world
        if exchange(&faultCount, with: world.counters.faults) != faultCount { problems = [:] }
        for shard in census.shards {
            faultyMembers[shard.id, default: []]
                .formUnion(census.members(of: shard).filter { !census.isHealthy($0) })
        }
        for record in census.state.failovers where record.id > lastFailover {
            lastFailover = record.id
            count(record, in: census)
        }
        countStops(in: census)
        let known = exchange(&problems, with: [:])
        for problem in findProblems(in: census) {
            let since = known[problem] ?? world.time
            problems[problem] = since
            guard world.time - since > problem.limit * 1_000_000_000 else { continue }
            fail(problem.rule, "since \(seconds(since)), \(problem.text)", census)
        }
    }

    private func fail(_ rule: Rule, _ text: String, _ census: FaultCensus) {
        census.world.fail(rule, "\(text): \(census) | \(census.shownPlan)")
    }

    private func findProblems(in census: FaultCensus) -> [Problem] {
        if census.world.plan.lasting == .cutLinks { return CutLinkRules(census).problems }
        if case .evictions(let limit)? = census.world.plan.lasting {
            return EvictionRules(census: census, outageLimit: limit).problems
        }
        if case .lostZone(let isAlone)? = census.world.plan.lasting {
            return LostZoneRules(census: census, isAlone: isAlone).problems
        }
        let voterCount = firstVoterCount ?? census.voterCount
        firstVoterCount = voterCount
        let hasQuorum = census.conditions.count * 2 < voterCount || census.isWidespread
        guard hasQuorum else { return [] }
        return census.shards.flatMap { problems(of: $0, in: census) }
            + (misjudgedNodes(in: census) + wrongVerdicts(in: census)).map {
                Problem(rule: .healthVerdictWrong, text: $0, limit: Self.reactionTime)
            }
    }

    // MARK: Shards

    private func problems(of shard: Shard, in census: FaultCensus) -> [Problem] {
        var found: [Problem] = []
        func add(_ rule: Rule, _ text: String, extraTime: Int64 = 0) {
            let limit = Self.reactionTime + extraTime
            found.append(Problem(rule: rule, text: "shard \(shard.id.short) \(text)", limit: limit))
        }
        for node in census.formerPrimariesClaiming(shard) {
            add(.formerPrimaryClaimsShard, "is still claimed by \(census.world.describe(node))")
        }
        for node in census.nodesNotNamingPrimary(of: shard) {
            add(
                .sentinelNamesWrongPrimary,
                "has a primary that \(census.world.describe(node)) does not name")
        }
        let backoff = backoff(of: shard, in: census)
        let mayAct = !census.isMassFailure
        let good = census.copies(of: shard).filter(census.isHealthy)
        // "With a floor of two, a shard whose last replica is down or lags answers writes with
        // `-NOREPLICAS`" (`autopilot.md`).
        let couldServe = good.contains { primary in
            !census.state.requiresReplica(shard)
                || census.members(of: shard).contains { census.canFollow($0, primary) }
                || mayAct && census.hasSpare(for: primary)
        }
        if couldServe || census.isWidespread, !census.isServed(shard) {
            add(.writableShardRefuses, "could take writes, and takes none", extraTime: backoff)
        }
        for node in needlesslyAwaited(in: shard, census) {
            add(.slowReplicaAwaited, "waits for \(census.world.describe(node))")
        }
        guard mayAct, let spec = census.state.automation.spec else { return found }
        // "If the shard would then refuse writes for lack of a replica, the handover waits for a
        // spare" (`autopilot.md`).
        let waitsForSpare = census.sickness(of: shard.primary) == .fsyncOverdue && !couldServe
        if census.sickness(of: shard.primary) != nil, !good.isEmpty, !waitsForSpare {
            add(
                .sickPrimaryKept, "keeps its sick primary \(census.world.describe(shard.primary))",
                extraTime: backoff)
        }
        // A flapping replica is a copy for most of the time, and one in a window is not replaced.
        let followers = shard.replicas.filter {
            census.canFollow($0, shard.primary) || census.conditions[$0] == .flapping
                || census.isCovered($0)
        }
        if spec.shapeMode == .off { return found }
        if followers.count < spec.replicasPerShard, census.isHealthy(shard.primary),
            census.hasSpare(for: shard.primary)
        {
            let replicas = shard.replicas.map { census.world.describe($0) }
            add(
                .sickReplicaKept, "gets no spare beside \(replicas)",
                extraTime: spec.repairWait.components.seconds + backoff)
        }
        return found
    }

    /// An impaired replica "leaves the in-sync set as soon as it delays a write". "It stays in the
    /// set, or returns to it, if the shard would refuse writes without it" (`durability.md`).
    private func needlesslyAwaited(in shard: Shard, _ census: FaultCensus) -> [NodeID] {
        let settings = census.state.settings
        let copies = census.copies(of: shard)
        guard settings.durability == .sync, census.isHealthy(shard.primary), census.isServed(shard),
            copies.count(where: census.isHealthy) >= (census.state.requiresReplica(shard) ? 2 : 1)
        else { return [] }
        return copies.filter {
            census.sickness(of: $0) == .diskSlow && census.state.ownImpairment(of: $0) != nil
        }
    }

    /// In seconds. "If the successor gets the same impairment, the plan reports
    /// `impairment_persists`", and the next attempt waits. The delay "doubles with each further
    /// failure of the nodes that the autopilot has tried" (`autopilot.md`).
    private func backoff(of shard: Shard, in census: FaultCensus) -> Int64 {
        let faulty = faultyMembers[shard.id, default: []]
        let causes = faulty.compactMap(census.sickness)
        guard Set(causes).count < causes.count, let spec = census.state.automation.spec else {
            return 0
        }
        let count = faulty.reduce(0) { $0 + (census.state.failures[$1]?.failureCount ?? 1) }
        return spec.repairWait.components.seconds << min(count - 1, 16)
    }

    /// "Outside a maintenance window, the downtime of repeated clean shutdowns adds up"
    /// (`autopilot.md`).
    private func countStops(in census: FaultCensus) {
        let time = census.world.time
        let elapsed = time - exchange(&judgedAt, with: time)
        guard let wait = census.state.automation.spec?.repairWait.wholeNanoseconds else { return }
        for shard in census.shards {
            for id in shard.replicas where census.isStopped(id) {
                let earlier = stops[id].map { time - $0.end < wait ? $0.total : 0 } ?? 0
                stops[id] = (earlier + elapsed, time)
                guard earlier > 2 * wait, census.hasSpare(for: shard.primary) else { continue }
                fail(
                    .stoppingReplicaKept, "\(census.world.describe(id)) keeps stopping, and stays",
                    census)
            }
        }
    }

    // MARK: The verdict

    private func wrongVerdicts(in census: FaultCensus) -> [String] {
        let shards = census.shards
        if census.verdict == .failing {
            return shards.allSatisfy(census.isServed) ? ["a cluster that serves is failing"] : []
        }
        var found = shards.filter { !census.isServed($0) }
            .map { "shard \($0.id.short) takes no writes, and the cluster is not failing" }
        // "A node that writes nothing does not notice that its disk is slow" (`autopilot.md`), so a
        // sick spare does not count. Nor does a dead node that the autopilot has removed.
        let hasVisibleFault =
            census.state.nodes.contains { census.conditions[$0.id] == .dead }
            || shards.contains { shard in
                census.members(of: shard).contains {
                    census.sickness(of: $0) != nil || census.isCut($0, shard.primary)
                }
            }
        if census.verdict == .healthy, hasVisibleFault {
            found.append("a cluster with a fault is healthy")
        }
        if census.verdict == .degraded, census.conditions.isEmpty, census.world.network.isWhole {
            found.append("a cluster without a fault is degraded")
        }
        return found
    }

    private func misjudgedNodes(in census: FaultCensus) -> [String] {
        census.state.nodes.compactMap { node in
            misjudgement(of: node, in: census).map { "\(census.world.describe(node.id)) \($0)" }
        }
    }

    private func misjudgement(of node: ClusterNode, in census: FaultCensus) -> String? {
        guard census.view.health(of: node.id).isPresent, let shard = census.state.shards[node.shard]
        else { return nil }
        let truth = census.sickness(of: node.id)
        guard let cause = census.state.impairments[node.id]?.cause else {
            // "A node that writes nothing does not notice that its disk is slow" (`autopilot.md`).
            let isIdle = truth == .diskSlow && census.state.writeRefusal(of: shard) != nil
            let isVisible = truth != nil && census.state.holdsKeys(shard.id) && !isIdle
            return isVisible ? "is sick, and not impaired" : nil
        }
        let isCut = census.state.nodes.contains { census.isCut(node.id, $0.id) }
        let isPossible =
            switch cause {
            case .diskFull: truth == .diskFull
            // A write that waits for room or for the device shows in both measurements.
            case .fsyncOverdue, .diskSlow: [.diskFull, .fsyncOverdue, .diskSlow].contains(truth)
            case .cpuStarved: truth == .cpuStarved
            case .packetLoss: truth == .packetLoss || isCut
            case .primaryLostKeys: !shard.isInSync(anyOf: [node.id])
            case .outOfSync: truth != nil || isCut || !census.isHealthy(shard.primary)
            }
        if isPossible || census.conditions[node.id] == .flapping { return nil }
        return "is wrongly reported as \(cause)"
    }

    // MARK: Relays

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard case .message(.relay(.request, let address), _) = action,
            world.plan.lasting == .cutLinks,
            let target = world.network.node(at: address, from: node.index),
            !world.network.wasEverBlocked(node.index, target)
        else { return }
        // "A relay can also be used for a moment after a node has restarted" (`autopilot.md`).
        guard node.bootCount == world.nodes[target].bootCount else { return }
        world.fail(
            .workingLinkRelayed,
            "n\(node.index) relays a request to n\(target) although their link works")
    }

    private func checkLinks(of step: Job, by node: SimNode, in world: World) {
        guard case .failover(let request) = step.kind, let successor = request.successor,
            let view = node.process?.published.view, let shard = view.state.shards[request.shard]
        else { return }
        // "if the primary accepts no writes, it may hand over to any in-sync replica that it
        // reaches" (`autopilot.md`).
        let takesWrites = view.state.outage(of: shard) == nil
        let partners = [shard.primary] + (takesWrites ? [view.selfID] + shard.replicas : [])
        guard partners.contains(where: { view.state.isCut(successor, from: $0) }) else { return }
        world.fail(
            .cutOffNodePromoted,
            "a node with a cut link gets a shard: \(world.describe(step: step))")
    }

    // MARK: Failovers

    private func count(_ record: FailoverRecord, in census: FaultCensus) {
        if !census.isHealthy(record.formerPrimary) { deposed.insert(record.formerPrimary) }
        // With a second fault in the shard, the flapping node may be its best member.
        guard faultyMembers[record.shard]?.count == 1,
            let id = [record.formerPrimary, record.primary].first(where: {
                census.conditions[$0] == .flapping
            })
        else { return }
        failovers[id, default: []].append(record.id)
        guard let entries = failovers[id], entries.count > 2 else { return }
        fail(
            .tooManyFailovers, "\(census.world.describe(id)) has caused the failovers \(entries)",
            census)
    }

    func planned(_ step: Job, by node: SimNode, in world: World) {
        if world.plan.lasting == .cutLinks { checkLinks(of: step, by: node, in: world) }
        guard world.plan.lasting == .judged, let census = FaultCensus(of: world) else { return }
        let text = world.describe(step: step)
        if census.isWidespread {
            fail(.widespreadFaultChased, "all nodes are equally slow, yet: \(text)", census)
        }
        guard case .failover(let request) = step.kind,
            let shard = census.state.shards[request.shard]
        else { return }
        if let successor = request.successor, deposed.contains(successor),
            !census.isHealthy(successor), census.isHealthy(shard.primary)
        {
            fail(.faultyNodeLeadsAgain, "a faulty node gets its shard back: \(text)", census)
        }
    }
}
