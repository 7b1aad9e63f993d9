// The faults of a seeded run, and the operator who sees the run through.

import EmberCluster
import Keyspace

@testable import KeyImport

enum Fault: CaseIterable {
    case droppedConnection, stalledServer, delayedReplies, laggingReplica, flush
    /// Of the foreign side.
    case restart, failover, resharding, eviction
    /// Of this cluster.
    case ownFailover, ownSlotMove, ownEmptyRestart
    case slowCalls, lostQuorum, cutOffNode, shortFreeze, longFreeze, kill, cancellation
}

extension ImportWorld {
    /// Whether the control has begun its last check of both sides. No protocol can notice a server
    /// that loses keys or its pause after its last report, so the promise leaves that out.
    ///
    /// An export hears of this cluster only by the drain itself.
    private func isTooLate(forOwn isOwn: Bool = false) -> Bool {
        if node.mayHaveSucceeded { return true }
        guard let cutover = node.control.cutover, cutover.round == .last else { return false }
        switch cutover.step {
        case .draining: return isOwn && setup.isExport
        case .checking, .awaitingLastWrites, .recording: return true
        default: return false
        }
    }

    func inject(_ fault: Fault) {
        note("fault: \(fault)")
        let until = time + number(in: 100...4_000)
        switch fault {
        case .droppedConnection, .stalledServer, .delayedReplies: disturbLink(fault, until: until)
        case .laggingReplica:
            let shard = pick(model.shards + own.shards)
            shard.stopReplicating(alsoToImport: chance(2))
            after(until - time) { shard.resumeReplicating() }
            guard chance(2) else { return }
            let failover: Fault = own.shards.contains { $0 === shard } ? .ownFailover : .failover
            after(number(in: 10...1_000)) { [unowned self] in
                if keysAfterSuccess == nil { inject(failover) }
            }
        case .flush: flush()
        case .restart, .failover, .resharding, .eviction: if !isTooLate() { changeModel(fault) }
        case .ownFailover, .ownSlotMove, .ownEmptyRestart: if hasQuorum { changeOwn(fault) }
        case .slowCalls: node.slowUntil = until + 4_000
        case .lostQuorum: noQuorumUntil = max(noQuorumUntil, chance(4) ? time + 70_000 : until)
        case .cutOffNode:
            // A proposal that is on its way may still reach the leader.
            after(number(in: 0...80)) { [node, end = until + number(in: 0...3_000)] in
                node.cutOffUntil = end
            }
        case .shortFreeze:
            node.frozenUntil = max(node.frozenUntil, time + 15_000)
            // Otherwise the leader ends the job before the node thaws.
            if chance(2) { noQuorumUntil = max(noQuorumUntil, node.frozenUntil + 20) }
        case .longFreeze:
            node.frozenUntil = max(node.frozenUntil, time + 660_000)
            // A log that holds a proposed success back for ten minutes takes it too late.
            if chance(2), !node.mayHaveSucceeded { noQuorumUntil = node.frozenUntil + 20 }
        case .kill:
            node.isKilled = true
            node.stoppedAt = node.stoppedAt ?? time
        case .cancellation: if hasQuorum { cancel() }
        }
    }

    private func disturbLink(_ fault: Fault, until: Int64) {
        guard !node.links.isEmpty else { return }
        let link = pick(node.links)
        guard fault != .delayedReplies else {
            link.connection?.delayedUntil = until
            return
        }
        if fault == .stalledServer { link.connection?.stalledUntil = until }
        guard fault == .droppedConnection || chance(2) else { return }
        after(fault == .droppedConnection ? 0 : number(in: 10...500)) { [unowned self, node] in
            if !link.isGivenUp, !node.isKilled, node.frozenUntil <= time { node.cut(link) }
        }
    }

    /// A client sends a command that names no key.
    private func flush() {
        let number = number(in: 0...source.shards.count - 1)
        guard source.takesWrites(source.shards[number]), !areWritersStopped,
            !setup.isExport || state.closures.isEmpty
        else { return }
        let databases = Array(0..<(commonDatabaseCount ?? 1))
        let swap = "SWAPDB \(pick(databases)) \(pick(databases))"
        let command = pick(["FLUSHDB", "FLUSHALL"] + (databases.count > 1 ? [swap, swap] : []))
        source.execute(command, in: pick(databases), at: number)
    }

