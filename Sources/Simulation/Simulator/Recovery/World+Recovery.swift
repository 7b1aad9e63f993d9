// Most voters are lost, and operators follow `lost-quorum.md`.

import ClusterEngine
import ClusterService
import EmberCluster
import NodeDriver
import RaftConsensus
import ShardReplication

/// A step of a run that loses its quorum. It comes with a number, from which it draws its nodes
/// when it happens, because only then are the voters known. Schedules use the raw values.
package enum QuorumEvent: String, Hashable, Sendable {
    /// A majority of the voters and some other nodes end, or are cut off from the survivors. They
    /// return after the duration. Without one, they return when the recovery is over.
    case kill, cut
    /// An operator asks a survivor for the recovery, and asks again after each error.
    case ask
    /// An operator asks once while the quorum lives, and names any nodes.
    case mistake
    /// A survivor is down for the duration, from when the next node has promised, is writing the
    /// new log, has forced it, or has taken it over.
    case promised, writing, forced, adopted
    /// The next node that forces the new log ends for good, and operators name it as lost too.
    case doomed
}

extension World {
    /// Between an error and the operator's next request, at most; in milliseconds.
    private static let retryPause = 1_000

    // MARK: Faults

    func begin(_ event: QuorumEvent, _ value: Int, for duration: Int64, number: Int) {
        var random = SplitMix64(seed: UInt64(value))
        switch event {
        case .kill, .cut: loseQuorum(by: event, number: number, &random)
        case .ask: startOperator(random)
        case .mistake: askByMistake(&random)
        case .promised, .writing, .forced, .adopted, .doomed:
            recovery.ambushes.append((event, value, duration))
        }
    }

    /// The members that no operator names as lost.
    private var survivors: [SimNode] {
        let lost = recovery.lost
        return nodes.filter { $0.identity?.cluster == cluster && !lost.contains($0.index) }
    }

    /// A leader whose voters are lost does not count, although it has not stepped down yet.
    var survivingLeader: SimProcess? {
        let group = survivors.filter { !recovery.isLeftBehind($0) }
        return group.compactMap(\.process).filter {
            $0.summary.isLeader
                && isQuorum(group.map(\.index), of: $0.summary.raftConfiguration.halves)
        }.max { $0.summary.term < $1.summary.term }
    }

    /// Does nothing unless the cluster has a leader, and a member would be left. A leader that has
    /// just been cut off survives.
    private func loseQuorum(by event: QuorumEvent, number: Int, _ random: inout SplitMix64) {
        guard let leader = survivingLeader else { return }
        let configuration = leader.summary.raftConfiguration
        let halves = configuration.halves
        let state = leader.published.view.state
        let members = survivors.shuffled(using: &random).filter { node in
            node.identity.flatMap { state.nodes[$0.node] } != nil && !recovery.isLeftBehind(node)
        }
        let losesAllVoters = random.chance(250)
        var victims: [Int] = []
        for node in members where node.process !== leader || !isCutOff(node) {
            let isVoter = node.identity.map { configuration.isVoter($0.raftID) } == true
            let isNeeded = isVoter && (losesAllVoters || !isQuorum(victims, of: halves))
            if isNeeded || random.chance(100) { victims.append(node.index) }
        }
        if victims.count == members.count { victims.removeLast() }
        guard isQuorum(victims, of: halves) else { return }
        recovery.losses[number] = victims
        recovery.lossCount += 1
        enter("lost: \(victims.sorted()), of the voters \(voterNumbers(in: configuration))")
        guard event == .cut else { return victims.forEach { destroy(nodes[$0]) } }
        forEachLink(of: victims) { network.block($0, $1) }
    }

    private func isCutOff(_ node: SimNode) -> Bool {
        nodes.allSatisfy { $0 === node || network.isBlockedEitherWay(node.index, $0.index) }
    }

    private func voterNumbers(in configuration: RaftConfiguration) -> [Int] {
        nodes.indices.filter { nodes[$0].identity.map { configuration.isVoter($0.raftID) } == true }
    }

    private func forEachLink(of group: [Int], _ body: (Int, Int) -> Void) {
        for inner in group {
            for outer in nodes.indices where !group.contains(outer) {
                body(inner, outer)
                body(outer, inner)
            }
        }
    }

