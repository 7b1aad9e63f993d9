// `/v1/nodes`: list, add, describe and remove members, and make one a replica.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer
import RaftConsensus

extension ControlHandlers {
    func listNodes(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("consistency", "role", "health", "zone", "shard_id")
        let role = try query.choice("role", of: MemberRole.self)
        let health = try query.text("health")?.choice(\MemberHealth.name, at: "health")
        let zone = try query.text("zone")
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let view = reading.view
        let spares = view.state.spares
        let nodes = view.state.nodes.filter {
            role.admits(MemberRole(of: $0.id, in: view.state, spares: spares))
                && zone.admits($0.zone)
                && health.admits(view.health(of: $0.id)) && shard.admits($0.shard)
        }
        let page = try request.page(of: nodes) { PageKey($0.id.description) }
        let grants = view.state.nodesUnderMaintenance
        let document = NodeListDocument(
            revision: view.state.revision,
            nodes: page.items.map {
                NodeDocument($0, view, spares: spares, maintenance: grants[$0.id])
            },
            next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getNode(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let id = try nodeID(in: request, from: reading)
        _ = try request.query("consistency")
        return try node(id, reading)
    }

    func addNode(_ request: HTTPRequest) async throws -> Change {
        func target() throws(Problem) -> JoinTarget {
            let document = try request.json(NodeAdditionRequestDocument.self)
            var target = try document.target(service)
            target.replicaOf = try shardID(ifGiven: document.replica_of, at: "/replica_of")
            return target
        }
        return try await submit(.join(target()), by: request)
    }

    func removeNode(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        return try service.change(.removeNode(nodeID(in: request))).replying { try changeResult() }
    }

    func setReplication(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let id = try nodeID(in: request)
        let primary = try nodeID(
            request.json(ReplicationRequestDocument.self).primary_id, at: "/primary_id")
        return try service.change(.replicate(id, primary: primary)).replying {
            try node(id, localReading)
        }
    }

    func updateNode(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let id = try nodeID(in: request)
        let document = try request.json(NodeChangeDocument.self)
        let rule = try document.promotion_rule?.choice(\PromotionRule.name, at: "/promotion_rule")
        let zone = try document.zone?.zone(at: "/zone")
        var description = NodeDescription(promotion: rule, zone: zone)
        description.isLeaving = document.is_leaving
        let change = ChangeRequest.describeNode(id, description)
        return try service.change(change).replying { try node(id, localReading) }
    }

    func node(_ id: NodeID, _ reading: Reading) throws(Problem) -> HTTPResponse {
        guard let node = reading.view.state.nodes[id] else { throw problem(.unknownNode(id)) }
        let grant = reading.view.state.nodesUnderMaintenance[id]
        let document = NodeDocument(
            node, reading.view, spares: reading.view.state.spares, maintenance: grant)
        return try reply(document, from: reading, taggedBy: node.revision)
    }

    func cancelJoin(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        return try service.withdrawJoin().replying { try changeResult() }
    }
}

extension NodeAdditionRequestDocument {
    fileprivate func target(_ service: ClusterService) throws(Problem) -> JoinTarget {
        let target = try service.joinTarget(address, at: "/address")
        return take_over_address == true ? target.takingOverAddress : target
    }
}

extension JoinTarget {
    /// `host:port`, followed by `@bus_port` unless the node has the default bus port.
    var joinAddress: String {
        let isDefault = Int(busPort) == Int(respPort) + Self.busPortOffset
        return isDefault ? respAuthority : "\(respAuthority)@\(busPort)"
    }
}

extension ClusterService {
    /// Parses `host:port` or `host:port@bus_port`.
    ///
    /// - Parameter location: The JSON pointer of the address.
    func joinTarget(_ address: String, at location: String) throws(Problem) -> JoinTarget {
        let parts = address.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
        let busPort: Int? = parts.count == 2 ? portNumber(parts[1]) : nil
        guard let (host, port) = String(parts[0]).hostAndPort, parts.count == 1 || busPort != nil
        else {
            throw Problem(
                fault: "must be host:port or host:port@bus_port, such as 127.0.0.1:7001",
                at: location)
        }
        do throws(ClusterError) {
            return try joinTarget(host: host, respPort: port, busPort: busPort)
        } catch {
            guard case .invalidArgument(_, let message) = error else { throw Problem(error) }
            throw Problem(fault: message, at: location)
        }
    }
}

/// Accepts up to five digits. The caller checks the range.
private func portNumber(_ digits: Substring) -> Int? {
    guard (1...5).contains(digits.utf8.count),
        digits.utf8.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains)
    else { return nil }
    return Int(digits)
}

extension String {
    /// The parts of `host:port`, where an IPv6 address is in brackets. Nil for any other text.
    var hostAndPort: (host: String, port: Int)? {
        guard let colon = utf8.lastIndex(of: UInt8(ascii: ":")) else { return nil }
        var host = self[..<colon]
        let digits = self[index(after: colon)...]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.utf8.contains(UInt8(ascii: ":")) {
            return nil
        }
        guard let port = portNumber(digits) else { return nil }
        return (String(host), port)
    }
}

extension NodeDocument {
    fileprivate init(
        _ node: ClusterNode, _ view: ClusterView, spares: Set<NodeID>, maintenance: JobID?
    ) {
        let boot = view.boot(of: node.id)
        self.init(
            id: node.id.description, address: node.address.respAuthority, host: node.address.host,
            resp_port: node.address.respPort, http_port: node.address.httpPort,
            bus_port: node.address.busPort, shard_id: node.shard.description,
            role: MemberRole(of: node.id, in: view.state, spares: spares).rawValue,
            health: view.health(of: node.id).name,
            slot_count: view.state.slotCount(servedBy: node.id),
            raft_role: RaftMembership(of: node, view).rawValue,
            is_leader: view.raft.leader?.rawValue == node.raftID, is_self: node.id == view.selfID,
            zone: node.zone, promotion_rule: node.promotion.name,
            boot_epoch: boot == .none ? nil : boot.epoch, revision: node.revision,
            voting: node.voting.name)
        resp_tls_port = node.tls?.resp
        http_tls_port = node.tls?.http
        let forClients = node.forClients.address.respAuthority
        client_address = forClients == address ? nil : forClients
        host_label = node.host
        is_leaving = node.isLeaving
        maintenance_window_id = maintenance?.description
        impairment = view.impairment(of: node.id).map { ImpairmentDocument($0) }
    }
}

extension RaftMembership {
    fileprivate init(of node: ClusterNode, _ view: ClusterView) {
        switch view.raft.members.first(where: { $0.id.rawValue == node.raftID })?.isVoter {
        case true?: self = .voter
        case false?: self = .learner
        case nil: self = .none
        }
    }
}

extension MemberHealth {
    /// As JSON and metrics write it.
    var name: String {
        switch self {
        case .alive: "alive"
        case .suspect: "suspect"
        case .dead: "dead"
        case .left: "left"
        }
    }
}

extension JoinTarget: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .join }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.subject = "address:\(respAuthority)"
        document.request?.join = NodeAdditionRequestDocument(
            address: joinAddress, take_over_address: takesOverAddress)
        document.request?.join?.replica_of = replicaOf?.description
    }
}
