package import EmberCluster

// The body of a Raft snapshot. `ClusterState+Sections.swift` has its layout.
//
// The state hash covers everything before the processes, and equal states have equal bytes. Gossip
// carries a second hash, of the topology alone, which changes only with the revision.

extension ClusterState: WireCodable {
    /// The format number, which is the first byte of a snapshot.
    package static let format: UInt8 = 6

    package func encode(into writer: inout WireWriter) { encodeSections(into: &writer) }

    package init(from reader: inout WireReader) throws(WireError) {
        let format = try reader.uint8("state format")
        guard format == Self.format else {
            throw reader.error("state format", .unknownVersion(UInt64(format)))
        }
        self = try Self.sections(from: &reader)
    }

    /// A 64-bit FNV-1a hash of the encoded state, by which nodes check that their states agree. It
    /// leaves out the tables of node processes and of proposal sessions.
    package var hash64: UInt64 {
        var writer = WireWriter()
        encodeDecisions(into: &writer)
        return Self.hash(writer.bytes)
    }

    /// A hash of the topology alone, which is equal on all nodes at the same revision. ``hash64``
    /// also covers parts such as jobs, which can change without a new revision.
    /// ``TopologyHasher`` computes the same value faster for successive states.
    package var topologyHash64: UInt64 {
        var writer = WireWriter()
        encodeTopologySection(into: &writer)
        return Self.hash(writer.bytes)
    }

    /// - Parameter earlier: The hash of the bytes before these.
    static func hash(_ bytes: [UInt8], after earlier: UInt64 = 0xCBF2_9CE4_8422_2325) -> UInt64 {
        bytes.reduce(earlier) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3 }
    }
}

extension WireReader {
    /// Reads a table. Its records must be in strictly ascending order of id, so that a table has
    /// only one encoding.
    mutating func table<Record: WireCodable & Identifiable>(
        _ field: StaticString, limit: Int
    ) throws(WireError) -> [Record] where Record.ID: Comparable {
        let start = offset
        let records = try records(field, limit: limit, of: Record.self)
        guard records.map(\.id).isStrictlyAscending else {
            throw error(field, .malformed("not ascending"), at: start)
        }
        return records
    }

    mutating func nonces() throws(WireError) -> [UInt64] {
        let count = try count(
            "spent joins", limit: ClusterState.spentJoinLimit, elementByteCountMin: 8)
        var nonces: [UInt64] = []
        for _ in 0..<count { nonces.append(try uint64("nonce")) }
        return nonces
    }

    /// Reads the blockers of the jobs, and adds them to `jobs`. They are stored apart from the
    /// jobs, because Raft entries also contain jobs, and that layout must not change.
    mutating func blockers(of jobs: inout [Job]) throws(WireError) {
        var last: JobID?
        for _ in 0..<(try count("obstructed jobs", limit: jobs.count, elementByteCountMin: 17)) {
            let start = offset
            let id: JobID = try value()
            let blockers: [JobBlocker] = try list("blockers", limit: JobBlocker.countLimit)
            guard let position = jobs.firstIndex(where: { $0.id == id }), !blockers.isEmpty,
                last.map({ $0 < id }) ?? true
            else {
                throw error("obstructed jobs", .malformed("invalid operation \(id)"), at: start)
            }
            jobs[position].blockers = blockers
            last = id
        }
    }

    /// Reads the sessions by which the cluster recognizes a repeated proposal. Their count is
    /// limited, because old sessions are dropped.
    mutating func sessions() throws(WireError) -> [ProposalTable.Session] {
        try table(
            "sessions", limit: Int(ProposalTable.window + ProposalTable.sweepInterval))
    }

    /// Reads ranges of slots, each with its shard. The ranges must be ascending, disjoint and as
    /// long as possible, as the slot map produces them.
    mutating func slotRuns() throws(WireError) -> [(range: SlotRange, shard: ShardID)] {
        let start = offset
        let count = try count("slot runs", limit: HashSlot.count, elementByteCountMin: 24)
        var runs: [(range: SlotRange, shard: ShardID)] = []
        for _ in 0..<count {
            let range: SlotRange = try value()
            let shard: ShardID = try value()
            if let last = runs.last {
                let follows = last.range.end.index + 1 == range.start.index && last.shard != shard
                guard follows || last.range.end.index + 1 < range.start.index else {
                    throw error(
                        "slot runs",
                        .malformed(
                            "\(last.range) and \(range) are out of order"), at: start)
                }
            }
            runs.append((range, shard))
        }
        return runs
    }