    private func changeModel(_ fault: Fault) {
        let shard = model.shards.first { $0.replicated != nil } ?? pick(model.shards)
        switch fault {
        case .restart where chance(4): shard.replica.restart(at: time + number(in: 0...2_000))
        case .restart:
            let contents = pick([shard.contents, shard.saved, ModelShard.Contents()])
            model.restart(shard, with: contents, downtime: pick([0, 300, 2_000]))
        case .failover:
            guard model.isUp(shard.replica) else { return }
            model.promoteReplica(of: shard, downtime: pick([nil, nil, 0, 3_000]))
        case .resharding: if model.isCluster { reshard() }
        default:
            let names = shard.keys.keys.sorted()
            guard setup.isExport, !names.isEmpty else { return }
            shard.keys[pick(names)] = nil
            shard.primary.evictedKeyCount += 1
        }
    }

    /// The foreign cluster reshards in one of its ways, grows or shrinks.
    func reshard() {
        let tag = pick(ModelCluster.tags)
        let shard = pick(model.shards)
        switch random.next() % 10 {
        case 0 where model.shards.count < 5: model.move(tag, to: model.addShard())
        case 1: _ = model.removeIdleShards()
        case 2...5: model.move(tag, to: shard)
        default:
            model.migrate(tag, to: shard)
            continueMigration(of: tag)
        }
    }

    private func continueMigration(of tag: String) {
        after(number(in: 10...300)) { [unowned self] in
            guard let importer = model.importers[keySlot(tag)], keysAfterSuccess == nil else {
                return
            }
            if !isTooLate() { model.migrate(tag, to: importer) }
            continueMigration(of: tag)
        }
    }

    // MARK: This cluster

    private func changeOwn(_ fault: Fault) {
        let shard = own.shards.first { $0.replicated != nil } ?? pick(own.shards)
        switch fault {
        case .ownSlotMove: moveSlots()
        case .ownFailover:
            if setup.isExport, isTooLate(forOwn: true) { shard.resumeReplicating() }
            failOver(shard, isCrash: true)
        default:
            guard !isTooLate(forOwn: true), !setup.merges, !shard.slots.isEmpty else { return }
            // To an export that has not reached the shard yet, the shard was empty at the start.
            let feed = node.control.session?.sources.last { $0.shard == logged(shard).id }
            guard !setup.isExport || feed?.syncedAt != nil && feed?.isRetired == false else {
                return
            }
            restartEmpty(shard)
        }
    }

    func failOver(_ shard: ModelShard, isCrash: Bool) {
        if !isCrash { shard.resumeReplicating() }
        let known = logged(shard)
        own.promoteReplica(of: shard, downtime: isCrash ? 0 : nil)
        let account = FailoverAccount(
            mode: .graceful, cause: .requested, fence: .released, candidates: [], beganAt: time,
            lostBytes: isCrash ? nil : 0)
        let members = [shard.primary.port, shard.replica.port].sorted()
            .map { InSyncMember(node: Self.node($0), boot: 1) }
        let successor = NodeProcess(
            id: Self.node(shard.primary.port), boot: 1, place: BootPlace(rawValue: 1))
        let failover = Failover(
            shard: known.id, primarySince: known.primarySince, successor: successor,
            inSync: members, account: account)
        apply(.failOver(failover))
    }

    /// Both nodes of the shard lose their keys. The log hears of that a little later.
    func restartEmpty(_ shard: ModelShard) {
        if setup.isExport {
            let kept = shard.keys.filter { $0.value == "first" }.keys
            lostKeys = (lostKeys ?? []).union(kept)
        }
        failOver(shard, isCrash: true)
        own.restart(shard, with: ModelShard.Contents())
        shard.origin = "\(logged(shard).primarySince)"
        whenLogWorks(after: number(in: 10...1_000)) { [unowned self] in reportKeys(of: shard) }
    }

