import EmberCluster

// The byte layouts of the Raft log's commands with kind numbers from 32 on. The number is followed
// by a length-prefixed record, so that a later version can add fields:
//   32 found         founder, address, feature level, and a lease length if it names one or has a
//                    tail; tagged: 1 durability, 2 shares entries
//   33 raise level   feature level, varint seen; tagged: 1 shares entries
//   34 admit node    admission, varint level; tagged: 1 node profile
//   35 replicate     node, shard, optional varint epoch
//   36 set in-sync   shard, varint primary since, list of in-sync members
//   37 fail over     failover
//   38 configure     settings change
//   39 describe node node, node description
//   40 automate      automation change
//   41 pause slots   slot pause
//   42 move slots    varint pause
//   43 resume slots  varint pause
//   46 open slot     job
//   47 close slot    slot closing
//   48 expire leases varint revision
//   49 rejoin node   node, address, nonce u64
//   51 to 55         users and tokens: `AccessCodecs.swift`
//   56 requested     change origin, command
//   57 audit         list of records, each an audit record
//   59 create job    job record, with a purpose
//   61 announce TLS  node, optional TLS ports
//   62 batch         list of commands
//   68 formation     formation step
//   80 and 81        function libraries: `FunctionCodecs.swift`
//   82 archive       archive change
//   90 closure       closure change
// The others are updates of jobs: `JobCodecs.swift`.

extension ClusterCommand {
    /// Encodes a command whose kind number is 32 or higher, as that number and a record.
    func encodeRecord(into writer: inout WireWriter) {
        switch self {
        case .found, .raiseLevel, .rejoinNode, .admitNode: encodeMembership(into: &writer)
        case .expireLeases(let revision): writer.record(kind: 48) { $0.varint(revision) }
        case .replicate(let node, let shard, let epoch):
            writer.record(kind: 35) { writer in
                writer.value(node)
                writer.value(shard)
                writer.optionalCounter(epoch?.rawValue)
            }
        case .setInSync(let shard, let since, let members):
            writer.record(kind: 36) { writer in
                writer.value(shard)
                writer.varint(since)
                writer.list(members)
            }
        case .failOver(let failover): writer.record(kind: 37) { $0.value(failover) }
        case .configure(let change): writer.record(kind: 38) { $0.value(change) }
        case .describeNode(let node, let description):
            writer.record(kind: 39) { writer in
                writer.value(node)
                writer.value(description)
            }
        case .automate(let change): writer.record(kind: 40) { $0.value(change) }
        case .pauseSlots(let pause): writer.record(kind: 41) { $0.value(pause) }
        case .moveSlots(let pause): writer.record(kind: 42) { $0.varint(pause) }
        case .resumeSlots(let pause): writer.record(kind: 43) { $0.varint(pause) }
        case .batch(let parts): writer.record(kind: 62) { $0.list(parts) }
        case .formation(let step): writer.record(kind: 68) { $0.value(step) }
        case .requested(let origin, let change):
            writer.record(kind: 56) { writer in
                writer.value(origin)
                writer.value(change)
            }
        case .audit(let records): writer.record(kind: 57) { $0.records(records) }
        case .announceTLS(let node, let ports):
            writer.record(kind: 61) { writer in
                writer.value(node)
                writer.optional(ports)
            }
        case .createJob(let job): writer.record(kind: 59) { $0.value(JobRecord(job)) }
        case .openSlot(let job): writer.record(kind: 46) { $0.value(job) }
        case .changeArchive(let change): writer.record(kind: 82) { $0.value(change) }
        case .changeClosure(let change): writer.record(kind: 90) { $0.value(change) }
        case .closeSlot(let closing): writer.record(kind: 47) { $0.value(closing) }
        default: preconditionFailure("\(name) has no record")
        }
    }

