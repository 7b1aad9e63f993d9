import EmberCluster

// The byte layouts of maintenance windows: their requests, updates and records:
//
// MaintenanceRequest   scope, text owner, varint time to live in ms, bool ends on restart,
//                    u8 tolerance, bool is of admin, list of processes (not in build 5dd1be41)
// Scope              0 list of nodes | 1 text host | 2 text zone
// MaintenanceUpdate  0 list of processes, time | 1 time
// MaintenanceRecord  job id, varint request, varint renewal, time, optional grant
// Grant              list of processes, time, varint revision

extension MaintenanceRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch scope {
        case .nodes(let ids): writer.kind(0, list: ids)
        case .host(let name):
            writer.uint8(1)
            writer.text(name)
        case .zone(let name):
            writer.uint8(2)
            writer.text(name)
        }
        writer.text(owner)
        writer.varint(UInt64(truncatingIfNeeded: timeToLive.wholeMilliseconds))
        writer.bool(endsOnRestart)
        writer.uint8(tolerance.rawValue)
        writer.bool(isOfAdmin)
        writer.list(processes)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let start = reader.offset
        let scope: Scope
        switch try reader.uint8("scope") {
        case 0: scope = .nodes(try reader.list("nodes", limit: ClusterState.nodeLimit))
        case 1: scope = .host(try reader.text("host", limit: Self.ownerByteLimit))
        case 2: scope = .zone(try reader.text("zone", limit: Self.ownerByteLimit))
        case let kind: throw reader.error("scope", .unknownKind(UInt64(kind)))
        }
        self.init(scope)
        guard self.scope == scope else {
            throw reader.error("nodes", .malformed("not ascending"), at: start)
        }
        owner = try reader.text("owner", limit: Self.ownerByteLimit)
        timeToLive = try reader.duration("time to live", limit: Self.timeToLiveRange.upperBound)
        endsOnRestart = try reader.bool("ends on restart")
        tolerance = try reader.choice("tolerance")
        isOfAdmin = try reader.bool("is of admin")
        if !reader.endsEarly() { processes = try reader.processes() }
        if let flaw { throw reader.error("maintenance", .malformed("\(flaw)"), at: start) }
    }
}

extension MaintenanceUpdate: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .grant(let processes, let time):
            writer.kind(0, list: processes)
            writer.signedVarint(time)
        case .renew(let time):
            writer.uint8(1)
            writer.signedVarint(time)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("maintenance update") {
        case 0: self = .grant(try reader.processes(), at: try reader.signedVarint("granted at"))
        case 1: self = .renew(at: try reader.signedVarint("renewed at"))
        case let kind: throw reader.error("maintenance update", .unknownKind(UInt64(kind)))
        }
    }
}

extension MaintenanceRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(requestRevision)
        writer.varint(renewalRevision)
        writer.signedVarint(renewedAt)
        writer.optional(grant)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), requestRevision: try reader.counter("request"),
            renewalRevision: try reader.counter("renewal"),
            renewedAt: try reader.signedVarint("renewed at"))
        grant = try reader.optional("grant")
    }
}

extension MaintenanceRecord.Grant: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(processes)
        writer.signedVarint(time)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            processes: try reader.processes(), time: try reader.signedVarint("granted at"),
            revision: try reader.counter("grant"))
    }
}

extension WireReader {
    fileprivate mutating func processes() throws(WireError) -> [InSyncMember] {
        try list("processes", limit: ClusterState.nodeLimit, elementByteCountMin: NodeID.byteCount)
    }
}
