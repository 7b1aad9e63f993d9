// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// One reason why a maintenance waits.
public struct MaintenanceBlockerDocument: Codable, Hashable, Sendable {
    /// The node that is still needed, as `host:port`.
    public var address: String
    /// For people.
    public var message: String

    package init(address: String, message: String) {
        self.address = address
        self.message = message
    }
}

/// The nodes that were asked for. It has exactly one member.
public struct MaintenanceScopeDocument: Codable, Hashable, Sendable {
    /// Node ids.
    public var nodes: [String]?
    /// A `host_label`.
    public var host: String?
    /// The name of a zone.
    public var zone: String?

    package init(nodes: [String]? = nil, host: String? = nil, zone: String? = nil) {
        self.nodes = nodes
        self.host = host
        self.zone = zone
    }
}

/// The permission to stop some nodes, or the wait for it. It is also an operation, with the same
/// id.
public struct MaintenanceWindowDocument: Codable, Hashable, Sendable {
    /// Also the id of its operation.
    public var id: String
    /// The nodes may stop only while it is `granted`. `ended`, `expired` and `cancelled` are final.
    public var state: String
    /// The person or program that holds it.
    public var owner: String
    /// As in the request, with nodes by id.
    public var scope: MaintenanceScopeDocument
    /// The members that it covers. The grant fixes those of a host or a zone.
    public var nodes: [String]
    /// It expires so long after its request, its grant or its last renewal.
    public var ttl_ms: Int64
    /// Whether it ends by itself when all its nodes run as new processes and are in sync.
    public var end_on_restart: Bool
    /// The risks that its request has accepted. `stops_serving` includes `stops_writes`.
    public var overrides: [String]
    /// Time on the clock of the node that received the request.
    public var created_at: String
    /// Missing unless it was granted.
    public var granted_at: String?
    /// Missing once it is over. The leader measures `ttl_ms` on its own clock, so it never expires
    /// early.
    public var expires_at: String?
    /// Missing while it waits or is granted.
    public var ended_at: String?
    /// Why it waits. Empty in any other state, and while only handovers are left.
    public var blockers: [MaintenanceBlockerDocument]

    package init(
        id: String,
        state: String,
        owner: String,
        scope: MaintenanceScopeDocument,
        nodes: [String],
        ttl_ms: Int64,
        end_on_restart: Bool,
        overrides: [String],
        created_at: String,
        granted_at: String? = nil,
        expires_at: String? = nil,
        ended_at: String? = nil,
        blockers: [MaintenanceBlockerDocument] = []
    ) {
        self.id = id
        self.state = state
        self.owner = owner
        self.scope = scope
        self.nodes = nodes
        self.ttl_ms = ttl_ms
        self.end_on_restart = end_on_restart
        self.overrides = overrides
        self.created_at = created_at
        self.granted_at = granted_at
        self.expires_at = expires_at
        self.ended_at = ended_at
        self.blockers = blockers
    }
}

/// A page of maintenance windows, the newest first.
public struct MaintenanceWindowListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var maintenance_windows: [MaintenanceWindowDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(maintenance_windows: [MaintenanceWindowDocument], next_page_token: String? = nil) {
        self.maintenance_windows = maintenance_windows
        self.next_page_token = next_page_token
    }
}

/// The nodes that are to stop. Give exactly one of `nodes`, `host` and `zone`.
public struct MaintenanceWindowRequestDocument: Codable, Hashable, Sendable {
    /// The nodes that are to stop, by id or by address.
    public var nodes: [String]?
    /// All nodes with this `host_label`.
    public var host: String?
    /// All nodes of this zone.
    public var zone: String?
    /// A name for the person or program that holds it. Two clients must not share it. Without it
    /// each request is another maintenance, which shows the caller as its owner.
    public var owner: String?
    /// It expires so long after its request, its grant or its last renewal. Left out, it is 15
    /// minutes.
    public var ttl_ms: Int64?
    /// Whether it ends by itself when all its nodes run as new processes and are in sync. Left out,
    /// it is `true`.
    public var end_on_restart: Bool?

    /// Creates the document. The server validates the values.
    public init(
        nodes: [String]? = nil,
        host: String? = nil,
        zone: String? = nil,
        owner: String? = nil,
        ttl_ms: Int64? = nil,
        end_on_restart: Bool? = nil
    ) {
        self.nodes = nodes
        self.host = host
        self.zone = zone
        self.owner = owner
        self.ttl_ms = ttl_ms
        self.end_on_restart = end_on_restart
    }
}