    /// Decodes the record of a command whose kind number is 32 or higher.
    init(kind: UInt8, from reader: inout WireReader) throws(WireError) {
        switch kind {
        case 32...34, 49: self = try Self(membership: kind, from: &reader)
        case 48: self = .expireLeases(before: try reader.counter("revision"))
        case 35:
            self = .replicate(
                try reader.value(), try reader.value(),
                expecting: try reader.optionalCounter("epoch").map(ShardEpoch.init))
        case 36:
            self = .setInSync(
                try reader.value(), primarySince: try reader.counter("primary since"),
                try reader.inSyncMembers())
        case 37: self = .failOver(try reader.value())
        case 38: self = .configure(try reader.value())
        case 39: self = .describeNode(try reader.value(), try reader.value())
        case 61: self = .announceTLS(try reader.value(), try reader.optional("TLS ports"))
        case 40: self = .automate(try reader.value())
        case 41: self = .pauseSlots(try reader.value())
        case 42: self = .moveSlots(try reader.counter("pause"))
        case 43: self = .resumeSlots(try reader.counter("pause"))
        case 46: self = .openSlot(try reader.value())
        case 47: self = .closeSlot(try reader.value())
        case 51...55:
            self = .changeAccess(try AccessChange(kind: kind, from: &reader))
        case 80...81:
            self = .changeFunctions(try FunctionChange(kind: kind, from: &reader))
        case 82: self = .changeArchive(try reader.value())
        case 90: self = .changeClosure(try reader.value())
        case 56:
            self = .requested(
                try reader.value(), try reader.change(except: [13, 30, 56], "not bare"))
        case 59:
            let job = try reader.value(as: JobRecord.self).job
            guard job.purpose != nil else {
                throw reader.error(
                    "purpose", .malformed("this field is required for this type of operation"))
            }
            self = .createJob(job)
        case 62: self = .batch(try reader.batch())
        case 68: self = .formation(try reader.value())
        case 57: self = .audit(try reader.records("audit", limit: AuditRecord.batchLimit))
        default: self = try Self(jobUpdate: kind, from: &reader)
        }
    }
}

// The commands that decide who is a member, and which formats the members must read.
extension ClusterCommand {
    private func encodeMembership(into writer: inout WireWriter) {
        switch self {
        case .found(let founder, let address, let level, let lease, let durability, let shares):
            writer.record(kind: 32) { writer in
                writer.value(founder)
                writer.value(address)
                writer.value(level)
                writer.firstSettings(lease: lease, durability: durability, sharesEntries: shares)
            }
        case .raiseLevel(let level, let seen, let shares):
            writer.record(kind: 33) { writer in
                writer.value(level)
                writer.varint(seen)
                writer.tagged(1, flag: shares)
            }
        case .rejoinNode(let node, let address, let nonce):
            writer.record(kind: 49) { writer in
                writer.value(node)
                writer.value(address)
                writer.uint64(nonce)
            }
        case .admitNode(let admission):
            writer.record(kind: 34) { writer in
                writer.value(admission)
                writer.varint(UInt64(admission.level))
                writer.tagged(1, admission.profile)
            }
        default: preconditionFailure("\(name) is not about membership")
        }
    }

    private init(membership kind: UInt8, from reader: inout WireReader) throws(WireError) {
        switch kind {
        case 32:
            self = .found(
                founder: try reader.value(), address: try reader.value(), at: try reader.value(),
                lease: try reader.trailingLeaseLength(),
                durability: try reader.tagged(1, "durability"),
                sharesEntries: try reader.taggedFlag(2, "shares entries"))
        case 33:
            self = .raiseLevel(
                try reader.value(), seen: try reader.counter("seen"),
                sharesEntries: try reader.taggedFlag(1, "shares entries"))
        case 49:
            self = .rejoinNode(
                try reader.value(), try reader.value(), nonce: try reader.uint64("nonce"))
        case 34:
            var admission: NodeAdmission = try reader.value()
            admission.level = try reader.levelNumber()
            admission.profile = try reader.tagged(1, "node profile")
            self = .admitNode(admission)
        default: preconditionFailure("kind \(kind) is not about membership")
        }
    }
}

extension WireReader {
    fileprivate mutating func batch() throws(WireError) -> [ClusterCommand] {
        var parts: [ClusterCommand] = []
        for _ in 0..<(try count("batch", limit: ClusterCommand.batchLimit)) {
            parts.append(try change(except: [], "not bare"))
        }
        return parts
    }
}

extension WireWriter {
    /// Writes the end of the entry `found`. The lease length is optional only without a tail.
    fileprivate mutating func firstSettings(
        lease: Duration?, durability: ClusterSettings.Durability?, sharesEntries: Bool
    ) {
        guard lease != nil || durability != nil || sharesEntries else { return }
        leaseLength(lease ?? ClusterSettings.defaultLeaseLength)
        tagged(1, durability)
        tagged(2, flag: sharesEntries)
    }
}

extension ClusterSettings.Durability: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint8(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self = try reader.choice("durability")
    }
}