    mutating func generations(
        of slots: SlotMap
    ) throws(WireError) -> SlotGenerations {
        var start = offset
        let former = try slotRuns()
        let both = SlotSet(former.map(\.range)).intersection(slots.assigned)
        guard both.isEmpty else {
            throw error("former owners", .malformed("\(both) already has an owner"), at: start)
        }
        start = offset
        let count = try count("generations", limit: HashSlot.count, elementByteCountMin: 3)
        var runs: [(range: SlotRange, generation: Revision)] = []
        for _ in 0..<count {
            let range: SlotRange = try value()
            let generation = try counter("generation")
            let gap = runs.last.map { range.start.index - $0.range.end.index - 1 } ?? 1
            guard generation > 0, gap > 0 || gap == 0 && runs.last?.generation != generation else {
                throw error("generations", .malformed("\(range) out of order"), at: start)
            }
            runs.append((range, generation))
        }
        return SlotGenerations(owners: slots, former: former, runs: runs)
    }
}

extension WireWriter {
    /// Writes the blockers of each job that has any, with the job's id.
    mutating func blockers(of jobs: some Collection<Job>) {
        list(jobs.filter { !$0.blockers.isEmpty }) { writer, job in
            writer.value(job.id)
            writer.list(job.blockers)
        }
    }

    /// Writes three lists of slot ranges: with their owners, with their former owners, and with the
    /// revisions at which they got their owners (generations).
    mutating func slots(_ slots: SlotMap, _ generations: SlotGenerations) {
        slotRuns(slots.runs)
        slotRuns(generations.formerOwners(besides: slots))
        list(generations.runs) { writer, run in
            writer.value(run.range)
            writer.varint(run.generation)
        }
    }

    private mutating func slotRuns(_ runs: [(range: SlotRange, shard: ShardID)]) {
        list(runs) { writer, run in
            writer.value(run.range)
            writer.value(run.shard)
        }
    }
}

extension ProposalTable.Session: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(answeredBelow)
        writer.varint(lastUse)
        writer.list(records)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id: ProposalClient = try reader.value()
        let answeredBelow = try reader.counter("answered below")
        let lastUse = try reader.counter("last use")
        let start = reader.offset
        let records = try reader.list(
            "records", limit: Int(ProposalTable.window + ProposalTable.sweepInterval),
            of: ProposalTable.Record.self)
        guard records.map(\.sequence).isStrictlyAscending else {
            throw reader.error("records", .malformed("not ascending"), at: start)
        }
        self.init(id: id, answeredBelow: answeredBelow, lastUse: lastUse, records: records)
    }
}

extension ProposalTable.Record: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(sequence)
        writer.varint(index)
        writer.value(outcome)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            sequence: try reader.counter("sequence"), index: try reader.counter("index"),
            outcome: try reader.value())
    }
}

extension SlotQuarantine: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.value(slots)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            shard: try reader.value(), slots: try reader.value(),
            revision: try reader.counter("revision"))
    }
}

extension Arrival: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.uint64(nonce)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(id: try reader.value(), nonce: try reader.uint64("nonce"))
    }
}

extension Tombstone: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(revision)
        writer.optional(shard)
        guard mayReturn else { return }
        writer.bool(mayReturn)
        guard preferences != NodePreferences() else { return }
        writer.bool(preferences.isLeaving)
        writer.uint8(preferences.promotion.rawValue)
        writer.value(preferences.voting)
        writer.text(preferences.fixedZone)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), revision: try reader.counter("revision"),
            shard: try reader.optional("shard"))
        guard reader.remaining > 0 else { return }
        mayReturn = try reader.bool("may return")
        try reader.refuseDefaults("may return", !mayReturn)
        guard mayReturn, reader.remaining > 0 else { return }
        preferences.isLeaving = try reader.bool("is leaving")
        preferences.promotion = try reader.choice("promotion rule")
        preferences.voting = try reader.value()
        preferences.fixedZone = try reader.zone()
        try reader.refuseDefaults("preferences", preferences == NodePreferences())
    }
}
