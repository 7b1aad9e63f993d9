// The keys of simulated nodes on their disks, and the replies that wait for disks and replicas.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import KeyStorage
import ShardReplication

/// A task of the thread that writes the node's key files.
enum KeyTask {
    /// The keys of the former process are there.
    case loaded
    /// The writer has work for the device.
    case flush
    /// The device has done the flush with this number.
    case flushed(Int)
    case tick
}

extension World {
    private static let keyInterval: Int64 = 1_000_000_000

    // MARK: Settings

    /// Operators ask for `sync` before clients write.
    func promiseWrites() {
        guard storage.hasPromises, violation == nil else { return }
        // A shard without a replica could not promise to keep slots that come: moves would wait.
        // So would a key job or a restore, whose writes such a shard refuses.
        let isAlone = reference?.state.shards.contains(where: \.replicas.isEmpty) == true
        let hasJobs = plan.clients.hasKeyJobs || plan.archive?.hasMistake == true || plan.losesShard
        // The last replica is reviewed only in a shard that may write without it.
        let hasEvictions = if case .evictions? = plan.lasting { true } else { false }
        let refuses =
            storage.drawRefusal() && !threads.hasMigrations && !(hasJobs && isAlone)
            && !hasEvictions
            || plan.hasOnlyMaintenances
        // A floor can stand in for `refuse` only where every shard has two replicas.
        var random = streams.stream("floor")
        let hasTwoReplicas = plan.autopilot?.spec.replicasPerShard ?? 0 >= 2
        let usesFloors =
            reference?.state.featureLevel != .seventh
            && (plan.lasting == .lostMachine || (!refuses || hasTwoReplicas) && random.chance(600))
        let change = SettingsChange(.sync, with: usesFloors ? .auto : refuses ? .refuse : .degrade)
        propose(.configure(change), at: nodes[0])
        let isDone = run(for: 10_000_000_000) { [self] in
            (reference?.state.settings).map { change.changed($0) == $0 } == true && isConverged
        }
        if !isDone, violation == nil {
            fail(.setupTimedOut, "no settings within 10 s: \(differences)")
        }
    }

    /// A shard without replicas goes on writing under either durability.
    func setDurability(_ isSync: Bool, through node: SimNode) {
        guard node.isUp else { return }
        propose(.configure(SettingsChange(isSync ? .sync : .async, with: .degrade)), at: node)
    }

    // MARK: Disks

    /// The process has its keys after some time. Until then it is no candidate in a failover.
    func beginLoading(_ node: SimNode, _ process: SimProcess) {
        guard let keyDisk = process.keyDisk else { return }
        process.engine.beginLoading()
        process.published.effects.load(true)
        var end = time + storage.drawLoadTime()
        // The count is 0 during the node's first process, which has no keys to load.
        if node.bootCount > 0 {
            let least = node.index == 0 ? plan.disk.firstNodeLoadTime : 0
            end += max(least, storage.drawSlowLoad(upTo: plan.disk.loadTimeMax))
        }
        process.dataThread.lastTask = end
        schedule(.keys(.loaded), for: node, at: end)
        schedule(.keys(.tick), for: node, at: end + Self.keyInterval)
        if keyDisk.flushing == .always {
            process.published.effects.flush(through: process.replicator.store.offset)
        }
        keyDisk.tick()
    }

    func carryOut(_ task: KeyTask, at node: SimNode) {
        guard let process = node.process, let keyDisk = process.keyDisk else { return }
        switch task {
        case .loaded:
            process.published.effects.load(false)
            input(node) { engine, now in engine.endLoading(at: now) }
        case .flush:
            guard keyDisk.startFlush() else { return }
            cutOverwrite(at: node)
            let latency = storage.drawFlushLatency() + node.extraDiskLatency
            schedule(.keys(.flushed(keyDisk.flushNumber)), for: node, at: time + latency)
        case .flushed(let number):
            guard number == keyDisk.flushNumber else { return }
            if let hang = node.keyHang, time < hang.upperBound {
                return schedule(.keys(task), for: node, at: hang.upperBound)
            }
            keyDisk.endFlush()
            checkHeld(node)
        case .tick:
            schedule(.keys(.tick), for: node, at: time + Self.keyInterval)
            keyDisk.tick()
            checkHeld(node)
        }
    }

    /// Reports the key disk's state to the engine, as the runtime does before each turn.
    func reportKeyDisk(of node: SimNode, _ process: SimProcess) {
        guard let keyDisk = process.keyDisk else { return }
        let hang = node.keyHang.flatMap { $0.contains(time) ? $0.lowerBound : nil }
        let write = keyDisk.slowWrite.flatMap { $0.contains(time) ? $0.lowerBound : nil }
        let now = node.clock.now(at: time)
        let instant = { [time] (moment: Int64) in now.advanced(by: .nanoseconds(moment - time)) }
        let awaitedFlush = keyDisk.flushing == .always ? keyDisk.flushBegin : nil
        process.engine.keysAreWritten(
            since: (hang ?? write ?? awaitedFlush).map(instant),
            isFull: process.published.effects.refusesWrites)
        process.engine.keyDisk(
            KeyDiskActivity(
                flushingSince: keyDisk.flushBegin.map(instant),
                writtenByteCount: keyDisk.writtenByteCount))
    }
}

extension SettingsChange {
    /// An operator's request for the durability, and the rule for writes without replicas.
    fileprivate init(
        _ durability: ClusterSettings.Durability, with rule: ClusterSettings.WithoutReplicas
    ) {
        self.init(\.durability, durability)
        set(\.withoutReplicas, to: rule)
    }
}
