/// The status of a maintenance.
public enum MaintenanceStatus: String, Hashable, Sendable, CaseIterable {
    /// Its nodes must not stop yet.
    case waiting
    /// Its nodes may stop.
    case granted
    /// Its owner has ended it, or its nodes have restarted and are in sync.
    case ended
    /// It was not renewed in time.
    case expired
    /// It was taken back.
    case cancelled

    /// Whether it waits or is granted.
    public var isOpen: Bool { self == .waiting || self == .granted }
}

/// The body of `POST /v1/maintenances`. It has exactly one of `nodes`, `host` and `zone`.
public struct MaintenanceRequestDocument: Codable, Hashable, Sendable {
    /// The nodes that are to stop, by id or by address.
    public var nodes: [String]?
    /// All nodes with this `host_label` are to stop.
    public var host: String?
    /// All nodes of this zone are to stop.
    public var zone: String?
    /// A name for the person or program that holds it. By default the caller.
    public var owner: String?
    /// It expires so long after its request, its grant or its last renewal. By default 15 minutes.
    public var ttl_ms: Int64?
    /// Whether it ends when its nodes have restarted and are in sync. By default true.
    public var end_on_restart: Bool?

    /// Nil stands for the default.
    public init(
        nodes: [String]? = nil, host: String? = nil, zone: String? = nil, owner: String? = nil,
        ttl_ms: Int64? = nil, end_on_restart: Bool? = nil
    ) {
        self.nodes = nodes
        self.host = host
        self.zone = zone
        self.owner = owner
        self.ttl_ms = ttl_ms
        self.end_on_restart = end_on_restart
    }
}

/// The nodes that a maintenance was asked for. It has exactly one member.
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

/// One reason why a maintenance is not granted yet.
public struct MaintenanceObstacleDocument: Codable, Hashable, Sendable {
    /// The node that it is about, as `host:port`.
    public var address: String
    /// For people.
    public var message: String

    package init(address: String, message: String) {
        self.address = address
        self.message = message
    }
}

/// The permission to stop some nodes, or the wait for it.
public struct MaintenanceDocument: Codable, Hashable, Sendable {
    /// Also the id of its operation.
    public var id: String
    /// A ``MaintenanceStatus``.
    public var status: String
    /// The person or program that holds it.
    public var owner: String
    /// As in the request, with nodes by id.
    public var scope: MaintenanceScopeDocument
    /// The ids of the members that it covers now.
    public var nodes: [String]
    /// It expires so long after its request, its grant or its last renewal.
    public var ttl_ms: Int64
    /// Whether it ends when its nodes have restarted and are in sync.
    public var end_on_restart: Bool
    /// The harm that its request has accepted: `stops_writes`, `stops_serving`.
    public var overrides: [String]
    /// As the node that took the request read its clock.
    public var created_at: String
    /// Missing unless it was granted.
    public var granted_at: String?
    /// Missing once it is over.
    public var expires_at: String?
    /// Missing while it is open.
    public var ended_at: String?
    /// Why it waits. Empty in any other status.
    public var obstacles: [MaintenanceObstacleDocument] = []

    package init(
        id: String, status: String, owner: String, scope: MaintenanceScopeDocument, nodes: [String],
        ttl_ms: Int64, end_on_restart: Bool, overrides: [String], created_at: String
    ) {
        self.id = id
        self.status = status
        self.owner = owner
        self.scope = scope
        self.nodes = nodes
        self.ttl_ms = ttl_ms
        self.end_on_restart = end_on_restart
        self.overrides = overrides
        self.created_at = created_at
    }

    package var isWaiting: Bool { status == MaintenanceStatus.waiting.rawValue }
    package var isGranted: Bool { status == MaintenanceStatus.granted.rawValue }
    package var isOpen: Bool { isWaiting || isGranted }
}

extension MaintenanceDocument: OperationDetails {
    package var picture: [String] {
        ["\(status), for \(owner)" + (expires_at.map { ", until \($0)" } ?? "")]
    }
}

/// A page of maintenances, the newest first.
public struct MaintenanceListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var maintenances: [MaintenanceDocument]
    /// Null on the last page.
    @Nullable public var next_page_token: String?

    package init(maintenances: [MaintenanceDocument], next_page_token: String?) {
        self.maintenances = maintenances
        self.next_page_token = next_page_token
    }
}
