// What the threads of a node do beside commands and links: they answer the watchdog's probes,
// remove expired keys, evict, and sometimes get stuck.

import ClusterEngine
import DataPath
import EmberCluster
import Keyspace
import ShardReplication

enum ThreadTask {
    case probe(WatchedThread)
    case expire
}

extension World {
    /// Time that one round of expiry over all partitions takes, in nanoseconds. It is long, so that
    /// few keys use up a budget.
    private static let expiryRoundTime: Int64 = 400_000

    func carryOut(_ task: ThreadTask, at node: SimNode) {
        guard let process = node.process else { return }
        var thread = WatchedThread.io
        if case .probe(let probed) = task { thread = probed }
        let end = process.endOfWork(of: thread)
        // Slow writes follow each other without a break, and must not overtake a probe for ever.
        let delay: Int64 = node.writeLatency > 0 ? 1 : 1_000
        guard time > end else { return schedule(.thread(task), for: node, at: end + delay) }
        switch task {
        case .probe: process.engine.threadAnswered(thread)
        case .expire:
            evictExcess(at: node, process)
            guard node.process === process else { return }
            schedule(.thread(task), for: node, at: time + expireKeys(at: node, process))
        }
    }

    /// The thread does nothing until the duration is over.
    func stall(_ thread: WatchedThread, of node: SimNode, for duration: Int64) {
        guard let process = node.process else { return }
        let end = max(process.endOfWork(of: thread), time + duration)
        switch thread {
        case .io: process.busyUntil = end
        case .data: process.dataThread.busyUntil = end
        }
    }

    /// The command begins when the I/O thread has finished its present work.
    func beginLongCommand(at node: SimNode, for duration: Int64) {
        guard let process = node.process else { return }
        let begin = max(process.busyUntil, time)
        process.busyUntil = begin + duration
        process.longCommands.append(begin..<process.busyUntil)
    }

    /// The runtime does this before each tick. Here it starts with a process's first long command,
    /// because no other work of a simulated thread uses the processor.
    func sampleThreads(of node: SimNode) {
        guard let process = node.process, !process.longCommands.isEmpty else { return }
        let samples = WatchedThread.allCases.map { process.sample(of: $0, at: time) }
        process.engine.sampleThreads(at: node.clock.now(at: time)) { samples }
    }

    /// - Returns: Nanoseconds until the next cycle.
    private func expireKeys(at node: SimNode, _ process: SimProcess) -> Int64 {
        guard process.keyspace.nextExpiry() != nil else {
            return ActiveExpiry.idleInterval.wholeNanoseconds
        }
        refreshGate(node)
        let offset = process.replicator.store.offset
        var end = time
        let delay = process.expiry.runCycle(
            on: process.keyspace, gate: process.gate, now: node.clock.wallMilliseconds(at: time)
        ) {
            end += Self.expiryRoundTime
            return node.clock.now(at: end)
        }
        if process.replicator.store.offset > offset {
            trace(.client, node, process.replicator.store.offset) { "expired keys removed" }
            for checker in checkers { checker.moved(node, in: self) }
            process.keyDisk?.commit()
        }
        return end - time + delay.wholeNanoseconds
    }
}

extension SimProcess {
    /// When the thread is free again, in true time.
    func endOfWork(of thread: WatchedThread) -> Int64 {
        switch thread {
        case .io: busyUntil
        case .data: dataThread.busyUntil
        }
    }

    func isInLongCommand(at time: Int64) -> Bool { longCommands.contains { $0.contains(time) } }

    fileprivate func sample(of thread: WatchedThread, at time: Int64) -> ThreadSample {
        let end = endOfWork(of: thread)
        var sample = ThreadSample()
        sample.isOccupied = time < end
        // Each step has another end, and the watchdog only checks whether the count has changed.
        sample.stepCount = UInt64(end)
        for command in longCommands where thread == .io {
            sample.processorTime += .nanoseconds(command.clamped(to: 0..<time).count)
        }
        return sample
    }
}
