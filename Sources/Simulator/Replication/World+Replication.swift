// The data of a simulated node as a member of its shard. This is what `ReplicationCore` does in the
// runtime, with the same machines, and connections in virtual time.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import ShardReplication
import SlotMigration
import WireCodec

typealias SimMember = ShardMember<UnguardedPartitions, UnguardedBacklog>
typealias SimReplicator = Replicator<UnguardedPartitions, UnguardedBacklog>
typealias SimMover = SlotMover<UnguardedPartitions, UnguardedBacklog>

/// A request of the control thread to the data thread.
enum DataTask {
    /// Replies wait from this hold on.
    case follow(MemberDuty, EffectProgress.Hold?)
    /// The log has decided on a change of the in-sync set, or nobody knows.
    case proposalEnded(ClusterCommand, isDecided: Bool)
    case settle(SettleRequest, StandstillID)
    /// The last bytes of a dead primary have had time to arrive.
    case endTaking
    case resume
    /// There are effects that replicas wait for.
    case wake
    /// Of the timer with this number.
    case tick(UInt64)
    /// The log may ask for other moves of slots.
    case migrate(MigrationDuty?)
    /// No thread executes commands in slots that were paused up to this revision.
    case calmed(Revision)
    case inquire(PrimaryQuestion, of: SlotSet, for: InquiryOrigin)
    case tickMoves
}

/// The receivers of a new view in a simulated process.
private struct SimDutyDoors: DutyDoors {
    let world: World
    let node: SimNode
    let process: SimProcess

    var foundKeys: FoundKeys? { process.foundKeys }

    func follow(_ duty: MemberDuty, isOtherRole: Bool) {
        world.hand(
            .follow(duty, world.holdReplies(for: duty, process)), to: process, of: node)
    }

    func migrate(_ duty: MigrationDuty?) {
        if world.hasMigrations { world.hand(.migrate(duty), to: process, of: node) }
    }

    func show(_ view: ClusterView) {
        process.board.publish(view, at: node.clock.now(at: world.time))
    }

    func calm(through revision: Revision) {
        let (index, life) = (node.index, node.life)
        process.board.readers.whenAllHaveLooked { [world] in
            let node = world.nodes[index]
            guard node.life == life, let process = node.process else { return }
            world.hand(.calmed(revision), to: process, of: node)
        }
        world.wakeThread(of: node, process)
    }
}

extension World {
    private static let signInterval: Int64 = 100_000_000

    /// The data thread takes one task after the other.
    func hand(_ task: DataTask, to process: SimProcess, of node: SimNode) {
        let due = time + 5_000 + Int64(dataRandom.below(100_000))
        process.lastDataTask = max(process.lastDataTask + 1, due)
        schedule(.dataTask(task, node: node.index, life: node.life), at: process.lastDataTask)
    }

    func publish(_ view: ClusterView, at node: SimNode, _ process: SimProcess) {
        let doors = SimDutyDoors(world: self, node: node, process: process)
        process.duties.publish(view, through: doors)
    }

    func carryOut(_ task: DataTask, at node: SimNode) {
        guard let process = node.process else { return }
        // A command holds the lock of its partition until it ends.
        guard time > process.busyUntil else {
            process.lastDataTask = max(process.lastDataTask + 1, process.busyUntil + 1)
            return schedule(
                .dataTask(task, node: node.index, life: node.life), at: process.lastDataTask)
        }
        let now = node.clock.now(at: time)
        switch task {
        case .follow(let duty, let hold):
            if let hold { process.release.hold = hold }
            if process.member.follow(duty, at: now) {
                let role = duty.replication
                trace(.replication, node, role.since) { "\(role.role) since \(role.since)" }
                beganDuty(role, at: node, process)
            }
        case .proposalEnded(let command, let isDecided):
            process.mover.proposalEnded(command, isDecided: isDecided, at: now)
            process.member.proposalEnded(command, isDecided: isDecided)
        case .settle(let request, let id):
            guard process.member.settle(request, at: now) else {
                return tell(.empty, about: id, of: node, process)
            }
            process.settling.append(id)
            schedule(
                .dataTask(.endTaking, node: node.index, life: node.life),
                at: time + process.replicator.settings.drainLimit.wholeNanoseconds)
        case .endTaking: process.replicator.endTaking(at: now)
        case .resume:
            process.settling = []
            process.board.effects.handOver(through: 0)
            process.replicator.goOn(at: now)
        case .wake: process.isDataWakeDue = false
        case .tick(let number):
            guard process.dataTimer == number else { return }
            tickData(of: node, process, at: now)
        case .migrate(let duty): process.mover.follow(duty, at: now)
        case .calmed(let revision): process.mover.calmed(through: revision, at: now)
        case .inquire(let question, let slots, let origin):
            let answer = process.mover.answer(to: question, about: slots)
            input(node) { engine, now in engine.inquired(answer, for: origin, at: now) }
        case .tickMoves:
            process.isMoveTickDue = false
            process.mover.tick(at: now)
        }
        settleData(of: node)
    }

    private func beganDuty(_ duty: ReplicationDuty, at node: SimNode, _ process: SimProcess) {
        process.dataTimer += 1
        if case .primary(isFollowed: false) = duty.role {
            // Nobody listens, but for the replicas that a run without real ones pretends to have.
            if let replicas = process.replicas { process.keyspace.setSink(replicas) }
            return
        }
        setDataTimer(of: node, process)
    }

    private func setDataTimer(of node: SimNode, _ process: SimProcess) {
        schedule(
            .dataTask(.tick(process.dataTimer), node: node.index, life: node.life),
            at: time + Self.signInterval)
    }

