/// A client asks for permission to stop some nodes (see "Maintenances" in ClusterEngine/DESIGN.md).
/// Its job waits, is granted, and ends.
///
/// The job succeeds when the maintenance is over, and fails when it has expired.
public struct MaintenanceRequest: Hashable, Sendable {
    /// The nodes to stop.
    public enum Scope: Hashable, Sendable {
        /// These nodes, in ascending order. The list is not empty.
        case nodes([NodeID])
        /// All nodes with this ``ClusterNode/host``.
        case host(String)
        /// All nodes with this ``ClusterNode/zone``.
        case zone(String)

        /// Whether the node is one of them.
        public func contains(_ node: ClusterNode) -> Bool {
            switch self {
            case .nodes(let ids): ids.contains(node.id)
            case .host(let name): node.host == name
            case .zone(let name): node.zone == name
            }
        }
    }

    /// The risk that the client accepts. Each case includes the ones before it.
    public enum Tolerance: UInt8, Hashable, Comparable, Sendable, CaseIterable {
        /// All slots are served and take writes.
        case none = 0
        /// A shard may refuse writes for lack of a replica.
        case refusedWrites = 1
        /// A shard may be without a primary, and the cluster without a quorum.
        case outage = 2

        /// Creates the tolerance that corresponds to the blocker codes which the client has
        /// overridden.
        public init(overriding codes: Set<Blocker.Code>) {
            self =
                codes.contains(.stopsServing)
                ? .outage : codes.contains(.stopsWrites) ? .refusedWrites : .none
        }

        /// The blocker code that a client overrides to accept this risk; nil for ``none``.
        public var override: Blocker.Code? {
            switch self {
            case .none: nil
            case .refusedWrites: .stopsWrites
            case .outage: .stopsServing
            }
        }

        public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    /// The nodes to stop. A host or a zone means the nodes that it has at the time of the grant.
    public let scope: Scope
    /// The client's name for itself, of at most ``ownerByteLimit`` bytes. A request with the same
    /// owner and scope as an open maintenance returns that maintenance. If the owner is empty, each
    /// request creates a new one.
    public var owner = ""
    /// How long after its request, its grant or its last renewal the maintenance expires. Default
    /// 15 min.
    public var timeToLive = Duration.seconds(900)
    /// Whether it ends when all its nodes have restarted and are in sync. If they restart while it
    /// waits, it is cancelled. Default true.
    public var endsOnRestart = true
    /// The risk that the client accepts. Default: ``Tolerance/none``.
    public var tolerance = Tolerance.none
    /// Whether an admin has asked for the window. Those of admins count separately towards
    /// ``openLimit``.
    public var isOfAdmin = false
    /// The processes that ran on the nodes of the scope when the request arrived.
    package var processes: [InSyncMember] = []

    /// The valid ``timeToLive`` in milliseconds: a second to a day.
    public static let timeToLiveRange: ClosedRange<Int64> = 1_000...86_400_000
    /// The maximum length in bytes of ``owner``, and of the name of a host or a zone.
    public static let ownerByteLimit = 255
    /// The most maintenances that wait or are granted. The limit leaves room for their handovers
    /// among the running jobs. Those of admins are counted separately, so that an operator cannot
    /// lock the admins out.
    public static let openLimit = 256

