import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

private let metrics: [(name: StaticString, metric: SlotStatistics.Metric)] = [
    ("key-count", .keyCount), ("memory-bytes", .memoryBytes),
    ("network-bytes-in", .receivedBytes), ("network-bytes-out", .sentBytes),
]

extension RESPConnection {
    /// `CLUSTER SLOT-STATS SLOTSRANGE start end | ORDERBY metric [LIMIT count] [ASC | DESC]`, for
    /// slots that this node serves. The metrics are those of Redis, without processor time.
    func writeSlotStatistics(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let view = server.published.view.lastKnown
        let own = view.selfNode.map { view.state.slots.slots(of: $0.shard) } ?? SlotSet()
        if equalsIgnoringCase(frame[2], "slotsrange"), frame.count == 5 {
            let id = CommandID(.clusterSlotStats)
            guard let range = slots(id, frame, 3..<5, into: &reply) else { return }
            return write(statistics(of: own.intersection(range)), into: &reply)
        }
        guard equalsIgnoringCase(frame[2], "orderby") else {
            return reply.error("ERR syntax error")
        }
        guard let metric = metrics.first(where: { equalsIgnoringCase(frame[3], $0.name) }) else {
            return reply.error("ERR Unrecognized sort metric for ORDERBY.")
        }
        var limit = HashSlot.count
        var isAscending = false
        var next = 4
        while next < frame.count {
            if equalsIgnoringCase(frame[next], "limit"), next + 1 < frame.count {
                guard let count = parseDecimal(frame[next + 1]), (1...16_384).contains(count) else {
                    return reply.error("ERR LIMIT must be from 1 to 16384")
                }
                limit = Int(count)
                next += 2
            } else if equalsIgnoringCase(frame[next], "asc") {
                isAscending = true
                next += 1
            } else if equalsIgnoringCase(frame[next], "desc") {
                isAscending = false
                next += 1
            } else {
                return reply.error("ERR syntax error")
            }
        }
        let list = statistics(of: own).ordered(by: metric.metric, ascending: isAscending)
        write(Array(list.prefix(limit)), into: &reply)
    }

    private func statistics(of slots: SlotSet) -> [SlotStatistics] {
        SlotStatistics.list(slots) { server.keyspace.load(of: $0) }
    }

    private func write(_ list: [SlotStatistics], into reply: inout ReplyWriter) {
        reply.array(list.count)
        for entry in list {
            reply.array(2)
            reply.integer(entry.slot.index)
            reply.map(metrics.count)
            for metric in metrics {
                reply.bulk(metric.name)
                reply.integer(Int(entry.load[metric.metric]))
            }
        }
    }
}
