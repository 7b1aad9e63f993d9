import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

private let metrics: [(name: StaticString, metric: SlotStatistics.Metric)] = [
    ("key-count", .keyCount), ("memory-bytes", .memoryBytes),
    ("network-bytes-in", .receivedBytes), ("network-bytes-out", .sentBytes),
]

enum SlotStatsCommand {
    /// `CLUSTER SLOT-STATS SLOTSRANGE start end | ORDERBY metric [LIMIT count] [ASC | DESC]`, for
    /// slots that this node serves. The metrics are those of Redis, without processor time.
    static func slotStats(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let view = request.view.lastKnown
        let own = view.selfNode.map { view.state.slots.slots(of: $0.shard) } ?? SlotSet()
        if request.has("slotsrange", at: 2), request.count == 5 {
            let range = try request.slots(at: 3..<5)
            return write(statistics(of: own.intersection(range), request), into: &reply)
        }
        guard request.has("orderby", at: 2) else { throw .syntax }
        guard let metric = metrics.first(where: { request.has($0.name, at: 3) }) else {
            throw .line("ERR Unrecognized sort metric for ORDERBY.")
        }
        var limit = HashSlot.count
        var isAscending = false
        var next = 4
        while next < request.count {
            if request.has("limit", at: next), next + 1 < request.count {
                guard let count = parseDecimal(request.frame[next + 1]),
                    (1...16_384).contains(count)
                else {
                    throw .line("ERR LIMIT must be from 1 to 16384")
                }
                limit = Int(count)
                next += 2
            } else if request.has("asc", at: next) {
                isAscending = true
                next += 1
            } else if request.has("desc", at: next) {
                isAscending = false
                next += 1
            } else {
                throw .syntax
            }
        }
        let list = statistics(of: own, request).ordered(by: metric.metric, ascending: isAscending)
        write(Array(list.prefix(limit)), into: &reply)
    }

    private static func statistics(of slots: SlotSet, _ request: Request) -> [SlotStatistics] {
        SlotStatistics.list(slots) { request.server.keyspace.load(of: $0) }
    }

    private static func write(_ list: [SlotStatistics], into reply: inout ReplyWriter) {
        reply.array(list.count)
        for entry in list {
            reply.array(2)
            reply.integer(entry.slot.index)
            reply.map(metrics.count)
            for metric in metrics { reply.field(metric.name, entry.load[metric.metric]) }
        }
    }
}
