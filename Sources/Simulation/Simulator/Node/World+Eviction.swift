// Caches. The checkers hear of each eviction by its keyspace notification, as a client would.

import DataPath
import EmberCluster
import Keyspace
import ShardReplication

/// Confined to the thread that runs the world.
private final class EvictionSubscriber: KeyEventSink, @unchecked Sendable {
    private let evicted: ([UInt8]) -> Void

    init(_ evicted: @escaping ([UInt8]) -> Void) { self.evicted = evicted }

    func append(_ events: KeyEvents) {
        events.forEach { _, key in evicted(Array(key)) }
    }
}

extension World {
    func observeEvictions(of node: SimNode, _ process: SimProcess) {
        guard plan.workload.evictionPolicy.evicts else { return }
        let subscriber = EvictionSubscriber { [unowned self, unowned node] key in
            trace(.client, node, UInt64(key.count)) {
                "evicts \(String(decoding: key, as: UTF8.self))"
            }
            for checker in checkers { checker.evicted(key, by: node, in: self) }
        }
        let classes = NotificationClasses(letters: "Ee")!
        process.keyspace.reportEvents(to: subscriber, notifying: classes, tracksKeys: false)
    }

    /// Each process has a limit of its own, so a new primary may be above it.
    func evictExcess(at node: SimNode, _ process: SimProcess) {
        guard plan.workload.evictionPolicy.evicts else { return }
        refresh(node, process)
        let offset = process.replicator.store.offset
        let now = node.clock.now(at: time)
        _ = process.gate.evictExcess(
            of: process.keyspace, now: node.clock.wallMilliseconds(at: time)
        ) { now.advanced(by: .milliseconds(1)) }
        guard process.replicator.store.offset > offset else { return }
        for checker in checkers { checker.moved(node, in: self) }
        process.keyDisk?.commit()
    }
}
