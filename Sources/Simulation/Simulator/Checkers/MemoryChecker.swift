import EmberCluster
import Keyspace

/// Compares each node's memory with its limit.
///
/// W7: a node takes a write that fits, and refuses one that does not. M4: keys from another shard
/// leave a tenth of the limit free.
final class MemoryChecker: Checker {
    /// A write may need more memory than its request has bytes: for tables, and for a value that
    /// grows. Each partition can be beyond its share by so much.
    private static let slack = 16 << 10

    /// Memory of the keys that are arriving, by the number of the node.
    private var arriving: [Int: Int] = [:]

    func executed(
        _ commands: [[[UInt8]]], _ reply: [UInt8], since begin: Int64, by node: SimNode,
        in world: World
    ) {
        guard let process = node.process, let limit = process.memoryLimit,
            let steps = KeyStep.steps(of: commands, reply),
            steps.contains(where: { ["SET", "APPEND", "INCR"].contains($0.name) })
        else { return }
        // A running copy keeps the former value and the effect. They count for the next write.
        let memory = process.keyspace.memory()
        let used = memory.used - memory.snapshots
        guard used > limit + Self.slack else { return }
        world.fail("W7", "n\(node.index) takes a write with \(used) bytes used of \(limit)")
    }

    func refusedForMemory(_ commands: [[[UInt8]]], by node: SimNode, in world: World) {
        guard let process = node.process else { return }
        // Each word has a head on the wire, and a record in a transaction.
        let size = commands.joined().reduce(0) { $0 + $1.count + 64 }
        let free = (process.memoryLimit ?? .max) - process.keyspace.bytesUsed()
        guard size <= free else { return }
        world.fail("W7", "n\(node.index) refuses \(size) bytes, and has \(free) free")
    }

    func dataStepped(_ node: SimNode, in world: World) {
        guard let process = node.process, let limit = process.memoryLimit else { return }
        let keyspace = process.keyspace
        let byteCount = History.watchedSlots.filter(keyspace.isArriving)
            .reduce(0) { $0 + keyspace.load(of: $1).memoryBytes }
        let before = arriving.updateValue(byteCount, forKey: node.index) ?? 0
        let used = keyspace.bytesUsed()
        guard byteCount > before, used > limit - limit / 10 else { return }
        world.fail("M4", "n\(node.index) takes keys of a move with \(used) bytes used of \(limit)")
    }
}
