// `/v1/topology`: all that a client needs for routing, in one reply. Clients poll it, so the reply
// is rendered once and cached.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer
import HostSystem
import JSONCoding
import RaftConsensus
import Synchronization

extension ControlHandlers {
    func getTopology(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        var response = try topology.response(for: reading.view)
        response.headers = reading.headers
        return response
    }

    /// The hot read, of the view at hand. After an error, ``getTopology(_:_:)`` reports it.
    func preparedTopology() -> HTTPResponse? {
        let generation = service.published.viewGeneration
        if let response = topology.response(of: generation) { return response }
        return try? topology.response(for: service.view.lastKnown, of: generation)
    }
}

/// The reply with the topology. It is rendered once per (topology, health, leader) and then reused.
final class PreparedTopology: Sendable {
    private struct State {
        var topology: TopologyVersion
        var leader: RaftID?
        /// The source of ``health``. Views that share it compare in constant time.
        var members: OrderedTable<MemberReport>
        var health: [MemberHealth]
        var response: HTTPResponse
        /// ``PublishedState/viewGeneration`` of the last view that has this response; 0 if unknown.
        var generation: UInt64
    }

    private let state = Mutex<State?>(nil)

    /// Nil if the response for this view is not known yet.
    func response(of generation: UInt64) -> HTTPResponse? {
        state.withLock { $0?.generation == generation ? $0?.response : nil }
    }

    /// - Parameter generation: Of the view, read before it; 0 if unknown.
    func response(
        for view: ClusterView, of generation: UInt64 = 0
    ) throws(Problem) -> HTTPResponse {
        let known = state.withLock { state in
            let response = Self.current(&state, view)
            if response != nil, generation != 0 { state?.generation = generation }
            return response
        }
        if let known { return known }
        // Two threads may both get here, which does no harm.
        let response = try Self.makeResponse(view)
        state.withLock { state in
            state = State(
                topology: view.topologyVersion, leader: view.raft.leader, members: view.members,
                health: Self.health(view), response: response, generation: generation)
        }
        return response
    }

    private static func current(_ state: inout State?, _ view: ClusterView) -> HTTPResponse? {
        guard let known = state, known.topology == view.topologyVersion,
            known.leader == view.raft.leader
        else { return nil }
        // The same array almost always: a new view comes a few times a second.
        if known.members == view.members { return known.response }
        guard known.health == health(view) else { return nil }
        state?.members = view.members
        return known.response
    }

    private static func health(_ view: ClusterView) -> [MemberHealth] {
        view.state.nodes.map { view.health(of: $0.id) }
    }

    private static func makeResponse(_ view: ClusterView) throws(Problem) -> HTTPResponse {
        let body: ByteBlock
        do { body = try JSONWriter.write(TopologyDocument(view)) } catch {
            throw Problem(.internalError, "The topology has no JSON form: \(error).")
        }
        let tag = EntityTag(revision: view.state.revision, of: view.state.id, body: body)
        return HTTPResponse(
            status: 200, contentType: "application/json", etag: tag.description,
            headers: Reading(view: view, consistency: .local).headers, body: body)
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
