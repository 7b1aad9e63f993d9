// The schedule's faults change the world here.

import ClusterEngine
import ClusterService
import EmberCluster

extension World {
    /// Runs until the last fault of the plan is over.
    ///
    /// - Parameter observe: Called every 10 ms of simulated time.
    func runSchedule(observe: () -> Void = {}) {
        for (number, fault) in plan.schedule.faults.enumerated() {
            schedule(.fault(number), at: time + fault.at)
        }
        run(for: max(plan.faultDuration, plan.schedule.end)) {
            observe()
            return false
        }
    }

    func begin(_ fault: Fault, number: Int) {
        counters.faults += 1
        log.add(.fault, node: 0, at: time, UInt64(number)) { "fault: \(fault)" }
        activeFaults[number] = fault
        if fault.duration > 0, fault.action.quorumEvent == nil {
            recovery.disturbedUntil = max(recovery.disturbedUntil, time + fault.duration)
        }
        inject(fault, number: number)
        if fault.duration > 0 { schedule(.faultEnd(number), at: time + fault.duration) }
    }

    private func inject(_ fault: Fault, number: Int) {
        switch fault.action {
        case .kill(let index): end(nodes[index], .killed)
        case .crash(let index): end(nodes[index], .powerLost)
        case .destroy(let index): destroy(nodes[index])
        case .loseShard(let index): loseShard(of: nodes[index], pausing: fault.duration)
        case .request(let request, let value): give(request, value)
        case .maintain(let index, let scope, let ending):
            startScript(at: nodes[index], scope, ending, absence: fault.duration, number: number)
        case .bucket(let failure): storage.archive?.bucket.failures.append(failure)
        case .object(let kind, let number): damageObject(kind, number, for: fault.duration)
        case .archive(let action, let number): request(action, number)
        case .quorum(let event, let value): begin(event, value, for: fault.duration, number: number)
        case .restart(let index): leave(nodes[index], for: fault.duration)
        case .pause(let index): nodes[index].isPaused = nodes[index].isUp
        case .recurring: repeatFault(number, isAway: true)
        case .stall(let index): stall(.io, of: nodes[index], for: fault.duration)
        case .stallData(let index): stall(.data, of: nodes[index], for: fault.duration)
        case .longCommand(let index): beginLongCommand(at: nodes[index], for: fault.duration)
        case .split(let left, let right): forEachPair(left, right) { network.block($0, $1) }
        case .cut(let from, let to): network.block(from, to)
        case .misdirect(let group): misdirect(group)
        case .loss(let permille): network.extraLoss += permille
        case .lossy(let index, let permille): network.lossOfNode[index] += permille
        case .lag(let microseconds): network.extraLatency += Int64(microseconds) * 1_000
        case .drift(let index, let partsPerMillion): setDrift(nodes[index], partsPerMillion)
        case .jump(let index, let milliseconds): nodes[index].clock.wallError = Int64(milliseconds)
        case .slow(let index, let microseconds):
            nodes[index].extraDiskLatency += Int64(microseconds) * 1_000
        case .slowWrites(let index, let microseconds): nodes[index].slowWrites(by: microseconds)
        case .hangFlush(let index): nodes[index].areFlushesHanging = true
        case .lockOut(let index): nodes[index].locksClientsOut = true
        case .failFlush(let index): nodes[index].volume.failsNextFlush = true
        case .full(let index):
            nodes[index].volume.byteCountLimit = nodes[index].volume.usedByteCount
        case .reset(let first, let second): resetLinks(between: first, and: second)
        case .fillKeys(let index, let permille): fillKeyDisk(of: nodes[index], leaving: permille)
        case .hangKeys(let index): hangKeyDisk(of: nodes[index], for: fault.duration)
        case .damageKeys(let index): damageKeys(of: nodes[index])
        case .loseKeys(let index): removeKeys(of: nodes[index])
        case .interrupt(let failure): ambushes.ofCopies.append((failure, fault.duration))
        case .rot(let index): rot(nodes[index])
        case .wipe(let index): wipe(nodes[index])
        case .rollBack(let index): rollBack(nodes[index])
        case .loseLog(let index): loseLog(nodes[index])
        case .mislead(let index): mislead(nodes[index])
        case .copy(let index, let target): copy(nodes[index], to: nodes[target])
        case .move(let index), .install(let index, _): end(nodes[index], .killed)
        case .join(let index): letJoin(nodes[index])
        case .remove(let index): letGo(nodes[index])
        case .voting(let index, let preference): setVoting(of: nodes[index], to: preference)
        case .transfer(let index): letLead(nodes[index])
        case .setLease(let index, let milliseconds):
            configure(\.leaseLength, .milliseconds(milliseconds), through: nodes[index])
        case .setVoters(let index, let voters): configure(\.voters, voters, through: nodes[index])
        case .setDurability(let index, let isSync): setDurability(isSync, through: nodes[index])
        case .meet(let first, let second): letMeet(nodes[first], nodes[second])
        case .gather(let index): letGather(nodes[index])
        case .handOver(let index): failOver(nodes[index], .graceful)
        case .takeOver(let index): failOver(nodes[index], .forced)
        case .migrate(let index, let slot, let count):
            let end = min(slot + count, HashSlot.count) - 1
            migrate(SlotRange(start: slot, end: end), to: nodes[index])
        case .ambush(let party, let step):
            ambushes.ofMoves.append(Ambush(step: step, party: party, absence: fault.duration))
        case .cancel(let index): cancelMigrations(through: nodes[index])
        case .steer(let index, let way):
            steerMigrations(through: nodes[index], Fault.Action.steeringWays[way])
        }
    }

