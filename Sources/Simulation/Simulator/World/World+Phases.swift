// A run: form the cluster, let things go wrong, heal a quorum and see whether it can work, heal
// everything and see whether all agree and come to rest, start everything from disk and see whether
// it is still so.

import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension World {
    /// T, of which the bounds of liveness are multiples.
    private var electionTimeout: Int64 { timings.electionTimeout.wholeNanoseconds }

    /// Runs every phase, up to the first violation.
    package func runToEnd() {
        if plan.isScattered { return runMeetings() }
        if plan.settings.forming.isOn { return runFounders() }
        warmUp()
        addReplicas()
        promiseWrites()
        declareSpec()
        if plan.lasting != nil { return runLastingFaults() }
        prepareMaintenances()
        prepareArchive()
        if violation == nil { goWrong() }
        finishMaintenances()
        finishLostShard()
        finishRecoveries()
        balanceLoad()
        if violation == nil { healCore() }
        if violation == nil { healAll() }
        if violation == nil { releaseTheRemoved() }
        if violation == nil { comeToRest() }
        if violation == nil { expectMessages() }
        if violation == nil { loseOne() }
        if violation == nil { restartAll() }
        finish()
    }

    /// Lets the checkers judge the whole run, and ends it.
    func finish() {
        if violation == nil {
            for checker in checkers { checker.finished(in: self) }
        }
        close()
    }

    /// Forms the cluster, and then lets somebody change what is sent until the faults are over. The
    /// nodes need not agree on anything any more; they must live, and recover.
    package func runUnderAttack(by attacker: some Attacker) {
        if plan.settings.forming.isOn { nodes.forEach(start) } else { warmUp() }
        self.attacker = attacker
        if violation == nil { goWrong() }
        for node in nodes { end(node, .powerLost) }
        for node in nodes { start(node) }
        close()
    }

    func enter(_ phase: String) {
        log.add(.phase, node: 0, at: time, UInt64(phase.utf8.count)) { "phase: \(phase)" }
    }

    // MARK: 1) Warm-up

    /// Blank nodes become a cluster as an operator makes them one: by a manifest.
    func warmUp() {
        enter("warm-up")
        for node in nodes { start(node) }
        let first = nodes[0]
        run(for: 2_000_000_000) { first.process?.engine.state.nodes.isEmpty == false }
        cluster = first.process?.identity.cluster
        let targets = nodes.prefix(plan.nodeCount).map { JoinTarget($0.address) }
        var random = streams.stream("workload")
        let manifest = BootstrapManifest(
            nodes: targets, replicasPerShard: plan.firstReplicaCount, keyspace: plan.keyspace)
        let job = makeJob(.bootstrap(manifest), at: first, using: &random)
        propose(.createJob(job), at: first)
        let isDone = run(for: formationLimit) { [self] in isFormed && isConverged }
        if !isDone { fail(.setupTimedOut, "the cluster does not form in time: \(differences)") }
    }

    /// In nanoseconds. Nodes join one after the other.
    var formationLimit: Int64 { max(30_000_000_000, Int64(plan.nodeCount) * 500_000_000) }

    private var isFormed: Bool {
        guard let state = nodes[0].process?.engine.state else { return false }
        return state.nodes.count == plan.nodeCount && state.slots.isComplete
            && state.jobs.allSatisfy(\.status.isEnded)
    }

    // MARK: 2) Faults

    private func goWrong() {
        enter("faults")
        for node in nodes { node.backUp() }
        startTopologyClients()
        startFunctionClients()
        startUserClients()
        startDataClients()
        startOpenSlotWorkload()
        startKeyJobs()
        startMessageClients()
        startScanClients()
        startSurveyClient()
        startUpgradeClient()
        runSchedule()
    }

    // MARK: 3) A core

    /// A random quorum is healed, everybody else is cut off from it: it must elect a leader within
    /// 10 T and commit within 20 T more (`quorumStuck`).
    private func healCore() {
        guard var core = drawCore() else { return enter("no core") }
        healNetwork()
        // A copy between two nodes of the core must not cost it one of them.
        let postponed = ambushes.ofCopies
        ambushes.ofCopies = []
        defer { ambushes.ofCopies = postponed }
        // Nor must a move, which the planner may begin at any time.
        if plan.autopilot != nil { ambushes.ofMoves = [] }
        enter("core \(core)")
        isolate(core)
        // For as long as a leader takes the others to be in contact, it may still begin a change of
        // the members that needs them. Whoever is needed then comes to the core.
        run(for: electionTimeout + 100_000_000)
        if !isQuorum(core, of: halvesInForce) {
            guard let larger = drawCore(around: core) else { return enter("no core") }
            core = larger
            enter("core \(core)")
            isolate(core)
        }
        let hasLeader = run(for: 10 * electionTimeout) { [self] in
            core.contains { nodes[$0].process?.present.isLeader == true }
        }
        guard violation == nil else { return }
        if !hasLeader {
            return fail(.quorumStuck, "\(core) has no leader after 10 T: \(differences)")
        }
        // A node that the planner has removed proposes nothing until it has rejoined.
        let member = core.first { index in
            nodes[index].identity.flatMap { reference?.state.tombstones[$0.node] }?.mayReturn
                != true
        }
        probe(nodes[member ?? core[0]], core)
    }

    private func isolate(_ core: [Int]) {
        for first in core {
            for second in nodes.indices where first != second {
                network.clear(first, second)
                if !core.contains(second) {
                    network.block(first, second)
                    network.block(second, first)
                }
            }
        }
        for index in core { heal(nodes[index]) }
    }

    private func probe(_ node: SimNode, _ core: [Int]) {
        let flag = Flag()
        spawn(on: node) { [self] api in
            while !flag.isSet, !isWorkloadOver {
                let shard = api.service.view.selfNode?.shard ?? ShardID(high: 0, middle: 0, low: 0)
                if case .applied? = try? await api.control.call(.propose(.bumpEpoch(shard))) {
                    flag.isSet = true
                }
                await sleep(10_000_000)
            }
        }
        let isDone = run(for: 20 * electionTimeout) { flag.isSet }
        if !isDone { fail(.quorumStuck, "\(core) commits nothing in 20 T: \(differences)") }
        flag.isSet = true
    }

    func heal(_ node: SimNode) {
        resume(node)
        // A node that is about to go has gone, and is back.
        if node.process?.absence != nil { end(node, .stopped) }
        node.extraDiskLatency = 0
        node.volume.byteCountLimit = nil
        node.volume.keys.foreignByteCount = 0
        node.volume.failsNextFlush = false
        start(node)
    }

    /// The voter sets that any node believes in. A decision needs a majority of each.
    var halvesInForce: [[RaftID]] {
        let configurations = nodes.compactMap { node -> RaftConfiguration? in
            guard let summary = node.process?.summary, summary.identity.cluster == cluster else {
                return nil
            }
            return summary.raftConfiguration
        }
        return configurations.flatMap { [$0.voters, $0.outgoingVoters] }.filter { !$0.isEmpty }
    }

    /// Enough voters for every configuration that any node may use; nil when no quorum has its
    /// disks.
    private func drawCore(around chosen: [Int] = []) -> [Int]? {
        let halves = halvesInForce
        guard !halves.isEmpty else { return nil }
        var core = chosen
        for node in nodes.shuffled(using: &faultRandom) where !core.contains(node.index) {
            guard node.brokenBy == nil, !node.isRotten, !node.hasForgotten,
                let identity = node.identity,
                identity.cluster == cluster,
                halves.contains(where: { $0.contains(identity.raftID) })
            else { continue }
            if !isQuorum(core, of: halves) || faultRandom.chance(300) { core.append(node.index) }
        }
        return isQuorum(core, of: halves) ? core : nil
    }

    func isQuorum(_ core: [Int], of halves: [[RaftID]]) -> Bool {
        let ids = core.compactMap { nodes[$0].identity?.raftID }
        return halves.allSatisfy { half in
            half.count { ids.contains($0) } > half.count / 2
        }
    }

    // MARK: 4) Everybody

    private func healAll() {
        beginHealing()
        for node in nodes { heal(node) }
        releaseMigrations()
        // The workload goes on for a moment, so that the healed nodes have something to follow.
        run(for: 500_000_000)
        isWorkloadOver = true
        ambushes.ofCopies = []
        repairKeys()
        finishArchive()
        reachSpec()
        let isDone = run(for: 40_000_000_000) { [self] in
            followLastMember()
            return isConverged && openWork.isEmpty
        }
        if !isDone, violation == nil {
            let open = isConverged ? openWork.joined(separator: ", ") : differences
            fail(.notConverged, "no convergence within 40 s: \(open)")
        }
        expectService(within: 3_000_000_000)
    }

    /// When all other members were removed, the last one may join a cluster that one of them has
    /// founded. That cluster must converge then.
    private func followLastMember() {
        let clusters = nodes.compactMap(\.identity?.cluster)
        guard let last = cluster, !clusters.contains(last) else { return }
        cluster = clusters.max { left, right in
            clusters.count { $0 == left } < clusters.count { $0 == right }
        }
    }

    /// The members that must agree. Nodes that have lost their disks are left out.
    var members: [SimNode] {
        nodes.filter { $0.process?.identity.cluster == cluster }
    }

    /// The member that knows most. Another one may have been removed without having heard of it.
    var reference: ClusterEngine? {
        members.compactMap(\.process).max { $0.present.commitIndex < $1.present.commitIndex }?
            .engine
    }

    var isConverged: Bool { differences.isEmpty }

    /// The work that is still under way: jobs, slots in quarantine, and calls without an answer. A
    /// run may only end without any, because each could change the state at any moment.
    var openWork: [String] {
        guard let state = reference?.state else { return ["nobody has a state"] }
        var found = state.jobs.filter { !$0.status.isEnded }.map { "job \($0.id) runs" }
        if !state.quarantine.isEmpty { found.append("slots are in quarantine") }
        if !members.allSatisfy({ $0.process?.calls.isEmpty == true }) {
            found.append("a call waits for its answer")
        }
        return found
    }

    private var hasUncommittedEntries: Bool {
        guard let reference else { return false }
        if reference.commitIndex < reference.lastIndex { return true }
        return members.contains { node in
            guard let engine = node.process?.engine else { return false }
            return reference.state.nodes[engine.identity.node] != nil
                && reference.commitIndex < engine.lastIndex
        }
    }

    /// The differences between the members; empty when they agree.
    var differences: String {
        var found: [String] = []
        let engines = members.compactMap { node in node.process.map { (node.index, $0.engine) } }
        guard let reference else { return "nobody is in the cluster" }
        if !engines.contains(where: { $0.1.isLeader }) { found.append("no leader") }
        let present = engines.filter { reference.state.nodes[$0.1.identity.node] != nil }
        // After a restart the applied state is empty until the first turn with committed entries.
        if present.isEmpty { found.append("nothing is applied") }
        if hasUncommittedEntries { found.append("something to commit") }
        if isLevelDue { found.append("the feature level has not risen") }
        let hash = reference.state.hash64
        for (index, engine) in present {
            if engine.applied != reference.commitIndex {
                found.append("n\(index) applied \(engine.applied) of \(reference.commitIndex)")
            } else if engine.state.hash64 != hash {
                found.append("n\(index) has another state")
            }
            if engine.knownLeader == nil { found.append("n\(index) knows no leader") }
            for (other, peer) in present where other != index {
                let health = engine.health(of: peer.identity.node)
                if health != .alive {
                    found.append("n\(index) believes n\(other) \(health?.word ?? "unlisted")")
                }
            }
        }
        for node in nodes where node.brokenBy == nil && !node.isUp {
            found.append("n\(node.index) is down")
        }
        return found.joined(separator: ", ")
    }

    /// A node that has sealed its own cluster for this one asks until it is let in.
    private var isSomebodyJoining: Bool {
        nodes.contains { node in
            guard let engine = node.process?.engine, engine.identity.cluster != cluster else {
                return false
            }
            return engine.state.seal?.target == cluster
        }
    }

    // MARK: 5) From disk

    private func restartAll() {
        enter("restart all")
        // The next leader could commit an entry that is still in a log, and change the state.
        let isCommitted = run(for: 30_000_000_000) { [self] in !hasUncommittedEntries }
        guard violation == nil, let before = reference?.state else { return }
        if !isCommitted { return fail(.notConverged, "an entry stays uncommitted: \(differences)") }
        // Shards may get other primaries.
        let isGrowing = isSomebodyJoining || plan.replicaCount > 0
        for node in nodes { end(node, faultRandom.chance(500) ? .killed : .powerLost) }
        for node in nodes { start(node) }
        reachSpec()
        let isDone = run(for: 30_000_000_000) { [self] in isConverged && openWork.isEmpty }
        guard violation == nil else { return }
        if !isDone {
            return fail(.notConverged, "no convergence after a restart of all: \(differences)")
        }
        expectService(within: 15_000_000_000)
        guard let after = reference?.state else { return }
        // The manual: `clock_skew` means that "a node's clock differs by more than a second from
        // the median". The new leader measures again, and that raises the revision.
        var expected = before
        let measurement = AutomationChange.diagnose(
            before.impairments.elements, clocks: after.clockSkews.elements,
            links: before.cutLinks.elements)
        _ = expected.apply(.automate(measurement), at: after.revision)
        let isSame = [before.hash64, expected.hash64].contains(after.hash64)
        if after.revision < before.revision || !isSame && !isGrowing {
            fail(
                .restartChangesTopology,
                "revision \(before.revision) became \(after.revision) by a restart of all")
        }
    }
}

/// Set by a task, read by the world. Confined to the thread that runs the world.
private final class Flag: @unchecked Sendable {
    var isSet = false
}

extension MemberHealth {
    fileprivate var word: String { "\(self)" }
}
