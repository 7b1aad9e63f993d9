package import EmberCluster

// The byte layouts of failover requests, of the Raft entry that promotes a replica, and of the
// records of past failovers:
//
// StreamPosition     varint history, varint offset
// FailoverCandidate  node, optional position, u8 verdict
// FailoverAccount    u8 mode, u8 cause, u8 fence, optional job id, list of candidates, signed
//                    varint time, varint fencing, varint collecting, optional varint lost bytes
// FailoverRequest      shard, optional successor, u8 mode
// Failover           shard, varint primary since, process, list of in-sync members, account; then
//                    the estimate, if there is one
// FailoverEstimate   varint id, varint silence, optional varint lost bytes, optional signed time
// FailoverRecord     varint id, shard, former primary, primary, account; then 1 if acknowledged

extension StreamPosition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(history)
        writer.varint(offset)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            history: try reader.counter("history"), offset: try reader.counter("offset"))
    }
}

extension FailoverCandidate: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(node)
        writer.optional(position)
        writer.uint8(verdict.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            node: try reader.value(), position: try reader.optional("position"),
            verdict: try reader.choice("verdict"))
    }
}

extension FailoverAccount: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(mode.rawValue)
        writer.uint8(cause.rawValue)
        writer.uint8(fence.rawValue)
        writer.optional(job)
        writer.list(candidates)
        writer.signedVarint(beganAt)
        writer.varint(fencingMilliseconds)
        writer.varint(collectingMilliseconds)
        writer.optionalCounter(lostBytes)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            mode: try reader.choice("mode"), cause: try reader.choice("cause"),
            fence: try reader.choice("fence"), job: try reader.optional("job"),
            candidates: try reader.list("candidates", limit: Self.candidateLimit),
            beganAt: try reader.signedVarint("began at"),
            fencingMilliseconds: try reader.counter("fencing"),
            collectingMilliseconds: try reader.counter("collecting"),
            lostBytes: try reader.optionalCounter("lost bytes"))
    }
}

extension FailoverRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.optional(successor)
        writer.uint8(mode.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            shard: try reader.value(), successor: try reader.optional("successor"),
            mode: try reader.choice("mode"))
    }
}

extension Failover: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(primarySince)
        writer.value(successor)
        writer.list(inSync)
        writer.value(account)
        if let estimate { writer.value(estimate) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            shard: try reader.value(), primarySince: try reader.counter("primary since"),
            successor: try reader.value(), inSync: try reader.inSyncMembers(),
            account: try reader.value())
        if reader.remaining > 0 { estimate = try FailoverEstimate(from: &reader) }
    }
}

extension FailoverEstimate: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.varint(silenceMilliseconds)
        writer.optionalCounter(lostBytes)
        writer.optionalTime(keptUntil)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.counter("failover"), silenceMilliseconds: try reader.counter("silence"),
            lostBytes: try reader.optionalCounter("lost bytes"),
            keptUntil: try reader.optionalTime("kept until"))
    }
}

extension FailoverRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.value(shard)
        writer.value(formerPrimary)
        writer.value(primary)
        writer.value(account)
        if isAcknowledged { writer.bool(true) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.counter("failover"), shard: try reader.value(),
            formerPrimary: try reader.value(), primary: try reader.value(),
            account: try reader.value())
        guard reader.remaining > 0 else { return }
        isAcknowledged = try reader.bool("is acknowledged")
        try reader.refuseDefaults("is acknowledged", !isAcknowledged)
    }
}

extension WireReader {
    /// Reads a list of in-sync members, which must be sorted by node ID.
    mutating func inSyncMembers() throws(WireError) -> [InSyncMember] {
        let start = offset
        let members: [InSyncMember] = try list("in-sync members", limit: Shard.replicaLimit + 1)
        guard members.map(\.node).isStrictlyAscending else {
            throw error("in-sync members", .malformed("not ascending"), at: start)
        }
        return members
    }

    mutating func optionalCounter(_ field: StaticString) throws(WireError) -> UInt64? {
        try bool(field) ? counter(field) : nil
    }

    package mutating func choice<Choice: RawRepresentable<UInt8>>(
        _ field: StaticString
    ) throws(WireError) -> Choice {
        let number = try uint8(field)
        guard let choice = Choice(rawValue: number) else {
            throw error(field, .unknownKind(UInt64(number)))
        }
        return choice
    }
}

extension WireWriter {
    mutating func optionalCounter(_ value: UInt64?) {
        bool(value != nil)
        if let value { varint(value) }
    }
}
