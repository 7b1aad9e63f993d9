import ClusterService
import DataPath
import EmberCluster
import ShardReplication

/// No reply of a primary shows a write before that write could be acknowledged.
///
/// It keeps its own record of the last write of each key, from the commands whose replies prove a
/// change. A write that a client has seen also counts as acknowledged, so no failure may lose it.
final class VisibleWriteChecker: Checker {
    private struct Key: Hashable {
        let name: [UInt8]
        let database: Database?
    }

    /// The offsets behind the writes, ascending.
    private var writes: [Origin: [Key: [UInt64]]] = [:]

    /// A primary has executed the request.
    ///
    /// - Parameter written: The end of the stream behind the request, if that has moved.
    /// - Returns: The last write that the reply shows; nil if none is known.
    func lastWrite(
        shownBy reply: [UInt8], to request: DataRequest, written: HistoryPosition?,
        at process: SimProcess
    ) -> HistoryPosition? {
        guard process.replicas == nil, reply.first != UInt8(ascii: "-"),
            reply != Array("*-1\r\n".utf8), let histories = process.replicator.store.histories
        else { return nil }
        let keys = request.commands.filter { $0.count > 1 && $0[1].first == UInt8(ascii: "{") }
            .map { Key(name: $0[1], database: request.database) }
        if let written, let key = keys.first, Self.provesChange(request.commands, reply) {
            let origin = Origin(shard: written.history.shard, since: written.history.since)
            writes[origin, default: [:]][key, default: []].append(written.offset)
        }
        let parts = histories.former.map { ($0.history, $0.end) } + [(histories.current, .max)]
        for (history, end) in parts.reversed() {
            let origin = Origin(shard: history.shard, since: history.since)
            let offsets = keys.compactMap { writes[origin]?[$0]?.last { $0 <= end } }
            if let offset = offsets.max() {
                return HistoryPosition(history: history, offset: offset)
            }
        }
        return nil
    }

    private static func provesChange(_ commands: [[[UInt8]]], _ reply: [UInt8]) -> Bool {
        guard commands.count == 1 else { return false }
        return switch String(decoding: commands[0][0], as: UTF8.self) {
        case "SET": reply == Array("+OK\r\n".utf8)
        case "DEL": commands[0].count == 2 && reply == Array(":1\r\n".utf8)
        case "INCR", "LPUSH", "RPUSH": true
        default: false
        }
    }

    /// The node no longer holds a reply that shows the write.
    func released(_ write: HistoryPosition?, by node: SimNode, in world: World) {
        guard let write, let process = node.process else { return }
        let safe = process.published.effects.safeOffset
        guard write.offset > safe else { return }
        world.fail(
            .unsafeWriteShown,
            "n\(node.index) shows the write that ends at \(write.offset); \(safe) is safe")
    }

    /// The client gets that reply.
    func sent(_ write: HistoryPosition?, by node: SimNode, in world: World) {
        guard let write, world.storage.hasPromises, world.storage.persistence == .always,
            write.history == node.process?.replicator.store.histories?.current
        else { return }
        world.checker(KeptWriteChecker.self)?.acknowledged(write, by: node, in: world)
    }
}