    /// Creates the request for ``Job/Kind/maintenance(_:)``, with the defaults.
    public init(_ scope: Scope) {
        if case .nodes(let ids) = scope {
            self.scope = .nodes(Set(ids).sorted())
        } else {
            self.scope = scope
        }
    }
}

extension MaintenanceRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }

    package var auditFields: AuditFields {
        let subject: (name: String, value: Any?) =
            switch scope {
            case .nodes(let ids): ("nodes", ids.map(\.short).joined(separator: ","))
            case .host(let name): ("host", name)
            case .zone(let name): ("zone", name)
            }
        return [
            ("ttl_ms", timeToLive.wholeMilliseconds), ("override", tolerance.override?.rawValue),
            ("owner", owner.isEmpty ? nil : owner), subject,
        ]
    }

    package func refusal(in state: ClusterState) -> ClusterError? {
        if let flaw { return flaw }
        if case .nodes(let ids) = scope, let id = ids.first(where: { state.nodes[$0] == nil }) {
            return .unknownNode(id)
        }
        guard state.nodes.contains(where: scope.contains) else {
            return .invalidArgument(
                pointer: scope.pointer,
                message: "no node has this label; see 'emberctl node list' (GET /v1/nodes)")
        }
        // Refuse a repeat if the scope has gained a node since the grant. Otherwise the client
        // would take the old grant as permission to stop the new node too.
        if let same = state.openMaintenance(of: self),
            !Set(state.members(in: scope)).isSubset(of: same.nodes)
        {
            return .conflictingJob(same.id)
        }
        let open = state.openMaintenances.filter { $0.request.isOfAdmin == isOfAdmin }
        guard open.count >= Self.openLimit, state.openMaintenance(of: self) == nil else {
            return nil
        }
        let message =
            "too many maintenance windows are open (\(open.count)); end some, or try again later"
        return .blocked([
            Blocker(code: .limitReached, subject: "cluster:\(state.id)", message: message)
        ])
    }

    package func isExcluded(by other: Job) -> Bool {
        guard other.status == .running, case .maintenance(let request) = other.kind else {
            return false
        }
        return !owner.isEmpty && request.owner == owner && request.scope == scope
    }

    package func didStart(_ id: JobID, in state: inout ClusterState) {
        guard let job = state.jobs[id] else { preconditionFailure("job \(id) has not started") }
        state.jobRecords.maintenances[id] = MaintenanceRecord(
            id: id, requestRevision: job.revision, renewalRevision: job.revision,
            renewedAt: job.createdAt)
        state.jobs.update(id) { $0.phase = .waiting }
    }

    /// The first field that is out of its range, as the API names it; nil if there is none.
    package var flaw: ClusterError? {
        let range = Self.timeToLiveRange
        let limit = Self.ownerByteLimit
        guard timeToLive >= .milliseconds(range.lowerBound),
            timeToLive <= .milliseconds(range.upperBound)
        else {
            return .invalidArgument(
                pointer: "/ttl_ms", message: "must be \(range.lowerBound) to \(range.upperBound)")
        }
        guard owner.utf8.count <= limit else {
            return .invalidArgument(pointer: "/owner", message: "must be at most \(limit) bytes")
        }
        switch scope {
        case .nodes(let ids) where !(1...ClusterState.nodeLimit).contains(ids.count):
            return .invalidArgument(
                pointer: "/node_ids", message: "must name 1 to \(ClusterState.nodeLimit) nodes")
        case .host(let name), .zone(let name):
            guard !(1...limit).contains(name.utf8.count) else { return nil }
            return .invalidArgument(pointer: scope.pointer, message: "must be 1 to \(limit) bytes")
        case .nodes: return nil
        }
    }
}

extension MaintenanceRequest.Scope {
    fileprivate var pointer: String {
        switch self {
        case .nodes: "/node_ids"
        case .host: "/host"
        case .zone: "/zone"
        }
    }
}

/// A change of an open maintenance.
public enum MaintenanceUpdate: Hashable, Sendable {
    /// The leader allows these processes to stop. Times are wall-clock milliseconds since 1970.
    case grant([InSyncMember], at: Int64)
    /// The time to live begins again.
    case renew(at: Int64)
}

extension MaintenanceUpdate: JobUpdate {
    package var name: String {
        if case .grant = self { "grant_maintenance" } else { "renew_maintenance" }
    }

    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }

    package var auditFields: AuditFields? {
        if case .grant = self { [("phase", "granted")] } else { [("action", "renew")] }
    }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        guard let maintenance = state.maintenance(id) else {
            return .refused(.unknownJob(id.description))
        }
        guard maintenance.isOpen else { return .refused(.jobEnded(id)) }
        var record = maintenance.record
        switch self {
        case .renew(let time): record.renewedAt = time
        case .grant(let processes, let time):
            guard record.grant == nil else { return .unchanged }
            if let refusal = state.refusal(ofGranting: maintenance) { return .refused(refusal) }
            record.grant = MaintenanceRecord.Grant(
                processes: processes, time: time, revision: index)
            record.renewedAt = time
            state.jobs.update(id) { $0.phase = .granted }
            state.jobs.update(id) { $0.blockers = [] }
            // Advance the revision. Other grants and autopilot steps are conditional on it, so
            // those that were planned without knowing of this grant are refused.
            state.revision = index
        }
        record.renewalRevision = index
        state.jobRecords.maintenances[id] = record
        state.jobs.update(id) { $0.revision = index }
        return .changed
    }
}

extension ClusterState {
    /// Returns an error if the window cannot be granted now. Checking the revision alone would miss
    /// a new job that is about to give one of the nodes work, because creating a job does not
    /// change the revision.
    fileprivate func refusal(ofGranting maintenance: Maintenance) -> ClusterError? {
        if let job = maintenance.nodes.lazy.compactMap(runningCopy).first {
            return .conflictingJob(job.id)
        }
        guard maintenance.request.tolerance < .outage else { return nil }
        if Mutant.grantGuardIgnored.isPlanted { return nil }
        if Mutant.grantedBeforeHandover.isPlanted { return nil }
        for node in maintenance.nodes.compactMap({ nodes[$0] }) where holdsKeys(node.shard) {
            if let failover = runningFailover(of: node.shard) {
                return .conflictingJob(failover.id)
            }
            if role(of: node.id) == .primary { return .otherPrimary(node.id) }
        }
        return nil
    }
}