    /// The lost nodes are reachable again, or start from their disks.
    func endLoss(number: Int, by event: QuorumEvent) {
        guard let victims = recovery.losses.removeValue(forKey: number) else { return }
        enter("back: \(victims.sorted())")
        if event == .cut { return forEachLink(of: victims) { network.unblock($0, $1) } }
        for index in victims {
            nodes[index].brokenBy = nil
            start(nodes[index])
        }
    }

    // MARK: Operators

    private func startOperator(_ random: SplitMix64) {
        recovery.operatorCount += 1
        spawn { [self] in
            var random = random
            var contact = random.pick(survivors)
            while !isOver, needsRecovery {
                if !contact.isUp || recovery.lost.contains(contact.index) || random.chance(300) {
                    contact = random.pick(survivors)
                }
                checker(RecoveryChecker.self)?.asked(in: self)
                _ = await askForRecovery(at: contact, naming: recovery.lost)
                await sleep(Int64(1 + random.below(Self.retryPause)) * 1_000_000)
            }
            recovery.operatorCount -= 1
        }
    }

    /// An operator sees that the survivors have no leader, or that one of them is still fenced.
    private var needsRecovery: Bool {
        survivingLeader == nil && !recovery.losses.isEmpty
            || survivors.contains { recovery.standings[$0.index]?.isFenced == true }
    }

    private func askByMistake(_ random: inout SplitMix64) {
        guard recovery.lossCount == 0 else { return }
        let contact = random.pick(survivors)
        let share = random.pick([0, 500, 1_000])
        let named = survivors.filter { $0 !== contact && (!$0.isUp || random.chance(share)) }
        // A contact that is cut off could not know better.
        guard network.isWhole, survivingLeader != nil,
            activeFaults.values.allSatisfy({ $0.duration == 0 })
        else { return }
        let lost = Set(named.map(\.index))
        spawn { [self, index = contact.index] in
            guard await askForRecovery(at: nodes[index], naming: lost), recovery.lossCount == 0
            else {
                return
            }
            fail(
                .recoveryDespiteQuorum,
                "n\(index) accepts a recovery while the cluster has its quorum")
        }
    }

    /// - Returns: Whether the request was accepted.
    private func askForRecovery(at contact: SimNode, naming lost: Set<Int>) async -> Bool {
        guard let service = api(of: contact)?.service else { return false }
        let members = service.localReading.view.state.nodes
        let ids = lost.compactMap { nodes[$0].identity?.node }.filter { members[$0] != nil }
        trace(.client, contact, UInt64(ids.count)) { "operator: recover without \(lost.sorted())" }
        do {
            try await service.submit(
                .quorumRecovery(QuorumRecoveryRequest(lostNodes: ids)), createdBy: operatorName,
                waiting: .zero
            ).commit()
            trace(.client, contact, 1) { "operator: accepted" }
            return true
        } catch {
            trace(.client, contact, 0) { "operator: \(error)" }
            return false
        }
    }

    // MARK: Steps

    /// Call this before the actions of a turn are carried out.
    func noteRecovery(at node: SimNode, _ process: SimProcess) {
        guard recovery.isOn else { return }
        let summary = process.summary
        let before = recovery.standings[node.index]
        var standing = Standing(
            log: summary.log, last: process.engine.lastPosition, isFenced: summary.isFenced,
            isWriting: process.engine.snapshotPoint.index > summary.applied)
        if standing.isWriting, let before { standing.last = before.last }
        recovery.standings[node.index] = standing
        guard let before, before.log.cluster == cluster, standing.log.cluster == cluster else {
            return
        }
        guard summary.timeline.descends(from: before.log.timeline) else {
            guard standing.isFenced else { return }
            if !before.isFenced { springAmbush(at: .promised, of: node) }
            if standing.isWriting, !before.isWriting { springAmbush(at: .writing, of: node) }
            return
        }
        guard !recovery.forces.contains(where: { $0.timeline == summary.timeline }) else {
            return springAmbush(at: .adopted, of: node)
        }
        let force = Force(
            timeline: summary.timeline, parent: before.log.timeline, last: before.last,
            lost: namedNodes(in: process.engine.state))
        recovery.forces.append(force)
        counters.recoveries += 1
        enter("n\(node.index) forces recovery \(force.timeline.number) after \(force.lastKept)")
        for checker in checkers { checker.forced(force, by: node, in: self) }
        springAmbush(at: .doomed, of: node)
        springAmbush(at: .forced, of: node)
    }

