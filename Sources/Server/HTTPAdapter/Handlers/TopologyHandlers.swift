// `/v1/topology`: all that a client needs for routing, in one reply. Clients poll it, so the reply
// is rendered once and cached.

import APIDocuments
import BackupExport
import ClusterEngine
import ClusterService
import EmberCluster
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
        let spares = view.state.spares
        self.init(
            cluster_id: view.state.id.description, revision: view.state.revision,
            leader_id: view.leader?.id.description,
            nodes: view.state.nodes.map {
                TopologyNodeDocument(
                    $0, role: MemberRole(of: $0.id, in: view.state, spares: spares),
                    health: view.health(of: $0.id).name)
            },
            shards: view.state.shardsWithoutSpares.map { ShardDocument($0, view, ownership) },
            slots_assigned: view.state.slots.assignedCount,
            unassigned_slots: view.state.slots.unassigned.ranges.map(SlotRangeDocument.init))
        let closed = view.state.slotsAwaitingKeys
        if !closed.isEmpty { closed_slots = closed.ranges.map(SlotRangeDocument.init) }
        guard !view.state.openSlots.isEmpty else { return }
        open_slots = view.state.openSlots.map {
            OpenSlotDocument($0, revision: view.state.revision(ofOpen: $0.slot))
        }
    }
}
