// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The nodes that the request selected. Exactly one field is present.
public struct MaintenanceScopeDocument: Codable, Hashable, Sendable {
    /// Node IDs.
    public var node_ids: [String]?
    /// A `host_label`.
    public var host: String?
    /// The name of a zone.
    public var zone: String?

    package init(node_ids: [String]? = nil, host: String? = nil, zone: String? = nil) {
        self.node_ids = node_ids
        self.host = host
        self.zone = zone
    }
}

/// A requested or granted permission to stop nodes. Each window is also an operation with the same
/// ID.
public struct MaintenanceWindowDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `maintenance_window`.
    public private(set) var object: String? = "maintenance_window"
    /// The window's ID, which is also its operation ID.
    public var id: String
    /// The state of a maintenance window. Stop the nodes only while it is `granted`. The states
    /// `ended`, `expired` and `cancelled` are final.
    public var state: String
    /// The person or script that holds the window.
    public var owner: String
    /// The nodes, host or zone from the request. Nodes appear as IDs.
    public var scope: MaintenanceScopeDocument
    /// The nodes that the window covers. For a host or zone, the list is fixed when the window is
    /// granted.
    public var node_ids: [String]
    /// How long until the window expires, counted from when it was requested, granted or last
    /// renewed.
    public var ttl_ms: Int64
    /// Whether the window ends automatically once all its nodes have restarted and are back in
    /// sync.
    public var end_on_restart: Bool
    /// The risks that the request accepted. `stops_serving` includes `stops_writes`.
    public var overrides: [String]
    /// The creation time, by the clock of the node that received the request.
    public var created_at: String
    /// When the window was granted. Omitted if it has not been granted.
    public var granted_at: String?
    /// When the window expires. Omitted once it is over. The leader measures `ttl_ms` on its own
    /// clock, so a window never expires early.
    public var expires_at: String?
    /// When the window ended. Omitted while it is waiting or granted.
    public var ended_at: String?
    /// The reasons why the window is still waiting. Empty in other states, and when it is only
    /// waiting for handovers to finish.
    public var blockers: [BlockerDocument]

    package init(
        id: String,
        state: String,
        owner: String,
        scope: MaintenanceScopeDocument,
        node_ids: [String],
        ttl_ms: Int64,
        end_on_restart: Bool,
        overrides: [String],
        created_at: String,
        granted_at: String? = nil,
        expires_at: String? = nil,
        ended_at: String? = nil,
        blockers: [BlockerDocument] = []
    ) {
        self.id = id
        self.state = state
        self.owner = owner
        self.scope = scope
        self.node_ids = node_ids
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

/// A page of maintenance windows, newest first.
public struct MaintenanceWindowListDocument: Codable, Hashable, Sendable {
    /// The items on this page, up to `page_size`.
    public var maintenance_windows: [MaintenanceWindowDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(maintenance_windows: [MaintenanceWindowDocument], next_page_token: String? = nil) {
        self.maintenance_windows = maintenance_windows
        self.next_page_token = next_page_token
    }
}

/// A request for permission to stop nodes. Set exactly one of `node_ids`, `host` and `zone`.
public struct MaintenanceWindowRequestDocument: Codable, Hashable, Sendable {
    /// The nodes that you want to stop, by ID or address.
    public var node_ids: [String]?
    /// Selects all nodes with this `host_label`.
    public var host: String?
    /// Selects all nodes in this zone.
    public var zone: String?
    /// A name for the person or script that holds the window. Each client must use its own name. If
    /// you omit it, every request creates a new window, with the caller shown as the owner.
    public var owner: String?
    /// How long until the window expires, counted from when it was requested, granted or last
    /// renewed. Defaults to 15 minutes.
    public var ttl_ms: Int64?
    /// Whether the window ends automatically once all its nodes have restarted and are back in
    /// sync. A window that still waits is cancelled when its nodes restart. Defaults to true.
    public var end_on_restart: Bool?

    /// Creates the document. The server validates the values.
    public init(
        node_ids: [String]? = nil,
        host: String? = nil,
        zone: String? = nil,
        owner: String? = nil,
        ttl_ms: Int64? = nil,
        end_on_restart: Bool? = nil
    ) {
        self.node_ids = node_ids
        self.host = host
        self.zone = zone
        self.owner = owner
        self.ttl_ms = ttl_ms
        self.end_on_restart = end_on_restart
    }
}
