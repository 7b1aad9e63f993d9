// `/v1/clients`: the Redis connections of all nodes.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func getClients(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.query(
            "node_id", "order_by", "group_by", "top_count", "address", "host", "name", "user",
            "min_idle_ms")
        let reading = localReading
        let node = try memberID(ifGiven: query.text("node_id"), at: "node_id", from: reading)
        let clients = await service.clients(try ClientQuery(query), of: node, in: reading.view)
        return try reply(ClientsDocument(clients), from: reading)
    }

    func closeClients(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let body = try request.json(CloseClientsRequestDocument.self)
        // The node of a repeat may be gone.
        let named = service.receipt == nil ? body.node_id : nil
        let node = try memberID(ifGiven: named, at: "/node_id", from: localReading)
        let filter = try ClientFilter(body, at: "/")
        return try service.closeClients(filter, of: node).replying { sum, unreported in
            let document = ClosedClientsDocument(
                closed_count: sum.closedCount, pending_count: sum.pendingCount,
                unreported_node_ids: unreported.map(\.description))
            return try reply(document, from: localReading)
        }
    }
}

extension ClientQuery {
    fileprivate init(_ query: QueryParameters) throws(Problem) {
        let names = try query.text("group_by") ?? ""
        var grouping: Set<Field> = []
        for name in names.split(separator: ",", omittingEmptySubsequences: names.isEmpty) {
            grouping.insert(try String(name).choice(\Field.rawValue, at: "group_by"))
        }
        let order = try query.choice("order_by", of: Order.self) ?? .commands
        guard order != .connections || !grouping.isEmpty else {
            throw Problem(parameter: "order_by", "can be connections only together with group_by")
        }
        let fields = CloseClientsRequestDocument(
            address: try query.text("address"), host: try query.text("host"),
            name: try query.text("name"), user: try query.text("user"),
            min_idle_ms: try query.integer("min_idle_ms", in: ClientFilter.idleMillisecondRange))
        self.init(
            try ClientFilter(fields, at: ""), groupedBy: grouping, order: order,
            count: try query.integer("top_count", in: 1...Self.countLimit) ?? 20)
    }
}

extension ClientFilter {
    /// From a second to a year.
    fileprivate static let idleMillisecondRange = 1_000...365 * 86_400_000

    /// - Parameter prefix: What stands before the name of a field in an error.
    fileprivate init(_ fields: CloseClientsRequestDocument, at prefix: String) throws(Problem) {
        func checked(_ text: String?, _ name: String, mayBeEmpty: Bool = false) throws(Problem)
            -> String?
        {
            let range = (mayBeEmpty ? 0 : 1)...Self.textByteLimit
            guard let text, !range.contains(text.utf8.count) else { return text }
            throw Problem(
                fault: "must be from \(range.lowerBound) to \(range.upperBound) bytes long",
                at: prefix + name)
        }
        self.init()
        if let number = fields.id {
            id = UInt64(try number.limited(to: 1...Int.max, at: prefix + "id"))
        }
        address = try checked(fields.address, "address")
        host = try checked(fields.host, "host")
        name = try checked(fields.name, "name", mayBeEmpty: true)
        user = try checked(fields.user, "user")
        let idle = try fields.min_idle_ms?
            .limited(to: Self.idleMillisecondRange, at: prefix + "min_idle_ms")
        idleMin = idle.map { .milliseconds($0) }
    }
}

extension ClientsDocument {
    init(_ clients: ClusterClients) {
        let connections = clients.connections.map { connection in
            let client = connection.client
            return ClientConnectionDocument(
                node_id: connection.node.description, id: client.id, address: client.address,
                name: client.key.name, user: client.key.user, library: client.library,
                flags: client.flags, last_command: client.lastCommand,
                usage: ClientUsageDocument(client.usage))
        }
        let groups = clients.groups.map { group in
            ClientGroupDocument(
                host: clients.grouping.contains(.host) ? group.key.host : nil,
                name: clients.grouping.contains(.name) ? group.key.name : nil,
                user: clients.grouping.contains(.user) ? group.key.user : nil,
                connection_count: group.usage.connectionCount, idle_count: group.usage.idleCount,
                disconnects_per_second: group.usage.disconnectsPerSecond,
                usage: ClientUsageDocument(group.usage))
        }
        self.init(
            connection_count: clients.connectionCount, connections: connections, groups: groups,
            unreported_node_ids: clients.unreported.map(\.description))
    }
}

extension ClientUsageDocument {
    fileprivate init(_ usage: ClientUsage) {
        self.init(
            commands_per_second: usage.commandsPerSecond,
            received_bytes_per_second: usage.receivedBytesPerSecond,
            sent_bytes_per_second: usage.sentBytesPerSecond, time_share: usage.timeShare,
            unread_bytes: usage.unreadByteCount, idle_ms: usage.idleMilliseconds,
            age_ms: usage.ageMilliseconds)
    }
}