    func end(faultNumber number: Int) {
        guard let fault = activeFaults.removeValue(forKey: number), fault.duration > 0 else {
            return
        }
        log.add(.fault, node: 0, at: time, UInt64(number) | 1 << 32) { "over: \(fault)" }
        switch fault.action {
        case .kill(let index), .crash(let index), .rot(let index), .wipe(let index),
            .rollBack(let index), .loseLog(let index), .mislead(let index), .damageKeys(let index),
            .loseKeys(let index):
            start(nodes[index])
        case .pause(let index): resume(nodes[index])
        case .recurring(_, let index, _): bringBack(nodes[index])
        case .split(let left, let right): forEachPair(left, right) { network.unblock($0, $1) }
        case .cut(let from, let to): network.unblock(from, to)
        case .misdirect: misdirect(0)
        case .loss(let permille): network.extraLoss -= permille
        case .lossy(let index, let permille): network.lossOfNode[index] -= permille
        case .lag(let microseconds): network.extraLatency -= Int64(microseconds) * 1_000
        case .slow(let index, let microseconds):
            nodes[index].extraDiskLatency -= Int64(microseconds) * 1_000
        case .slowWrites(let index, let microseconds): nodes[index].slowWrites(by: -microseconds)
        case .hangFlush(let index): nodes[index].areFlushesHanging = false
        case .lockOut(let index): nodes[index].locksClientsOut = false
        case .full(let index): nodes[index].volume.byteCountLimit = nil
        case .fillKeys(let index, _): nodes[index].volume.keys.foreignByteCount = 0
        case .bucket(let failure): storage.archive?.bucket.end(failure)
        case .quorum(let event, _): endLoss(number: number, by: event)
        case .move(let index):
            // Something else may have started it in the meantime.
            end(nodes[index], .killed)
            let port = nodes[index].address.respPort
            move(nodes[index], to: Self.address(port: port < 7_500 ? port + 500 : port - 500))
            start(nodes[index])
        case .install(let index, let level):
            end(nodes[index], .killed)
            nodes[index].highestLevel =
                FeatureLevel.simulated.last { $0.number <= level } ?? .oldest
            start(nodes[index])
        case .restart, .drift, .jump, .failFlush, .reset, .copy, .join, .remove, .voting, .transfer,
            .meet, .gather, .handOver, .takeOver, .migrate, .cancel, .steer, .ambush, .stall,
            .stallData, .hangKeys, .interrupt, .setLease, .setVoters, .destroy, .request, .maintain,
            .archive, .setDurability,
            .loseShard, .object, .longCommand:
            break
        }
    }

