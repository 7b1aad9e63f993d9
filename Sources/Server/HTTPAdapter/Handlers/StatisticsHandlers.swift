// The load of all nodes and of all slots. Nothing is collected until a client asks, and a node that
// does not answer leaves a hole instead of failing the request.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer

/// The numbers of a node that this target cannot read by itself.
package struct NodeUsage: Sendable {
    package typealias Source = @Sendable () -> NodeUsage

    package var memoryBytes = 0
    /// Nil means no limit.
    package var memoryByteLimit: Int?
    /// Redis commands since the start of the process.
    package var commandCount: UInt64 = 0
    package var clientCount = 0

    package init() {}
}

extension ControlHandlers {
    /// The name under which nodes offer ``reportUsage(_:)`` to each other.
    static let usageReport = "reportUsage"
    /// So many nodes are asked at a time. More would crowd Raft and gossip on the control thread.
    private static let usageQueryLimit = 64

    func listNodeStatistics(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("shard_id")
        let reading = localReading
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let members = reading.view.state.nodes.filter { shard.admits($0.shard) }.map(\.id)
        let page = try request.page(of: members) { PageKey($0.description) }
        let reports = await usageReports(of: page.items, in: reading.view)
        let document = NodeStatisticsListDocument(
            nodes: page.items.map {
                NodeStatisticsDocument(node_id: $0.description, usage: reports[$0])
            }, next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getSlotWeights(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let measure = try request.query("measure").choice("measure", of: SlotMeasure.self) ?? .keys
        let reading = localReading
        let (slots, _) = try await result(of: await service.slotStatisticsOfCluster())
        var weights = SlotWeights()
        for one in slots { weights[one.slot] = measure.weight(of: one.load) }
        let document = SlotWeightsDocument(
            measure: measure.rawValue, weights: SlotSet.all.slots.map { weights[$0] },
            unreported_slots: SlotSet.all.subtracting(weights.slots).ranges
                .map(SlotRangeDocument.init))
        return try reply(document, from: reading)
    }

    func reportUsage(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let reading = localReading
        guard let document = ownUsage(in: reading.view) else { throw problem(.slowScript) }
        return try reply(document, from: reading)
    }

    /// Nil while a slow script runs.
    private func ownUsage(in view: ClusterView) -> NodeUsageDocument? {
        let keys = service.keys
        guard let (own, keyCount) = keys.unlessStalled({ (usage(), keys.totalKeyCount) }) else {
            return nil
        }
        var replicas: [LinkedReplicaDocument] = []
        if let id = view.selfNode?.shard,
            let (shard, status) = try? service.replication(of: id, in: view)
        {
            replicas = shard.replicas.map { LinkedReplicaDocument($0, status) }
        }
        return NodeUsageDocument(
            key_count: keyCount, memory_bytes: own.memoryBytes,
            memory_limit_bytes: own.memoryByteLimit, commands_total: own.commandCount,
            connected_clients: own.clientCount, replicas: replicas)
    }

    private func usageReports(
        of nodes: [NodeID], in view: ClusterView
    ) async -> [NodeID: NodeUsageDocument] {
        await withTaskGroup(of: (NodeID, NodeUsageDocument?).self) { group in
            var reports: [NodeID: NodeUsageDocument] = [:]
            for (position, node) in nodes.enumerated() {
                if position >= Self.usageQueryLimit, let done = await group.next() {
                    reports[done.0] = done.1
                }
                group.addTask { (node, await fetchUsage(of: node, in: view)) }
            }
            for await (node, report) in group { reports[node] = report }
            return reports
        }
    }

    private func fetchUsage(of node: NodeID, in view: ClusterView) async -> NodeUsageDocument? {
        guard node != view.selfID else { return ownUsage(in: view) }
        guard view.health(of: node).isPresent else { return nil }
        return await forwarder.ask(node, Self.usageReport, within: .seconds(1))?
            .document(NodeUsageDocument.self)
    }
}
