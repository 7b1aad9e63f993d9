import ClusterEngine
import DataPath
import EmberCluster

/// W6: the transaction of a `WATCH` is executed only if the key is as it was then. It is not
/// refused while nobody has written the key, and its slot has had one primary.
final class WatchChecker: Checker {
    private struct Watch {
        let connection: ClientWatch
        /// The reply to the `GET` that came with the `WATCH`.
        let value: [UInt8]
        let generation: Revision
        let primarySince: Revision
        /// ``WatchChecker/writeCount`` at that time.
        let writeCount: Int
    }

    /// By the number of the client.
    private var watches: [Int: Watch] = [:]
    private var writeCount = 0
    /// The number of the last write of each key; without a key, that of the last `FLUSHALL`.
    private var lastWrites: [[UInt8]?: Int] = [:]

    func executed(
        _ commands: [[[UInt8]]], _ reply: [UInt8], since begin: Int64, by node: SimNode,
        in world: World
    ) {
        guard world.plan.workload.watchShare > 0 else { return }
        let steps = KeyStep.steps(of: commands, reply) ?? []
        for step in steps where !step.isRead && step.name != "OTHER" {
            writeCount += 1
            lastWrites[step.key] = writeCount
        }
    }

    func evicted(_ key: [UInt8], by node: SimNode, in world: World) {
        writeCount += 1
        lastWrites[key] = writeCount
    }

    func watched(
        _ watch: ClientWatch, of client: Int, _ reply: [UInt8], by node: SimNode, in world: World
    ) {
        guard let routing = node.process?.gate.routing else { return }
        let generation = routing.owned.generations[History.watchedSlots[watch.keyIndex]]
        guard reply.first == UInt8(ascii: "*") else {
            watches[client] = Watch(
                connection: watch, value: reply, generation: generation,
                primarySince: routing.primarySince,
                writeCount: writeCount)
            return
        }
        guard let begun = watches.removeValue(forKey: client), begun.connection === watch else {
            return
        }
        guard reply == Array("*-1\r\n".utf8) else {
            // The transaction reads the key first.
            if reply.starts(with: Array("*2\r\n".utf8) + begun.value) { return }
            return world.fail("W6", "n\(node.index) executes a transaction on a key that changed")
        }
        let lastWrite = max(lastWrites[watch.key] ?? 0, lastWrites[nil] ?? 0)
        guard lastWrite <= begun.writeCount, generation == begun.generation,
            routing.primarySince == begun.primarySince
        else { return }
        world.fail("W6", "n\(node.index) refuses a transaction on a key that has not changed")
    }
}
