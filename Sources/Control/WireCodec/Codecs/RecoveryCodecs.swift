import EmberCluster

// The byte layouts of the request to recover a lost quorum, and of a timeline, which is the new
// history of the Raft log that such a recovery begins:
//
// Timeline                varint number; unless that is 0: u64 id, list of u64 ancestors
// QuorumRecoveryRequest  list of nodes, ascending

extension Timeline: WireCodable {
    /// The most quorum recoveries that a cluster can have. Each begins a new timeline and skips a
    /// billion log indexes, and indexes must stay below the limit for counters.
    private static let numberLimit = 1 << 20

    package func encode(into writer: inout WireWriter) {
        writer.varint(number)
        guard number > 0 else { return }
        writer.uint64(id)
        writer.list(ancestors) { $0.uint64($1) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let number = try reader.number("timeline", limit: Self.numberLimit)
        guard number > 0 else {
            self = .original
            return
        }
        let id = try reader.uint64("timeline")
        let count = try reader.count("ancestors", limit: Self.ancestorLimit, elementByteCountMin: 8)
        var ancestors: [UInt64] = []
        for _ in 0..<count { ancestors.append(try reader.uint64("ancestor")) }
        self.init(number: UInt64(number), id: id, ancestors: ancestors)
    }
}

extension QuorumRecoveryRequest: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.list(lostNodes) }

    package init(from reader: inout WireReader) throws(WireError) {
        let nodes: [NodeID] = try reader.list(
            "lost nodes", limit: ClusterState.nodeLimit, elementByteCountMin: NodeID.byteCount)
        guard nodes.isStrictlyAscending else {
            throw reader.error("lost nodes", .malformed("not ascending"))
        }
        self.init(lostNodes: nodes)
    }
}
