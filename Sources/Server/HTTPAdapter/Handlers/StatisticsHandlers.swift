// The load of all nodes and of all slots. Nothing is collected until a client asks, and a node that
// does not answer leaves a hole instead of failing the request.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listNodeStatistics(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("shard_id", "include_history")
        let includesHistory = try query.flag("include_history")
        let reading = localReading
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let members = reading.view.state.nodes.filter { shard.admits($0.shard) }.map(\.id)
        let page = try request.page(of: members) { PageKey($0.description) }
        let usage = await service.usage(of: page.items, in: reading.view)
        var history: [NodeID: [UsageSample]] = [:]
        if includesHistory {
            // Asking a silent node again would delay the reply, and so falsify all ages.
            let responsive = page.items.filter { usage[$0] != nil }
            history = await service.usageHistory(of: responsive, in: reading.view)
        }
        let nodes = page.items.map { (id: NodeID) -> NodeStatisticsDocument in
            var node = NodeStatisticsDocument(
                node_id: id.description, usage: usage[id].map(NodeUsageDocument.init))
            node.history = history[id]?.map {
                NodeUsageSampleDocument(
                    age_ms: $0.ageMilliseconds, usage: NodeUsageDocument($0.usage))
            }
            return node
        }
        let document = NodeStatisticsListDocument(nodes: nodes, next_page_token: page.nextToken)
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
        latency_counts = usage.latencyCounts
        loading = usage.loading.map {
            LoadProgressDocument(
                loaded_bytes: $0.loadedByteCount, total_bytes: $0.totalByteCount,
                percent: $0.basisPoints / 100, elapsed_ms: $0.elapsedMilliseconds,
                eta_seconds: $0.remainingSeconds)
        }
    }
}
