import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RDBFormat
import ShardReplication

/// Follows the keys of ``OpenSlotClient``s between the two sides of open slots.
///
/// A client reads what it wrote last. Only the shard that executed a write may lose it, by getting
/// another primary, and only where the cluster's settings allow that. A move loses nothing and
/// brings nothing back. The source writes no key of which the target has a copy. In the end each
/// key is at the owner of its slot, with such a value.
final class OpenSlotChecker: Checker {
    private struct Write {
        /// Nil for a removal.
        let value: [UInt8]?
        let shard: ShardID
        /// ``Shard/primarySince`` of the primary that executed it.
        let since: Revision
        var isAcknowledged = false
    }

    /// By key, the oldest first. A key has one client, and that has one call at a time.
    private var writes: [[UInt8]: [Write]] = [:]

    func executed(_ call: OpenSlotCall, by node: SimNode, _ process: SimProcess, in world: World) {
        let state = process.published.view.state
        guard let shard = process.published.view.selfNode.flatMap({ state.shards[$0.shard] }) else {
            return
        }
        let since = process.replicator.assignment?.since ?? shard.primarySince
        for command in call.commands where Self.isWrite(command) {
            let value = command.count > 2 ? command[2] : nil
            writes[command[1], default: []].append(
                Write(value: value, shard: shard.id, since: since))
            guard process.gate.routing.openRoute(call.slot)?.role == .source,
                let open = state.openSlots[call.slot],
                latestShard(shard.id, in: world)?.primarySince == since,
                let target = primary(of: open.target, in: world),
                let copies = target.process?.keyspace,
                // Keys of an earlier generation are left over from a move, and are never served.
                !(1..<max(1, state.generations[call.slot])).contains(
                    copies.generation(of: call.slot)),
                copies.keys(in: call.slot, limit: .max).contains(command[1])
            else { continue }
            world.fail(
                .copiedKeyWritten,
                "n\(node.index) writes \(Self.text(command[1])), and n\(target.index) has a copy")
        }
    }

    /// The client has a reply that is no error.
    func acknowledged(_ call: OpenSlotCall, _ reply: [UInt8], by node: Int, in world: World) {
        for command in call.commands where Self.isWrite(command) {
            let count = call.commands.count { Self.isWrite($0) && $0[1] == command[1] }
            for index in writes[command[1], default: []].indices.suffix(count) {
                writes[command[1]]?[index].isAcknowledged = true
            }
        }
        guard call.commands.count == 1, call.commands[0][0] == Array("GET".utf8) else { return }
        let lines = reply.split(separator: 10).map { Array($0.dropLast()) }
        check(
            lines.count > 1 ? lines[1] : nil, of: call.commands[0][1], .openSlotReadWrong, at: node,
            in: world)
    }

    func finished(in world: World) {
        guard let state = world.reference?.state else { return }
        for key in writes.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let slot = keySlot(key)
            guard let owner = state.slots.owner(of: slot), let node = primary(of: owner, in: world),
                let keyspace = node.process?.keyspace
            else { continue }
            let payload = keyspace.dump([key], in: slot, byteLimit: 1, now: 0).keys.first?.payload
            let value = payload?.withUnsafeBytes { try? ValuePayload.value(in: $0).bytes }
            check(value, of: key, .openSlotKeyLost, at: node.index, in: world)
        }
    }

    /// Writes behind the value that is read are lost for good.
    private func check(
        _ value: [UInt8]?, of key: [UInt8], _ rule: Rule, at node: Int, in world: World
    ) {
        let all = writes[key] ?? []
        // What follows a lost write may be lost with it: it may have been made at the other side.
        var mayBeLast = true
        for count in (0...all.count).reversed() {
            let write = all[..<count].last
            if mayBeLast, write?.value == value {
                writes[key] = Array(all[..<count])
                return
            }
            guard let write else { break }
            mayBeLast = mayBeLast && !write.isAcknowledged || mayBeLost(write, in: world)
        }
        world.fail(
            rule,
            "n\(node) has \(Self.text(value)) for \(Self.text(key)); the last writes are "
                + all.suffix(3).map { "\(Self.text($0.value)) since \($0.since)" }
                .joined(separator: ", "))
    }

    private func mayBeLost(_ write: Write, in world: World) -> Bool {
        if write.isAcknowledged, world.storage.hasPromises, world.storage.persistence == .always {
            return false
        }
        return latestShard(write.shard, in: world)?.primarySince != write.since
    }

    private func latestShard(_ id: ShardID, in world: World) -> Shard? {
        world.nodes.compactMap { $0.process?.engine.state.shards[id] }
            .max { $0.primarySince < $1.primarySince }
    }

    /// Nil unless it runs, and has taken its role.
    private func primary(of id: ShardID, in world: World) -> SimNode? {
        guard let shard = latestShard(id, in: world) else { return nil }
        return world.nodes.first {
            $0.identity?.node == shard.primary
                && $0.process?.replicator.assignment?.since == shard.primarySince
                && $0.process?.replicator.boot
                    == $0.process?.engine.state.processes[shard.primary]?.boot
        }
    }

    /// Keys that expire are not followed, because the clocks differ.
    private static func isWrite(_ command: [[UInt8]]) -> Bool {
        command[0] == Array("SET".utf8) || command[0] == Array("DEL".utf8)
    }

    private static func text(_ bytes: [UInt8]?) -> String {
        bytes.map { String(decoding: $0, as: UTF8.self) } ?? "nothing"
    }
}
