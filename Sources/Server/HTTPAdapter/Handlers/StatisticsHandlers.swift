// The load of all nodes and of all slots. Nothing is collected until a client asks, and a node that
// does not answer leaves a hole instead of failing the request.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listNodeStatistics(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("shard_id")
        let reading = localReading
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let members = reading.view.state.nodes.filter { shard.admits($0.shard) }.map(\.id)
        let page = try request.page(of: members) { PageKey($0.description) }
        let usage = await service.usage(of: page.items, in: reading.view)
        let document = NodeStatisticsListDocument(
            nodes: page.items.map {
                NodeStatisticsDocument(
                    node_id: $0.description, usage: usage[$0].map(NodeUsageDocument.init))
            }, next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getSlotWeights(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let measure = try request.query("measure").choice("measure", of: SlotMeasure.self) ?? .keys
        let reading = localReading
        var weights = SlotWeights()
        if measure == .cpu {
            weights = try await result(of: await service.weighSlots(measure))
        } else {
            let (slots, _) = try await result(of: await service.slotStatisticsOfCluster())
            for one in slots { weights[one.slot] = measure.weight(of: one.load) }
        }
        let document = SlotWeightsDocument(
            measure: measure.rawValue, weights: SlotSet.all.slots.map { weights[$0] },
            unreported_slots: SlotSet.all.subtracting(weights.slots).ranges
                .map(SlotRangeDocument.init))
        return try reply(document, from: reading)
    }
}

extension NodeUsageDocument {
    init(_ usage: NodeUsage) {
        let limit = usage.memory.limit.byteCount
        self.init(
            key_count: usage.keyCount, memory_bytes: usage.memory.byteCount,
            memory_limit_bytes: limit > 0 ? limit : nil, commands_total: usage.commandCount,
            connected_clients: usage.clientCount,
            replicas: usage.replicas.map(LinkedReplicaDocument.init))
        errors_total = usage.errorCount
        duration_counts = usage.durationCounts
    }
}