    /// Moves slots to the other shard. The keyspace `databases` has one, which hands over instead.
    ///
    /// - Parameter slots: By default, that of one tag.
    func moveSlots(_ slots: SlotSet? = nil) {
        guard own.isCluster else { return failOver(own.shards[0], isCrash: false) }
        let wanted = slots ?? SlotSet(keySlot(pick(ModelCluster.tags)))
        let owner = own.owner(of: wanted.ranges[0].start)
        let other = own.shards.first { $0 !== owner }!
        let from = logged(owner)
        let to = logged(other)
        let move = SlotMove(wanted.intersection(owner.slots), from: from.id, to: to.id)
        let id = JobID(high: 2, low: index)
        let plan = MigrationPlan([move])
        apply(.createJob(Job(id: id, kind: .migration(plan), createdAt: time, createdBy: "test")))
        let pause = SlotPause(
            of: move, for: id, sourceSince: from.primarySince, targetSince: to.primarySince,
            keyCount: 1)
        apply(.pauseSlots(pause))
        apply(.moveSlots(index))
        apply(.endJob(id, .succeeded, at: time))
        own.move(move.slots, from: owner, to: other)
    }

    // MARK: A whole run

    /// Whether the operator keeps the writers stopped.
    private var areWritersStopped: Bool {
        guard job.status == .running, state.copyRecord(of: node.id).cutover.areWritersStopped else {
            return false
        }
        // Without a feed, only a second cutover can find both sides equal.
        return [.cuttingOver, .finishing, .cancelling].contains(job.copyPhase)
            || setup.abilities.feed == .none && job.copyPhase == .following
    }

    /// Changes with each step of a cutover.
    var cutoverStep: String? {
        node.control.cutover.map {
            "\($0.round) \(Mirror(reflecting: $0.step).children.first?.label ?? "\($0.step)")"
        }
    }

    /// Clients write, and the operator cuts over until that succeeds. A job that fails is started
    /// again, if that is safe. Half of the faults strike when a cutover takes a step.
    func runToEnd(_ faults: [Fault], count: Int, _ options: CutoverOptions) {
        var earlyCount = count / 2
        var lateCount = count - earlyCount
        var lastStep: String?
        var quietStepCount = number(in: 0...(setup.isExport ? 5 : 15))
        writeInterval = pick([2, 6, 30])
        var actionAt = time + number(in: 500...3_000)
        for _ in 0..<40_000 where violations.isEmpty {
            step(isWriting: !areWritersStopped)
            if job.status == .succeeded { break }
            let present = cutoverStep
            if exchange(&lastStep, with: present) != present, present != nil {
                quietStepCount -= 1
                while quietStepCount < 0, lateCount > 0, chance(2) {
                    lateCount -= 1
                    inject(pick(faults))
                }
            } else if earlyCount > 0, chance(time < 1_300 ? 25 : 70) {
                earlyCount -= 1
                inject(pick(faults))
            }
            skipIdleTime()
            guard actionAt <= time, hasQuorum else { continue }
            actionAt = time + number(in: 200...2_000)
            guard operate(options) else { return checkEnd() }
        }
        require(job.status == .succeeded, "no success, although the faults have ended")
        // Requests that are stalled arrive, and a node that has missed the success goes on.
        let connections = target.servers.flatMap(\.connections)
        let end = connections.reduce(node.cutOffUntil) { max($0, $1.stalledUntil) }
        for _ in 0..<max(0, end - time) / 10 + 50 {
            if !faults.isEmpty, chance(100) { inject(.droppedConnection) }
            step(isWriting: false)
        }
        checkEnd()
    }

    /// - Returns: False if the operator gives up.
    private func operate(_ options: CutoverOptions) -> Bool {
        if blocker.contains("CLIENT UNPAUSE") {
            for server in model.servers { server.pausedUntil = 0 }
        }
        if blocker.contains("restore the source") {
            for (name, value) in cluster.sorted(by: <) where source.keys[name] == nil {
                let (key, database) = ModelCluster.parts(of: name)
                if source.takesWrites(source.shard(of: key)) {
                    source.set(key, to: value, in: database)
                }
            }
        }
        // The service neither starts nor resumes an export now.
        guard !isRefusingWrites else { return true }
        if job.isHalted {
            guard lostKeys == nil else { return false }
            resumeExport()
        }
        if job.copyPhase == .following, job.status == .running { requestCutover(options) }
        // The node of a job that the leader has ended may write for another second.
        guard job.status.isEnded, job.endedAt ?? 0 < time - 2_000 else { return true }
        guard !setup.merges, lostKeys == nil else { return false }
        startJob()
        return true
    }

    /// While the log takes nothing and the node is frozen, only clients have something to do.
    private func skipIdleTime() {
        let end = min(node.frozenUntil, noQuorumUntil)
        guard end > time + 8_000 else { return }
        run(steps: 100, isWriting: !areWritersStopped)
        wait(milliseconds: end - time - 2_000)
    }
}
