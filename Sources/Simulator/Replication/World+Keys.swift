// The keys of simulated nodes on their disks, and the replies that wait for disks and replicas.

import ClusterEngine
import ClusterService
import EmberCluster
import KeyStorage
import NodeDriver
import ShardReplication
import SlotMigration

/// A task of the thread that writes the node's key files.
enum KeyTask {
    /// The keys of the former process are there.
    case loaded
    /// The device has what it was given.
    case flushed
    case tick
    case copy
}

/// Tells the threads of clients which replies may leave, as `ReplyRelease` does in the runtime.
final class SimRelease {
    let effects: EffectProgress
    /// The last one that the data thread has heard of.
    var hold = EffectProgress.Hold()

    init(_ effects: EffectProgress) { self.effects = effects }

    func follow(_ rule: ReplyRule) {
        switch rule {
        case .all: effects.release(through: EffectProgress.unlimited, after: hold)
        case .through(let offset): effects.release(through: offset, after: hold)
        case .reads(let offset): effects.releaseReads(abandoningAfter: offset, after: hold)
        }
    }
}

extension World {
    private static let keyInterval: Int64 = 1_000_000_000

    // MARK: Settings

    /// Operators ask for `sync` before clients write.
    func promiseWrites() {
        guard hasPromises, violation == nil else { return }
        // A shard without a replica could not promise to keep slots that come: moves would wait.
        let refuses = promiseRandom.chance(500) && !hasMigrations
        let change = SettingsChange(
            durability: .sync, withoutReplicas: refuses ? .refuse : .degrade)
        spawn(on: nodes[0]) { door in
            _ = try? await door.control.call(.propose(.configure(change)))
        }
        let isDone = run(for: 10_000_000_000) { [self] in
            reference?.state.settings.durability == .sync && isConverged
        }
        if !isDone, violation == nil { fail("L0", "no settings within 10 s: \(differences)") }
    }

    /// Clients of a new primary are served before its data thread has heard of the duty.
    func holdReplies(for duty: MemberDuty, _ process: SimProcess) -> EffectProgress.Hold? {
        guard case .primary = duty.replication.role, duty.settings.durability == .sync else {
            process.holding = nil
            return nil
        }
        defer { process.holding = duty.replication }
        return process.holding == duty.replication ? nil : process.board.effects.holdAll()
    }

    // MARK: Disks

    /// The process has its keys after some time. Until then it stands for no shard.
    func beginLoading(_ node: SimNode, _ process: SimProcess) {
        guard let keeper = process.keeper else { return }
        process.engine.beginLoading()
        process.board.effects.load(true)
        let end = time + 100_000 + promiseRandom.exponential(mean: 50_000_000)
        process.lastDataTask = end
        schedule(.keys(.loaded, node: node.index, life: node.life), at: end)
        schedule(.keys(.tick, node: node.index, life: node.life), at: end + Self.keyInterval)
        if keeper.flushing == .always {
            process.board.effects.flush(through: process.replicator.store.offset)
        }
    }

    func carryOut(_ task: KeyTask, at node: SimNode) {
        guard let process = node.process, let keeper = process.keeper else { return }
        onDisk(of: node) { () throws(KeyLogError) in
            switch task {
            case .loaded:
                process.board.effects.load(false)
                input(node) { engine, now in engine.endLoading(at: now) }
            case .flushed:
                let offset = try keeper.endFlush()
                let isAlways = keeper.flushing == .always
                if isAlways { process.board.effects.flush(through: offset) }
                guard isAlways || process.mover.awaitedOffset != nil else { return }
                // The next flush is for the bytes that were written meanwhile.
                settleData(of: node)
            case .tick:
                try keeper.write()
                flushKeys(of: node, process)
                schedule(.keys(.copy, node: node.index, life: node.life), at: time + 1_000)
                schedule(
                    .keys(.tick, node: node.index, life: node.life), at: time + Self.keyInterval)
            case .copy:
                // A base of few keys is whole before a flush ends. One of many takes seconds.
                let goesOn = keeper.copyKeys(slotCount: copyRandom.pick([20_000, 2_000, 2_000]))
                try keeper.write()
                guard goesOn else { return }
                schedule(
                    .keys(.copy, node: node.index, life: node.life),
                    at: time + copyRandom.exponential(mean: 200_000_000))
            }
        }
    }

    /// Hands the effects of all executed commands to the kernel, before their replies leave.
    func keep(_ node: SimNode, _ process: SimProcess) {
        guard let keeper = process.keeper else { return }
        onDisk(of: node) { () throws(KeyLogError) in try keeper.write() }
        if keeper.flushing == .always { flushKeys(of: node, process) }
    }

    func flushKeys(of node: SimNode, _ process: SimProcess) {
        guard process.keeper?.beginFlush(at: time) == true else { return }
        let latency = 100_000 + promiseRandom.exponential(mean: plan.diskLatencyMean)
        schedule(
            .keys(.flushed, node: node.index, life: node.life),
            at: time + latency + node.extraDiskLatency)
    }

    /// After an error that leaves unknown what is on the disk, the process ends.
    private func onDisk(of node: SimNode, _ body: () throws(KeyLogError) -> Void) {
        do throws(KeyLogError) {
            try body()
        } catch {
            trace(.disk, node, 1) { "the keys cannot be written: \(error)" }
            end(node, .killed)
            schedule(.start(node: node.index, life: node.life), at: time + 500_000_000)
        }
    }
}