    /// Those that the request has named which the forced state begins with.
    private func namedNodes(in state: ClusterState) -> Set<Int> {
        guard
            case .quorumRecovery(let request)? = state.jobs.first(where: {
                $0.revision == state.revision
            })?.kind
        else {
            fail(.recoveryIncomplete, "the forced state has no operation for its recovery")
            return []
        }
        return Set(
            nodes.filter { node in request.lostNodes.contains { $0 == node.identity?.node } }.map(
                \.index))
    }

    private func springAmbush(at event: QuorumEvent, of node: SimNode) {
        let others = survivors.filter { $0 !== node }
        guard let position = recovery.ambushes.firstIndex(where: { $0.event == event }),
            !recovery.lost.contains(node.index), event != .doomed || !others.isEmpty
        else { return }
        let ambush = recovery.ambushes.remove(at: position)
        var random = SplitMix64(seed: UInt64(ambush.number))
        // The step's write and its messages take a few milliseconds.
        let at = time + Int64(random.below(random.pick([1, 2_000, 10_000, 100_000]))) * 1_000
        counters.ambushes += 1
        guard event != .doomed else { return schedule(.doomed(node.index), at: at) }
        let victim = random.chance(600) ? node.index : random.pick(others + [node]).index
        let action: Fault.Action = random.pick([
            .kill(victim), .crash(victim), .restart(victim), .pause(victim),
        ])
        schedule(.ambushed(Fault(at: at, action, for: ambush.absence)), at: at)
    }

    /// The node is lost until the recovery is over, and an operator asks again without it.
    func doom(_ node: SimNode) {
        guard survivors.contains(where: { $0 !== node && !recovery.isLeftBehind($0) }) else {
            return
        }
        recovery.losses[-1 - node.index] = [node.index]
        recovery.disturbedUntil = max(recovery.disturbedUntil, time)
        enter("lost too: n\(node.index)")
        destroy(node)
        startOperator(SplitMix64(seed: faultRandom.next()))
    }

    // MARK: After the faults

    /// The survivors get a leader. All lost nodes return then, and take over its log.
    func finishRecoveries() {
        guard recovery.lossCount > 0, violation == nil else { return }
        recovery.ambushes = []
        startOperator(SplitMix64(seed: faultRandom.next()))
        let isDone = run(for: 40_000_000_000) { [self] in
            recovery.operatorCount == 0 && survivingLeader != nil && !needsRecovery
                && checker(RecoveryChecker.self)?.awaitsShards != true
                && survivingLeader?.published.view.state.settings.formerLease == nil
        }
        guard isDone, let timeline = survivingLeader?.summary.timeline else {
            return fail(.recoveryIncomplete, "no recovery within 40 s: \(differences)")
        }
        finishTakeover()
        // With a spec, the autopilot removes them.
        if plan.autopilot == nil, faultRandom.chance(400) { removeLostNodes() }
        for number in recovery.losses.keys.sorted() {
            let isCut = activeFaults[number].map { $0.action.quorumEvent == .cut } == true
            endLoss(number: number, by: isCut ? .cut : .kill)
        }
        func laggards() -> [SimNode] {
            members.filter { $0.process?.summary.timeline.includes(timeline) == false }
        }
        if run(for: 15_000_000_000, until: { laggards().isEmpty }) { return discardReturnedKeys() }
        fail(
            .lostNodeNotRejoined,
            "\(laggards().map(describe)) are back, and have not taken over the recovery")
    }

    /// A primary without a disk may have started empty while its replicas were lost.
    /// `backups.md`: "A replica that returns with the keys after the repair does not follow the
    /// empty primary", until an operator decides.
    private func discardReturnedKeys() {
        run(for: 2_000_000_000)
        for node in nodes where node.process?.replicator.hasPrimaryLostKeys == true {
            removeKeys(of: node)
            start(node)
        }
    }

    /// The cluster refuses to remove those that it still needs.
    private func removeLostNodes() {
        let ids = recovery.lost.sorted().compactMap { nodes[$0].identity?.node }
        spawn(on: faultRandom.pick(survivors)) { api in
            for id in ids { try? await api.service.removeNode(id) }
        }
        run(for: 1_000_000_000)
    }
}

extension RaftConfiguration {
    /// A decision needs a majority of each.
    fileprivate var halves: [[RaftID]] { [voters, outgoingVoters].filter { !$0.isEmpty } }
}

extension Fault.Action {
    var quorumEvent: QuorumEvent? {
        if case .quorum(let event, _) = self { event } else { nil }
    }
}