    /// Heals the network, and ends every fault whose time has not run out.
    func beginHealing() {
        enter("heal all")
        healNetwork()
        for number in activeFaults.keys.sorted() { end(faultNumber: number) }
        activeFaults = [:]
        network.unblockAll()
    }

    private func forEachPair(_ left: UInt64, _ right: UInt64, _ body: (Int, Int) -> Void) {
        for from in nodes.indices where left >> UInt64(from) & 1 == 1 {
            for to in nodes.indices where right >> UInt64(to) & 1 == 1 && to != from {
                body(from, to)
                body(to, from)
            }
        }
    }

    // MARK: Processes

    func resume(_ node: SimNode) {
        guard node.isPaused else { return }
        node.isPaused = false
        node.resumeCount += 1
        let backlog = node.backlog
        node.backlog = []
        // An event loop may handle a late timer before or after the data that waits in its sockets.
        let isTimerLast = faultRandom.chance(500)
        for pass in 0..<2 {
            for event in backlog {
                var isTimer = false
                if case .process(_, .timer) = event { isTimer = true }
                if (isTimer && isTimerLast) == (pass == 1) { schedule(event, at: time) }
            }
        }
    }

    func destroy(_ node: SimNode) {
        node.brokenBy = SimNode.destruction
        end(node, faultRandom.chance(500) ? .killed : .powerLost)
    }

    /// The operator stops the process in good order.
    private func leave(_ node: SimNode, for duration: Int64) {
        guard let process = node.process, !node.isPaused else { return }
        process.absence = duration
        // As `NodeRuntime.stop`: the node stops after a timeout if it cannot announce that it
        // leaves.
        schedule(.stop, for: node, at: time + 1_500_000_000)
        input(node) { engine, now in engine.leave(at: now) }
    }

    /// It has said goodbye, and comes back after the time that it wants to be away.
    func stop(_ node: SimNode) {
        guard let absence = node.process?.absence else { return }
        end(node, .stopped)
        // The process ran on a copy of another node's disk, so it gets a new disk.
        if node.isClone { node.replaceDisk() }
        scheduleStart(of: node, after: absence)
    }

    private func setDrift(_ node: SimNode, _ partsPerMillion: Int) {
        node.clock.setDrift(Int64(partsPerMillion), at: time)
        if let process = node.process {
            process.timer.cancel()
            SimPorts(world: self, node: node, process: process)
                .wake(at: process.summary.nextDeadline)
        }
    }

    // MARK: Disks

    private func rot(_ node: SimNode) {
        end(node, .killed)
        guard let damage = node.volume.rot(using: &faultRandom) else { return }
        node.isRotten = true
        log.add(.fault, node: node.index, at: time, 0) { "rotten: \(damage)" }
    }

    private func wipe(_ node: SimNode) {
        end(node, .killed)
        node.replaceDisk()
    }

    private func rollBack(_ node: SimNode) {
        end(node, .killed)
        node.rollBack()
    }

    /// Does not copy a node that is alone: no other node could detect the copy or answer it.
    private func copy(_ node: SimNode, to target: SimNode) {
        guard let process = node.process, process.summary.nodeCount > 1
        else { return }
        end(target, .killed)
        target.takeCopy(of: node)
        start(target)
    }

    private func loseLog(_ node: SimNode) {
        end(node, .killed)
        node.loseLog()
    }

    /// Leaves the leader alone: the others would take over what it has.
    private func mislead(_ node: SimNode) {
        guard let process = node.process, !process.present.isLeader else { return }
        end(node, .killed)
        node.misreadsTopology = true
    }

    // MARK: Operators

    /// Any node that answers is asked.
    private func anyMember(but node: SimNode) -> SimNode? {
        let members = nodes.filter {
            $0 !== node && !$0.isPaused && $0.process?.identity.cluster == cluster
        }
        return members.isEmpty ? nil : faultRandom.pick(members)
    }

    private func letJoin(_ node: SimNode) {
        guard let contact = anyMember(but: node) else { return }
        let target = JoinTarget(node.address)
        spawn(on: contact) { api in
            _ = try? await api.control.call(.meet(target, .invite))
        }
    }

    private func setVoting(of node: SimNode, to preference: VotingPreference) {
        guard let contact = anyMember(but: node), let id = node.identity?.node else { return }
        spawn(on: contact) { api in
            try? await api.service.setVoting(of: id, to: preference)
        }
    }

