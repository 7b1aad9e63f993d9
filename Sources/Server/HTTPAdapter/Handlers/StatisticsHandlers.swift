// The load of all nodes and of all slots. Nothing is collected until a client asks, and a node that
// does not answer leaves a hole instead of failing the request.

import APIDocuments
package import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer

/// The numbers of a node that this target cannot read by itself.
package struct NodeUsage: Sendable {
    package typealias Source = @Sendable () -> NodeUsage

    package var memory = NodeMemory(byteCount: 0, limit: NodeMemory.Limit())
    /// Redis commands since the start of the process.
    package var commandCount: UInt64 = 0
    package var clientCount = 0

    package init() {}
}

extension ControlHandlers {
    /// The name under which nodes offer ``reportUsage(_:)`` to each other.
    static let usageReport = "reportUsage"
    /// The same for ``reportMemory(_:)``.
    static let memoryReport = "reportMemory"
    /// So many nodes are asked at a time. More would crowd Raft and gossip on the control thread.
    private static let usageQueryLimit = 64

    func listNodeStatistics(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("shard_id")
        let reading = localReading
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let members = reading.view.state.nodes.filter { shard.admits($0.shard) }.map(\.id)
        let page = try request.page(of: members) { PageKey($0.description) }
        let reports = await survey(page.items, Self.usageReport, in: reading.view, own: ownUsage)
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
        let limit = own.memory.limit.byteCount
        return NodeUsageDocument(
            key_count: keyCount, memory_bytes: own.memory.byteCount,
            memory_limit_bytes: limit > 0 ? limit : nil, commands_total: own.commandCount,
            connected_clients: own.clientCount, replicas: replicas)
    }

    func reportMemory(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        guard let memory = ownMemory else { throw problem(.slowScript) }
        return try reply(memory, from: localReading)
    }

    /// See ``PublishedState/MemorySurvey``.
    @Sendable func memory(of nodes: [NodeID], in view: ClusterView) async -> [NodeID: NodeMemory] {
        await survey(nodes, Self.memoryReport, in: view) { _ in ownMemory }
    }

    /// Nil while a slow script runs.
    private var ownMemory: NodeMemory? { service.keys.unlessStalled { usage().memory } }

    /// Asks the nodes for the report of this name. Those that do not answer are left out.
    private func survey<Report: Decodable & Sendable>(
        _ nodes: [NodeID], _ name: String, in view: ClusterView,
        own: @escaping @Sendable (ClusterView) -> Report?
    ) async -> [NodeID: Report] {
        @Sendable func report(of node: NodeID) async -> Report? {
            guard node != view.selfID else { return own(view) }
            guard view.health(of: node).isPresent else { return nil }
            return await forwarder.ask(node, name, within: .seconds(1))?.document(Report.self)
        }
        return await withTaskGroup(of: (NodeID, Report?).self) { group in
            var reports: [NodeID: Report] = [:]
            for (position, node) in nodes.enumerated() {
                if position >= Self.usageQueryLimit, let done = await group.next() {
                    reports[done.0] = done.1
                }
                group.addTask { (node, await report(of: node)) }
            }
            for await (node, report) in group { reports[node] = report }
            return reports
        }
    }
}
