package import EmberCluster

// The byte layouts of what the cluster's automatic actions depend on: a node's labels and ports,
// pauses of the automation, failovers that were skipped, and outages:
//
// NodeDescription    optional u8 promotion rule, optional text zone; then, if one of them is
//                    there, optional text host, optional bool is leaving; then in the same way
//                    optional sentinel ports, optional client address
// AutomationPause    u8 scope, text reason, text created by, signed varint created at, expires at
// SkippedFailover    varint id, shard, primary, varint primary since, u8 reason, list of
//                    candidates, signed varint time; then, if one of them is not the default,
//                    u8 cause, 1 if acknowledged
// Outage             shard, varint primary since, u8 kind, signed varint time
// AutomationChange   u8 kind: 0 pause, 1 resume, 2 skip, 3 acknowledge, 4 report, 5 specify,
//                    6 diagnose, 7 note failures, 8 adapt lease, 9 report keys,
//                    20 report unclean restart, 21 confirm switch; then its subject
//
// Build 5dd1be41 writes the sentinel ports without the flag of an optional, and no client address.
// Its diagnoses lack the client problems, and its failures the stopped nodes.

/// The byte limit of a text that names a client. A client's address is far shorter.
private let clientByteLimit = 4_096

extension NodeDescription: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.bool(promotion != nil)
        if let promotion { writer.uint8(promotion.rawValue) }
        writer.optionalText(zone)
        guard hasExtraFields else { return }
        writer.optionalText(host)
        writer.bool(isLeaving != nil)
        if let isLeaving { writer.bool(isLeaving) }
        guard sentinelPorts != nil || clientAddress != nil else { return }
        writer.optional(sentinelPorts)
        writer.optional(clientAddress)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        if try reader.bool("promotion rule") { promotion = try reader.choice("promotion rule") }
        if try reader.bool("zone") { zone = try reader.zone() }
        guard reader.remaining > 0 else { return }
        if try reader.bool("host label") { host = try reader.hostLabel() }
        if try reader.bool("is leaving") { isLeaving = try reader.bool("is leaving") }
        try reader.refuseDefaults("host label", !hasExtraFields)
        guard reader.remaining > 0 else { return }
        // The present layout has 2 bytes here, or at least 6.
        if reader.isEarlierLayout(if: reader.remaining == 4) {
            sentinelPorts = try reader.value(as: SentinelPorts.self)
            return
        }
        sentinelPorts = try reader.optional("sentinel ports")
        clientAddress = try reader.optional("client address")
        try reader.refuseDefaults("sentinel ports", sentinelPorts == nil && clientAddress == nil)
    }
}

extension AutomationPause: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(id.rawValue)
        writer.text(reason)
        writer.text(createdBy)
        writer.signedVarint(createdAt)
        writer.signedVarint(expiresAt)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("scope"),
            reason: try reader.text("reason", limit: Self.reasonByteLimit),
            createdBy: try reader.text("created by", limit: clientByteLimit),
            createdAt: try reader.signedVarint("created at"),
            expiresAt: try reader.signedVarint("expires at"))
    }
}

extension SkippedFailover: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.value(shard)
        writer.value(primary)
        writer.varint(primarySince)
        writer.uint8(reason.rawValue)
        writer.list(candidates)
        writer.signedVarint(at)
        guard cause != .leaseExpired || isAcknowledged else { return }
        writer.uint8(cause.rawValue)
        writer.bool(isAcknowledged)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id = try reader.counter("skipped failover")
        let shard: ShardID = try reader.value()
        let primary: NodeID = try reader.value()
        let since = try reader.counter("primary since")
        let reason: Reason = try reader.choice("reason")
        let candidates: [FailoverCandidate] = try reader.list(
            "candidates", limit: FailoverAccount.candidateLimit)
        let time = try reader.signedVarint("time")
        let isShort = reader.remaining == 0
        self.init(
            shard: shard, primary: primary, primarySince: since, reason: reason,
            cause: isShort ? .leaseExpired : try reader.choice("cause"), candidates: candidates,
            at: time)
        self.id = id
        if isShort { return }
        isAcknowledged = try reader.bool("is acknowledged")
        guard cause != .leaseExpired || isAcknowledged else {
            throw reader.error("cause", .malformed("it says nothing"))
        }
    }
}

extension Outage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(primarySince)
        writer.uint8(kind.rawValue)
        writer.signedVarint(noticedAt)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.value(), primarySince: try reader.counter("primary since"),
            try reader.choice("kind"), noticedAt: try reader.signedVarint("time"))
    }
}

extension AutomationChange: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .pause(let pause): writer.kind(0, pause)
        case .resume(let scope):
            writer.uint8(1)
            writer.uint8(scope.rawValue)
        case .skip(let skipped): writer.kind(2, skipped)
        case .acknowledge(let id): writer.kind(3, varint: id)
        case .diagnose(let impairments, let clocks, let links, let clients):
            writer.kind(6, list: impairments)
            writer.list(clocks)
            writer.list(links)
            writer.list(clients)
        case .report(let outages): writer.kind(4, list: outages)
        case .specify(let spec):
            writer.uint8(5)
            writer.optional(spec)
        case .noteFailures(let nodes, let stopped, let time):
            writer.kind(7, list: nodes)
            writer.list(stopped)
            writer.signedVarint(time)
        case .adaptLease(let length):
            writer.uint8(8)
            writer.leaseLength(length)
        case .reportKeys(let report): writer.kind(9, report)
        case .reportUncleanRestart(let restart): writer.kind(20, restart)
        case .confirmSwitch(let confirmed, let since):
            writer.kind(21, varint: since)
            writer.value(confirmed)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("automation change") {
        case 0: self = .pause(try reader.value())
        case 1: self = .resume(try reader.choice("scope"))
        case 2: self = .skip(try reader.value())
        case 3: self = .acknowledge(try reader.counter("failover"))
        case 4: self = .report(try reader.list("outages", limit: ClusterState.nodeLimit))
        case 5: self = .specify(try reader.optional("spec"))
        case 6:
            self = .diagnose(
                try reader.list("impairments", limit: ClusterState.nodeLimit),
                clocks: try reader.list("clocks", limit: ClusterState.nodeLimit),
                links: try reader.list("cut links", limit: CutLink.countLimit),
                clients: reader.endsEarly()
                    ? [] : try reader.list("client problems", limit: ClusterState.nodeLimit))
        case 7:
            self = .noteFailures(
                try reader.list("failing nodes", limit: ClusterState.nodeLimit),
                stopped: reader.isEarlierLayout(if: reader.hasOnlyTimeLeft)
                    ? [] : try reader.list("stopped nodes", limit: ClusterState.nodeLimit),
                at: try reader.signedVarint("time"))
        case 8: self = .adaptLease(try reader.leaseLength())
        case 9: self = .reportKeys(try reader.value())
        case 20: self = .reportUncleanRestart(try reader.value())
        case 21:
            let since = try reader.counter("primary since")
            self = .confirmSwitch(try reader.value(), primarySince: since)
        case let kind: throw reader.error("automation change", .unknownKind(UInt64(kind)))
        }
    }
}

extension WireReader {
    /// Whether the rest of the record is a single time.
    fileprivate var hasOnlyTimeLeft: Bool {
        canRead { (reader) throws(WireError) in
            _ = try reader.signedVarint("time")
            try reader.finish()
        }
    }
}
