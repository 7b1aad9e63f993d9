// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// An open connection to a node's Redis or Sentinel port.
public struct ClientConnectionDocument: Codable, Hashable, Sendable {
    /// The node that has the connection.
    public var node_id: String
    /// The connection's number on that node, as in `CLIENT ID`.
    public var id: UInt64
    /// The client's `ip:port`.
    public var address: String
    /// The name set by `CLIENT SETNAME`. Empty if there is none.
    public var name: String
    /// The client's user. It is `default` before the client has logged in.
    public var user: String
    /// The client library and its version, as set by `CLIENT SETINFO`. Empty if they are unknown.
    public var library: String
    /// The flags, as in `CLIENT LIST`. For example, `b` is a blocked client and `P` is a
    /// subscriber.
    public var flags: String
    /// The name of the last command that has finished, without its arguments.
    public var last_command: String
    /// What a connection or a group uses. Rates are averages over about the last ten seconds. A
    /// command counts when it has finished.
    public var usage: ClientUsageDocument

    package init(
        node_id: String,
        id: UInt64,
        address: String,
        name: String,
        user: String,
        library: String,
        flags: String,
        last_command: String,
        usage: ClientUsageDocument
    ) {
        self.node_id = node_id
        self.id = id
        self.address = address
        self.name = name
        self.user = user
        self.library = library
        self.flags = flags
        self.last_command = last_command
        self.usage = usage
    }
}

/// Connections that have a host, a name or a user in common. Only the fields in `group_by` are
/// present. The rates include connections that have closed in the meantime.
public struct ClientGroupDocument: Codable, Hashable, Sendable {
    /// The clients' IP address.
    public var host: String?
    /// The name of the connections. Empty if they have none.
    public var name: String?
    /// The clients' user.
    public var user: String?
    /// The number of open connections.
    public var connection_count: Int
    /// How many of them have sent no command for ten seconds, not counting subscribers, monitors
    /// and blocked clients.
    public var idle_count: Int
    /// The rate at which connections have closed. It is high for a client that connects for each
    /// request.
    public var disconnects_per_second: Double
    /// What a connection or a group uses. Rates are averages over about the last ten seconds. A
    /// command counts when it has finished.
    public var usage: ClientUsageDocument

    package init(
        host: String? = nil,
        name: String? = nil,
        user: String? = nil,
        connection_count: Int,
        idle_count: Int,
        disconnects_per_second: Double,
        usage: ClientUsageDocument
    ) {
        self.host = host
        self.name = name
        self.user = user
        self.connection_count = connection_count
        self.idle_count = idle_count
        self.disconnects_per_second = disconnects_per_second
        self.usage = usage
    }
}

/// What a connection or a group uses. Rates are averages over about the last ten seconds. A command
/// counts when it has finished.
public struct ClientUsageDocument: Codable, Hashable, Sendable {
    /// The rate of requests. Commands that a script calls are not counted.
    public var commands_per_second: Double
    /// The rate of bytes from the client.
    public var received_bytes_per_second: Double
    /// The rate of bytes to the client.
    public var sent_bytes_per_second: Double
    /// The execution time for each second. A value of 1 keeps one I/O thread busy.
    public var time_share: Double
    /// The replies that wait in memory for the client. 0 while the client keeps up.
    public var unread_bytes: Int
    /// The time since the last command. For a group, the longest such time.
    public var idle_ms: Int
    /// The age of the connection. For a group, the age of the oldest one.
    public var age_ms: Int

    package init(
        commands_per_second: Double,
        received_bytes_per_second: Double,
        sent_bytes_per_second: Double,
        time_share: Double,
        unread_bytes: Int,
        idle_ms: Int,
        age_ms: Int
    ) {
        self.commands_per_second = commands_per_second
        self.received_bytes_per_second = received_bytes_per_second
        self.sent_bytes_per_second = sent_bytes_per_second
        self.time_share = time_share
        self.unread_bytes = unread_bytes
        self.idle_ms = idle_ms
        self.age_ms = age_ms
    }
}

/// The first Redis connections, or groups of connections, in the requested order.
public struct ClientsDocument: Codable, Hashable, Sendable {
    /// The number of open connections that match the filters, including those that are not shown.
    public var connection_count: Int
    /// Empty if the connections are grouped.
    public var connections: [ClientConnectionDocument]
    /// Empty unless the connections are grouped.
    public var groups: [ClientGroupDocument]
    /// Nodes that are not included because they are down or did not respond.
    public var unreported_node_ids: [String]

    package init(
        connection_count: Int,
        connections: [ClientConnectionDocument],
        groups: [ClientGroupDocument],
        unreported_node_ids: [String]
    ) {
        self.connection_count = connection_count
        self.connections = connections
        self.groups = groups
        self.unreported_node_ids = unreported_node_ids
    }
}

/// Selects the connections that match all given fields. At least one field other than `node_id` is
/// required, and an empty `name` is not enough.
public struct CloseClientsRequestDocument: Codable, Hashable, Sendable {
    /// Close connections only on this node. By default, they are closed on all nodes.
    public var node_id: String?
    /// Select the connection with this number. Requires `node_id`.
    public var id: Int?
    /// Select the connection from this `ip:port`.
    public var address: String?
    /// Select the connections from this IP address.
    public var host: String?
    /// Select the connections with this name, as set by `CLIENT SETNAME`. An empty name selects
    /// those without a name.
    public var name: String?
    /// Select the connections of this user.
    public var user: String?
    /// Select the connections that have sent no command for longer than this many milliseconds.
    /// Subscribers, monitors and blocked clients are never selected, because they are meant to be
    /// silent.
    public var min_idle_ms: Int?

    /// Creates the document. The server validates the values.
    public init(
        node_id: String? = nil,
        id: Int? = nil,
        address: String? = nil,
        host: String? = nil,
        name: String? = nil,
        user: String? = nil,
        min_idle_ms: Int? = nil
    ) {
        self.node_id = node_id
        self.id = id
        self.address = address
        self.host = host
        self.name = name
        self.user = user
        self.min_idle_ms = min_idle_ms
    }
}

/// The result of closing connections.
public struct ClosedClientsDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `closed_clients`.
    public private(set) var object: String? = "closed_clients"
    /// The number of connections that were closed.
    public var closed_count: Int
    /// The number of connections that were still open after two seconds because their node is busy.
    /// They close as soon as the slow command has ended.
    public var pending_count: Int
    /// Nodes that are down or did not respond. Their connections may still be open.
    public var unreported_node_ids: [String]

    package init(closed_count: Int, pending_count: Int, unreported_node_ids: [String]) {
        self.closed_count = closed_count
        self.pending_count = pending_count
        self.unreported_node_ids = unreported_node_ids
    }
}
