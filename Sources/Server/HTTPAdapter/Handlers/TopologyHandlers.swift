// `/v1/topology`: all that a client needs for routing, in one reply. Clients poll it, so the reply
// is rendered once and cached.

import APIDocuments
import BackupExport
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer

extension ControlHandlers {
    func getTopology(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        return try reply(
            TopologyDocument(reading.view), from: reading, taggedBy: reading.view.state.revision)
    }
}

extension TopologyDocument {
    fileprivate init(_ view: ClusterView) {
        let ownership = SlotOwnership(view.state.slots)
        self.init(
            cluster_id: view.state.id.description, revision: view.state.revision,
            leader_id: view.leader?.id.description,
            nodes: view.state.nodes.map { TopologyNodeDocument($0, view) },
            shards: view.state.shards.map { ShardDocument($0, view, ownership) },
            slots_assigned: view.state.slots.assignedCount,
            unassigned_slots: view.state.slots.unassigned.ranges.map(SlotRangeDocument.init))
        guard !view.state.openSlots.isEmpty else { return }
        open_slots = view.state.openSlots.map {
            OpenSlotDocument(
                slot: $0.slot.index, operation_id: $0.job.description,
                source_shard_id: $0.source.description, target_shard_id: $0.target.description,
                open_revision: view.state.revision(ofOpen: $0.slot))
        }
    }
}

extension TopologyNodeDocument {
    fileprivate init(_ node: ClusterNode, _ view: ClusterView) {
        self.init(
            id: node.id.description, host: node.address.host, resp_port: node.address.respPort,
            http_port: node.address.httpPort, bus_port: node.address.busPort,
            shard_id: node.shard.description,
            role: (view.state.role(of: node.id) ?? .replica).rawValue,
            health: view.health(of: node.id).name, revision: node.revision)
        (resp_tls_port, http_tls_port) = (node.tls?.resp, node.tls?.http)
    }
}
