package import EmberCluster

// The byte layout of the commands in the Raft log: a kind number (u8), then the body. Logs are kept
// across upgrades, so the layout of a kind never changes, and a new layout gets a new number. Kinds
// from 32 on are in `ClusterCommand+Records.swift`.

/// The byte limit of a text in a command, such as a phase, key, name or message.
let commandTextLimit = 4_096
/// The most slot assignments in a command: one for each of the 16,384 slots.
private let assignmentLimit = HashSlot.count

extension ClusterCommand: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .updateNode(let id, let address): writer.kind(2, id, address)
        case .removeNode(let id): writer.kind(3, id)
        case .assignSlots(let assignments): writer.kind(4, list: assignments)
        case .unassignSlots(let slots, let shard):
            writer.kind(5, slots)
            writer.optional(shard)
        case .releaseSlots(let shard, let revision):
            writer.kind(6, shard)
            writer.varint(revision)
        case .bumpEpoch(let shard): writer.kind(7, shard)
        case .seal(let seal): writer.kind(8, seal)
        case .unseal(let nonce):
            writer.uint8(9)
            writer.uint64(nonce)
        case .createJob(let job) where job.purpose != nil: encodeRecord(into: &writer)
        case .createJob(let job): writer.kind(10, job)
        case .advanceJob(let id, let phase):
            writer.kind(11, id)
            writer.value(phase)
        case .endJob(let id, let status, let time):
            writer.kind(12, id, status)
            writer.signedVarint(time)
        case .once(let stamp, let change):
            writer.uint8(stamp.time == nil ? 13 : 30)
            writer.value(stamp)
            if let time = stamp.time { writer.signedVarint(time) }
            writer.value(change)
        case .labelNode(let id, let zone):
            writer.kind(14, id)
            writer.text(zone)
        case .preferVoting(let id, let preference): writer.kind(15, id, preference)
        case .readmitNode(let id, let nonce):
            writer.kind(16, id)
            writer.uint64(nonce)
        case .admitProcess(let process, let former): writer.kind(17, process, former)
        case .cancelJoin(let id, let nonce):
            writer.kind(22, id)
            writer.uint64(nonce)
        case .arriveNode(let id, let nonce):
            writer.kind(23, id)
            writer.uint64(nonce)
        case .blockJob(let id, let blockers):
            writer.kind(24, id)
            writer.list(blockers)
        case .found, .raiseLevel, .replicate, .setInSync, .failOver, .configure, .describeNode,
            .automate, .pauseSlots, .moveSlots, .resumeSlots, .openSlot, .closeSlot, .announceTLS,
            .formation, .expireLeases, .rejoinNode, .requested, .audit, .changeArchive,
            .changeClosure, .admitNode, .batch:
            encodeRecord(into: &writer)
        case .updateJob(let id, let update): update.encode(of: id, into: &writer)
        case .changeAccess(let change): change.encode(into: &writer)
        case .changeFunctions(let change): change.encode(into: &writer)
        case .guarded(let condition, let change): writer.kind(31, condition, change)
        }
    }

    /// Decodes a command. If it needs a newer feature level (format version) than the reader has,
    /// it is refused as an unknown kind, as an older binary would refuse it.
    package init(from reader: inout WireReader) throws(WireError) {
        let start = reader.offset
        let kind = try reader.uint8("command kind")
        try self.init(bodyOf: kind, from: &reader)
        guard level.number <= reader.level else {
            throw reader.error("command kind", .unknownKind(UInt64(kind)), at: start)
        }
    }

    private init(bodyOf kind: UInt8, from reader: inout WireReader) throws(WireError) {
        switch kind {
        case 2: self = .updateNode(try reader.value(), try reader.value())
        case 3: self = .removeNode(try reader.value())
        case 4: self = .assignSlots(try reader.list("assignments", limit: assignmentLimit))
        case 5: self = .unassignSlots(try reader.value(), from: try reader.optional("shard"))
        case 6: self = .releaseSlots(try reader.value(), upTo: try reader.counter("revision"))
        case 7: self = .bumpEpoch(try reader.value())
        case 8: self = .seal(try reader.value())
        case 9: self = .unseal(nonce: try reader.uint64("nonce"))
        case 10: self = .createJob(try reader.value())
        case 11:
            self = .advanceJob(try reader.value(), phase: try reader.value())
        case 12:
            self = .endJob(
                try reader.value(), try reader.value(), at: try reader.signedVarint("time"))
        case 13:
            let stamp: ProposalStamp = try reader.value()
            self = .once(stamp, try reader.change(except: [13, 30], "stamped twice"))
        case 30:
            var stamp: ProposalStamp = try reader.value()
            stamp.time = try reader.signedVarint("time")
            self = .once(stamp, try reader.change(except: [13, 30], "stamped twice"))
        case 14: self = .labelNode(try reader.value(), zone: try reader.zone())
        case 15: self = .preferVoting(try reader.value(), try reader.value())
        case 16: self = .readmitNode(try reader.value(), nonce: try reader.uint64("nonce"))
        case 17: self = .admitProcess(try reader.value(), after: try reader.value())
        case 31:
            let condition: Precondition = try reader.value()
            self = .guarded(condition, try reader.change(except: [13, 30, 31, 56], "not bare"))
        case 22: self = .cancelJoin(try reader.value(), nonce: try reader.uint64("nonce"))
        case 23: self = .arriveNode(try reader.value(), nonce: try reader.uint64("nonce"))
        case 24:
            self = .blockJob(
                try reader.value(),
                try reader.list("blockers", limit: JobBlocker.countLimit))
        default:
            guard kind >= 32 else {
                throw reader.error("command kind", .unknownKind(UInt64(kind)))
            }
            self = try reader.record("command") { (reader) throws(WireError) in
                try Self(kind: kind, from: &reader)
            }
        }
    }
}

