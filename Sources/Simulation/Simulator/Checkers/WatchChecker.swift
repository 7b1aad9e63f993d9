import ClusterEngine
import DataPath
import EmberCluster

/// The transaction of a `WATCH` is executed only if the key is as it was then. It is not refused
/// while nobody has written the key, and its slot has had one primary.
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

    /// A key, a whole database, or with neither all keys.
    private struct Target: Hashable {
        var database: Database?
        var key: [UInt8]?
    }

    /// By the number of the client.
    private var watches: [Int: Watch] = [:]
    private var writeCount = 0
    /// The number of the last write or flush of each target.
    private var lastWrites: [Target: Int] = [:]

    func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World
    ) {
        guard world.plan.workload.watchShare > 0 else { return }
        let steps = KeyStep.steps(of: commands, reply) ?? []
        for step in steps where !step.isRead && step.name != "OTHER" {
            writeCount += 1
            let target = Target(database: step.name == "FLUSHALL" ? nil : database, key: step.key)
            lastWrites[target] = writeCount
        }
    }

    func evicted(_ key: [UInt8], by node: SimNode, in world: World) {
        writeCount += 1
        lastWrites[Target(key: key)] = writeCount
    }

    func watched(
        _ watch: ClientWatch, of client: Int, _ reply: [UInt8], by node: SimNode, in world: World
    ) {
        guard let routing = node.process?.gate.routing else { return }
        let slot = world.plan.keyspace.watchedSlots[watch.keyIndex]
        let generation = routing.owned.generations[slot]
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
            return world.fail(
                .watchMisjudged, "n\(node.index) executes a transaction on a key that changed")
        }
        let database = world.plan.keyspace.database(of: slot)
        let targets = [
            Target(database: database, key: watch.key), .init(database: database), .init(),
        ]
        guard targets.allSatisfy({ lastWrites[$0] ?? 0 <= begun.writeCount }),
            generation == begun.generation, routing.primarySince == begun.primarySince
        else { return }
        world.fail(
            .watchMisjudged, "n\(node.index) refuses a transaction on a key that has not changed")
    }
}
