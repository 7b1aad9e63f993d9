package import EmberCluster

// The byte layouts of the Raft entries and the state by which new nodes form or join a cluster
// without an operator:
//
// FoundingAttempt  varint round, cluster
// Newcomer         node, address, varint replicas, list of nodes
// FormationStep    0 promise: attempt; 1 decide: attempt; 2 lay out: list of lists of nodes;
//                  3 enroll: newcomer; 4 finish: node; 5 lay out databases: list of nodes
// Formation        optional promise, optional decision, bool is laid out, records of Newcomer;
//                  tagged: 1 shares entries

extension FoundingAttempt: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(round)
        writer.value(cluster)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(round: try reader.counter("round"), cluster: try reader.value())
    }
}

extension Newcomer: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(address)
        writer.varint(UInt64(replicasPerShard))
        writer.list(predecessors)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), address: try reader.value(),
            replicasPerShard: try reader.number("replicas", limit: Shard.replicaLimit),
            predecessors: try reader.list("predecessors", limit: Self.predecessorLimit))
    }
}

extension FormationStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .promise(let attempt): writer.kind(0, attempt)
        case .decide(let attempt): writer.kind(1, attempt)
        case .layOut(let groups):
            writer.uint8(2)
            writer.list(groups) { $0.list($1) }
        case .enroll(let newcomer): writer.kind(3, newcomer)
        case .finish(let node): writer.kind(4, node)
        case .layOutDatabases(let members): writer.kind(5, list: members)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("formation step") {
        case 0: self = .promise(try reader.value())
        case 1: self = .decide(try reader.value())
        case 2:
            var groups: [[NodeID]] = []
            let count = try reader.count("shards", limit: Self.founderLimit, elementByteCountMin: 1)
            for _ in 0..<count {
                groups.append(try reader.list("members", limit: Self.founderLimit))
            }
            self = .layOut(groups)
        case 3: self = .enroll(try reader.value())
        case 4: self = .finish(try reader.value())
        case 5:
            self = .layOutDatabases(try reader.list("members", limit: Shard.replicaLimit + 1))
        case let kind: throw reader.error("formation step", .unknownKind(UInt64(kind)))
        }
    }
}

extension Formation: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.optional(promise)
        writer.optional(decision)
        writer.bool(isLaidOut)
        writer.records(newcomers)
        writer.tagged(1, flag: sharesEntries)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        promise = try reader.optional("promise")
        decision = try reader.optional("decision")
        isLaidOut = try reader.bool("is laid out")
        newcomers = OrderedTable(try reader.table("newcomers", limit: Newcomer.countLimit))
        sharesEntries = try reader.taggedFlag(1, "shares entries")
        try reader.refuseDefaults("formation", self == Formation())
    }
}