extension WireReader {
    /// Reads a command that is wrapped in another one. Its kind is checked first, so that hostile
    /// input cannot nest commands without limit. A batch is never wrapped.
    mutating func change(
        except kinds: [UInt8], _ fault: String
    ) throws(WireError) -> ClusterCommand {
        var ahead = self
        let kind = try ahead.uint8("command kind")
        guard !kinds.contains(kind) else { throw error("change", .malformed(fault)) }
        guard kind != 62 else { throw error("change", .malformed("a batch is never wrapped")) }
        return try value()
    }
}

extension ProposalClient: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(member)
        writer.varint(process)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            member: try reader.counter("member"), process: try reader.counter("process"))
    }
}

extension ProposalStamp: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(client)
        writer.varint(sequence)
        writer.varint(answeredBelow)
        writer.varint(since)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            client: try reader.value(), sequence: try reader.counter("sequence"),
            answeredBelow: try reader.counter("answered below"),
            since: try reader.counter("since"))
    }
}

// The byte layout of a request's condition that an object is still at one of the given revisions:
//
// Precondition := cluster, revisions, then 0 for the topology, 1 node, 2 shard, 3 job, 4 user,
// 5 token, 6 library or 7 for the spec.
extension Precondition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(cluster)
        writer.list(revisions) { $0.varint($1) }
        switch subject {
        case .topology: writer.uint8(0)
        case .node(let id): writer.kind(1, id)
        case .shard(let id): writer.kind(2, id)
        case .job(let id): writer.kind(3, id)
        case .user(let name): writer.kind(4, text: name)
        case .token(let name): writer.kind(5, text: name)
        case .library(let name): writer.kind(6, text: name)
        case .spec: writer.uint8(7)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let cluster: ClusterID = try reader.value()
        let count = try reader.count("revisions", limit: Self.revisionLimit)
        var revisions: [Revision] = []
        for _ in 0..<count { revisions.append(try reader.counter("revision")) }
        let subject: Subject
        switch try reader.uint8("subject") {
        case 0: subject = .topology
        case 1: subject = .node(try reader.value())
        case 2: subject = .shard(try reader.value())
        case 3: subject = .job(try reader.value())
        case 4: subject = .user(try reader.text("user", limit: User.nameByteLimit))
        case 5: subject = .token(try reader.text("token", limit: User.nameByteLimit))
        case 6: subject = .library(try reader.text("library", limit: FunctionLibrary.nameByteLimit))
        case 7: subject = .spec
        case let kind: throw reader.error("subject", .unknownKind(UInt64(kind)))
        }
        self.init(cluster: cluster, subject: subject, revisions: revisions)
    }
}

extension NodeAdmission: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(address)
        writer.value(slots)
        writer.uint64(nonce)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), address: try reader.value(), slots: try reader.value(),
            nonce: try reader.uint64("nonce"))
    }
}

// NodeProfile := boot, place, zone, host label, client address, optional TLS ports
extension NodeProfile: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(boot)
        writer.value(self.place)
        writer.text(zone)
        writer.text(hostLabel)
        writer.value(clientAddress)
        writer.optional(tls)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(boot: try reader.value(), place: try reader.value())
        zone = try reader.zone()
        hostLabel = try reader.hostLabel()
        clientAddress = try reader.value()
        tls = try reader.optional("TLS ports")
    }
}

extension SlotAssignment: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.value(slots)
        writer.optionalCounter(expectedEpoch?.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            shard: try reader.value(), slots: try reader.value(),
            expectedEpoch: try reader.optionalCounter("expected epoch").map(ShardEpoch.init))
    }
}

extension ClusterSeal: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(target)
        writer.value(contact)
        writer.uint64(nonce)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            target: try reader.value(), contact: try reader.value(),
            nonce: try reader.uint64("nonce"))
    }
}

extension ApplyOutcome: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .changed: writer.uint8(0)
        case .unchanged: writer.uint8(1)
        case .job(let id): writer.kind(2, id)
        case .refused(let error): writer.kind(3, error)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("outcome") {
        case 0: self = .changed
        case 1: self = .unchanged
        case 2: self = .job(try reader.value())
        case 3: self = .refused(try reader.value())
        case let kind: throw reader.error("outcome", .unknownKind(UInt64(kind)))
        }
    }
}
