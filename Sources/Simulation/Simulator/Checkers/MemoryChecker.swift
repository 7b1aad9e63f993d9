import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace

/// Compares each node's memory with its limit.
///
/// A node takes a write that fits, and refuses one that does not. Keys from another shard leave a
/// tenth of the limit free, unless the node evicts for them. A node evicts only in slots that it
/// may write, and refuses no write while it could evict.
final class MemoryChecker: Checker {
    /// The smallest block of a key.
    private static let keyBytesMin = 32
    /// A write may need more memory than its request has bytes: for tables, and for a value that
    /// grows. Each partition can be beyond its share by so much.
    private static let slack = 16 << 10

    /// Memory of the keys that are arriving, by the number of the node.
    private var arriving: [Int: Int] = [:]

    func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World
    ) {
        guard let process = node.process, let limit = process.memoryLimit,
            let steps = KeyStep.steps(of: commands, reply),
            steps.contains(where: { ["SET", "APPEND", "INCR"].contains($0.name) })
        else { return }
        // A running copy keeps the former value and the effect. They count for the next write.
        let memory = process.keyspace.memory()
        let used = memory.used - memory.snapshots
        guard used > limit + Self.slack else { return }
        world.fail(
            .memoryLimitMisapplied,
            "n\(node.index) takes a write with \(used) bytes used of \(limit)")
    }

    func refusedForMemory(_ commands: [[[UInt8]]], by node: SimNode, in world: World) {
        guard let process = node.process else { return }
        // Each word has a head on the wire, and a record in a transaction.
        var size = commands.joined().reduce(0) { $0 + $1.count + 64 }
        // The manual: "If it stores more data than the request contains, the result must fit within
        // `maxmemory`". The allocator rounds the earlier values of that result up by a quarter at
        // most.
        if commands.dropFirst().contains(where: mayOutgrowRequest) { size += size / 4 }
        let free = (process.memoryLimit ?? .max) - process.keyspace.bytesUsed()
        if size > free { return checkCandidates(for: size, at: node, process, in: world) }
        world.fail(
            .memoryLimitMisapplied, "n\(node.index) refuses \(size) bytes, and has \(free) free")
    }

    private func mayOutgrowRequest(_ command: [[UInt8]]) -> Bool {
        let id = command[0].withUnsafeBytes { CommandTable.standard.command(named: $0) }
        return id?.mayOutgrowRequest == true
    }

    private func checkCandidates(
        for size: Int, at node: SimNode, _ process: SimProcess, in world: World
    ) {
        let keyspace = process.keyspace
        let policy = world.plan.workload.evictionPolicy
        guard policy.evicts, size <= (process.memoryLimit ?? 0) - keyspace.memory().tables else {
            return
        }
        let count = policy.isVolatile ? keyspace.expiringKeyCount() : keyspace.totalKeyCount()
        // A volatile policy evicts nothing for a write that would not fit even then.
        let missing = size - max(0, (process.memoryLimit ?? 0) - keyspace.bytesUsed())
        guard count > 0, !policy.isVolatile || expiringByteCount(of: process) >= missing else {
            return
        }
        world.fail(
            .wrongEviction, "n\(node.index) refuses \(size) bytes, and could evict \(count) keys")
    }

    /// The least memory of the keys with an expiry time, from what a client can see of them: their
    /// number, and the names and lengths of the strings.
    private func expiringByteCount(of process: SimProcess) -> Int {
        let keyspace = process.keyspace
        let keys = History.watchedSlots.flatMap {
            keyspace.keys(in: $0, from: 0, limit: 1 << 20, byteLimit: 1 << 30).keys
        }
        return keys.reduce(keyspace.expiringKeyCount() * Self.keyBytesMin) { sum, key in
            // A key has an expiry time if it is gone at the end of time.
            guard let value = keyspace.describe(key, now: .min), value.type == .string,
                keyspace.describe(key, now: .max) == nil
            else { return sum }
            return sum + max(0, key.count + value.length - Self.keyBytesMin)
        }
    }

    func evicted(_ key: [UInt8], by node: SimNode, in world: World) {
        guard let process = node.process else { return }
        let slot = keySlot(key)
        let now = node.clock.now(at: world.time)
        // The I/O thread may be behind the routing that is published, and the data thread is not.
        let gates = [process.gate, ServingGate(process.published.serving, at: now)]
        if gates.contains(where: { $0.holdsLease(at: now) && $0.routing.isOwnedHere(slot) }) {
            return
        }
        world.fail(.wrongEviction, "n\(node.index) evicts in slot \(slot), which it may not write")
    }

    func dataStepped(_ node: SimNode, in world: World) {
        guard let process = node.process, let limit = process.memoryLimit else { return }
        let keyspace = process.keyspace
        let byteCount = History.watchedSlots.filter(keyspace.isArriving)
            .reduce(0) { $0 + keyspace.load(of: $1).memoryBytes }
        let before = arriving.updateValue(byteCount, forKey: node.index) ?? 0
        let used = keyspace.bytesUsed()
        let evicts = world.plan.workload.evictionPolicy.evicts
        // A cache may be 3 % above its limit while eviction catches up, as after a promotion.
        let excess = limit / 32 + Self.slack + keyspace.memory().snapshots
        let allowed = evicts ? limit + excess : limit - limit / 10
        guard byteCount > before, used > allowed else { return }
        world.fail(
            .moveExceedsMemory,
            "n\(node.index) takes keys of a move with \(used) bytes used of \(limit)")
    }
}