    private func tickData(of node: SimNode, _ process: SimProcess, at now: Instant) {
        let replicator = process.replicator
        replicator.tick(at: now)
        for link in dataLinks
        where link.purpose == .replication && link.side(of: node) == .listener {
            guard link.way(to: .opener).byteCount < plan.connectionRoom else { continue }
            var sign: [UInt8] = []
            replicator.writeSign(link[.listener].link, into: &sign)
            if !sign.isEmpty { transmit(sign, on: link, to: .opener) }
        }
        let isMoving = process.mover.awaitedOffset != nil
        if let command = process.member.proposal(isMoving: isMoving, at: now) {
            propose(command, by: node)
        }
        setDataTimer(of: node, process)
    }

    /// The data thread asks for a change, and hears what became of it.
    private func propose(_ command: ClusterCommand, by node: SimNode) {
        let (index, life) = (node.index, node.life)
        spawn(on: node) { [self] door in
            let answer = try? await door.control.call(.propose(command))
            guard nodes[index].life == life, let process = nodes[index].process else { return }
            hand(.proposalEnded(command, isDecided: answer != nil), to: process, of: nodes[index])
        }
    }

    /// A command of a client has had effects, which replicas may wait for.
    func wakeReplicas(of node: SimNode, _ process: SimProcess) {
        guard !process.isDataWakeDue else { return }
        process.isDataWakeDue = true
        hand(.wake, to: process, of: node)
    }

    // MARK: Outputs

    /// Sends what replicator and mover have to say, and does what they ask for.
    func settleData(of node: SimNode) {
        guard let process = node.process else { return }
        let (replicator, mover) = (process.replicator, process.mover)
        // The primary may count on what it hears next.
        keep(node, process)
        guard node.process === process else { return }
        replicator.diskHasMore(at: node.clock.now(at: time))
        process.member.noteAcknowledged()
        springAmbush(at: node, process)
        while true {
            replicator.hasWaitingWrites =
                mover.awaitedOffset != nil || process.member.awaitsReplicas
            secureMoves(at: node, process)
            for link in dataLinks { pump(link, from: node, process) }
            let (effects, moves) = (replicator.takeEffects(), mover.takeEffects())
            if effects.isEmpty, moves.isEmpty { break }
            for effect in effects { carryOut(effect, at: node, process) }
            for effect in moves { carryOut(effect, at: node, process) }
        }
        if mover.isBusy, !process.isMoveTickDue {
            process.isMoveTickDue = true
            schedule(
                .dataTask(.tickMoves, node: node.index, life: node.life),
                at: time + Self.signInterval)
        }
        lookAtHeld(node)
        guard !process.settling.isEmpty, let report = process.member.settledReport else { return }
        // The leader waits until all replies have left. The next primary will have their effects.
        guard process.held.isEmpty else {
            process.board.effects.handOver(through: replicator.store.offset)
            return schedule(
                .dataTask(.wake, node: node.index, life: node.life), at: time + 1_000_000)
        }
        let standstills = process.settling
        process.settling = []
        for id in standstills { tell(report, about: id, of: node, process) }
    }

    private func secureMoves(at node: SimNode, _ process: SimProcess) {
        guard let offset = process.mover.awaitedOffset else { return }
        let flushed = process.keeper?.flushedOffset ?? .max
        if flushed < offset { flushKeys(of: node, process) }
        process.mover.secured(
            replicated: process.member.securedOffset, flushed: flushed, at: node.clock.now(at: time)
        )
    }

    private func pump(_ link: SimDataLink, from node: SimNode, _ process: SimProcess) {
        guard let side = link.side(of: node) else { return }
        while !link.way(to: side).isUnread, !link.way(to: side.other).isEnded,
            link.way(to: side.other).byteCount < plan.connectionRoom
        {
            var bytes: [UInt8] = []
            process.speaker(for: link.purpose).write(
                link[side].link, into: &bytes, limit: plan.connectionRoom,
                at: node.clock.now(at: time))
            guard !bytes.isEmpty else { return }
            transmit(bytes, on: link, to: side.other)
        }
    }

    private func carryOut(_ effect: ReplicatorEffect, at node: SimNode, _ process: SimProcess) {
        switch effect {
        case .connect(let link, let target):
            connectData(link, for: .replication, to: target, from: node, process)
        case .close(let id, let farewell):
            closeData(id, for: .replication, by: node, farewell: farewell)
            trace(.replication, node, id) {
                "link \(id) ended: "
                    + (process.replicator.ended.last.map { "\($0.end)" } ?? "")
            }
            for checker in checkers { checker.unlinked(node, in: self) }
        }
    }

    private func carryOut(_ effect: MoverEffect, at node: SimNode, _ process: SimProcess) {
        switch effect {
        case .connect(let link, let target):
            connectData(link, for: .migration, to: target, from: node, process)
        case .close(let id, let farewell):
            closeData(id, for: .migration, by: node, farewell: farewell)
            trace(.replication, node, id) {
                "migration link \(id) ended: \(process.mover.lastFailure.map { "\($0)" } ?? "")"
            }
        case .claim(let slots): process.board.claim(slots)
        case .propose(let command):
            if case .moveSlots(let pause) = command {
                for checker in checkers { checker.secured(pause, by: node, in: self) }
            }
            propose(command, by: node)
        case .fail(let job, let error):
            propose(
                .endJob(job, .failed(error), at: node.clock.wallMilliseconds(at: time)), by: node)
        }
    }

    /// The control thread hears how far the data goes.
    private func tell(
        _ report: StreamReport, about id: StandstillID, of node: SimNode, _ process: SimProcess
    ) {
        process.reported = report
        for checker in checkers { checker.reported(report, by: node, in: self) }
        schedule(.settled(id, report, node: node.index, life: node.life), at: time + 20_000)
    }
}