    private func configure<Value>(
        _ field: WritableKeyPath<ClusterSettings, Value>, _ value: Value, through node: SimNode
    ) {
        let change = SettingsChange(field, value)
        spawn(on: node) { api in try? await api.service.change(.configure(change)).commit() }
    }

    private func letLead(_ node: SimNode) {
        guard let contact = anyMember(but: node), let id = node.identity?.node else { return }
        spawn(on: contact) { api in
            _ = try? await api.service.transferLeadership(to: id).commit()
        }
    }

    private func failOver(_ node: SimNode, _ mode: FailoverAccount.Mode) {
        guard let contact = anyMember(but: node), let id = node.identity?.node else { return }
        spawn(on: contact) { [operatorName] api in
            let state = api.service.view.state
            guard let shard = state.nodes[id]?.shard else { return }
            let request = FailoverRequest(
                shard: shard, successor: state.role(of: id) == .replica ? id : nil, mode: mode)
            _ = try? await api.service.startFailover(
                request, createdBy: operatorName, idempotencyKey: nil)
        }
    }

    /// A single slot as `CLUSTER SETSLOT NODE` moves one that is not open, several as the REST API.
    private func migrate(_ range: SlotRange?, to node: SimNode) {
        guard let contact = anyMember(but: node), let id = node.identity?.node, let range else {
            return
        }
        let rate = plan.workload.migrationRate
        spawn(on: contact) { api in
            if range.start == range.end {
                try? await api.service.bring(SlotSet([range]), to: id, createdBy: "simulator")
                return
            }
            let state = api.service.view.state
            guard let target = state.nodes[id]?.shard,
                var plan = try? MigrationPlan(
                    bringing: SlotSet([range]), from: nil, to: target, in: state)
            else { return }
            if plan.moves.isEmpty {
                // The slots are there. The operator spreads the keys instead.
                guard let load = try? await api.service.weighSlots(.keys),
                    let even = try? ClusterService.balance(
                        of: load, excluding: [], in: api.service.view)
                else { return }
                plan = even
            }
            plan.options.rateLimit = rate ?? plan.options.rateLimit
            _ = try? await api.service.startMigration(
                plan, createdBy: "simulator", idempotencyKey: nil)
        }
    }

    private func cancelMigrations(through node: SimNode) {
        spawn(on: node) { api in
            let running = api.service.view.state.runningMigrations
            _ = try? await api.service.cancelMigrations(Set(running))
        }
    }

    private func steerMigrations(through node: SimNode, _ change: MigrationOptionsChange) {
        spawn(on: node) { api in
            for job in api.service.view.state.runningMigrations {
                try? await api.service.steerMigration(job, change)
            }
        }
    }

    /// Operators let everything go on that they have stopped.
    func releaseMigrations() {
        guard threads.hasMigrations, let contact = members.first(where: { $0.process != nil })
        else {
            return
        }
        spawn(on: contact) { [self] api in
            // The node may have to hear of a job first.
            for _ in 0..<50 {
                for job in api.service.view.state.runningMigrations {
                    let change = MigrationOptionsChange(
                        rateLimit: 0, isPaused: false, cutOver: .automatic)
                    try? await api.service.steerMigration(job, change)
                }
                await sleep(100_000_000)
            }
        }
    }

    /// The slots go first, as an operator must do.
    private func letGo(_ node: SimNode) {
        guard let contact = anyMember(but: node), let id = node.identity?.node else { return }
        if plan.settings.forming.isOn { return removeFromFounded(node, through: contact) }
        let index = contact.index
        spawn(on: contact) { [self] api in
            let slots = api.service.view.state.slots(servedBy: id)
            if !slots.isEmpty {
                _ = history.begin(.unassign(slots), client: 9_999, at: time, node: nodes[index])
                try? await api.service.unassign(slots)
            }
            try? await api.service.removeNode(id)
        }
    }
}

extension ClusterState {
    fileprivate var runningMigrations: [JobID] {
        jobs.filter { job in
            if case .migration = job.kind { !job.status.isEnded } else { false }
        }.map(\.id)
    }
}
