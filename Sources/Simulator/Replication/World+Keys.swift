// The keys of simulated nodes on their disks, and the replies that wait for disks and replicas.

import ClusterEngine
import ClusterService
import EmberCluster
import KeyStorage
import NodeDriver
import ShardReplication

/// A task of the thread that writes the node's key files.
enum KeyTask {
    /// The keys of the former process are there.
    case loaded
    /// The device has what it was given.
    case flushed
    case tick
}

/// The thread of the key files, as the driver uses it.
struct SimKeyDisk: KeyDiskPort {
    let world: World
    let node: SimNode
    let process: SimProcess

    var isFull: Bool { process.keeper?.isFull ?? false }

    func commit() { world.keep(node, process) }

    func requestFlush() {
        process.awaitedFlush = process.replicator.store.offset
        world.keep(node, process)
        world.continueFlush(of: node, process)
    }

    func admitsRewrite(of byteCount: Int) -> Bool { true }

    /// A base of few keys is whole before a flush ends. One of many takes seconds.
    func requestRewriteStep() {
        let pause = world.copyRandom.exponential(mean: process.rewritePauseMean)
        world.schedule(
            .dataWork(.task(.disk(.rewriteMayContinue)), node: node.index, life: node.life),
            at: world.time + pause)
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

    // MARK: Disks

    /// The process has its keys after some time. Until then it stands for no shard.
    func beginLoading(_ node: SimNode, _ process: SimProcess) {
        guard let keeper = process.keeper else { return }
        process.engine.beginLoading()
        process.board.effects.load(true)
        let end = time + 100_000 + promiseRandom.exponential(mean: 50_000_000)
        process.dataThread.lastTask = end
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
                if keeper.flushing == .always {
                    process.board.effects.flush(through: offset)
                    hand(.task(.disk(.keptMore)), to: process, of: node)
                    lookAtHeld(node)
                    // The next flush is for the bytes that were written meanwhile.
                    keep(node, process)
                }
                continueFlush(of: node, process)
            case .tick:
                try keeper.write()
                flushKeys(of: node, process)
                if keeper.isBaseDue {
                    process.rewritePauseMean = copyRandom.pick([1_000, 200_000_000, 200_000_000])
                    hand(.task(.disk(.rewriteDue)), to: process, of: node)
                }
                schedule(
                    .keys(.tick, node: node.index, life: node.life), at: time + Self.keyInterval)
            }
        }
    }

    /// Hands the effects of all executed commands to the kernel, before their replies leave.
    func keep(_ node: SimNode, _ process: SimProcess) {
        guard let keeper = process.keeper, node.process === process else { return }
        onDisk(of: node) { () throws(KeyLogError) in try keeper.write() }
        if keeper.flushing == .always { flushKeys(of: node, process) }
    }

    /// Answers the data thread when the device has all that it has asked for.
    func continueFlush(of node: SimNode, _ process: SimProcess) {
        guard let offset = process.awaitedFlush, let keeper = process.keeper else { return }
        if keeper.flushedOffset < offset {
            flushKeys(of: node, process)
            if keeper.isFlushing { return }
        }
        process.awaitedFlush = nil
        hand(.task(.disk(.flushed(through: offset))), to: process, of: node)
    }

    func flushKeys(of node: SimNode, _ process: SimProcess) {
        guard node.process === process, process.keeper?.beginFlush(at: time) == true else { return }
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
