import EmberCluster

// The byte layouts of the spec, of the autopilot's changes to a shard's members, and of an
// operator's request to apply its plan:
//
// ClusterSpec   optional varint shards, varint replicas, u8 failure domain, list of text zones,
//               varint repair wait, varint hold time, u8 measure, varint threshold, varint load
//               window, u8 modes of shape, primaries and load, accepts key loss. Times are in
//               milliseconds
// MemberChange  u8 action, node, shard, list of in-sync members
// PlanRequest     varint revision

extension ClusterSpec: WireCodable {
    package func encode(into writer: inout WireWriter) {
        // A negative number wraps to a huge one, which the decoder then refuses.
        func unsigned(_ number: some BinaryInteger) -> UInt64 { UInt64(truncatingIfNeeded: number) }
        writer.optionalCounter(shardCount.map { unsigned($0) })
        writer.varint(unsigned(replicasPerShard))
        writer.uint8(failureDomain.rawValue)
        writer.list(preferredZones) { $0.text($1) }
        writer.varint(unsigned(repairWait.wholeMilliseconds))
        writer.varint(unsigned(holdTime.wholeMilliseconds))
        writer.uint8(measure.rawValue)
        writer.varint(unsigned(thresholdPercent))
        writer.varint(unsigned(loadWindow.wholeMilliseconds))
        for mode in [shapeMode, primariesMode, loadMode] { writer.uint8(mode.rawValue) }
        writer.bool(acceptsKeyLoss)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let start = reader.offset
        self.init(
            shardCount: try reader.optionalCounter("shards").map { Int($0) },
            replicasPerShard: try reader.number("replicas", limit: Shard.replicaLimit))
        failureDomain = try reader.choice("failure domain")
        for _ in 0..<(try reader.count("preferred zones", limit: Self.preferredZoneLimit)) {
            preferredZones.append(try reader.zone())
        }
        repairWait = try reader.duration("repair wait", limit: Self.repairWaitRange.upperBound)
        holdTime = try reader.duration("hold time", limit: Self.holdTimeRange.upperBound)
        measure = try reader.choice("measure")
        thresholdPercent = try reader.number("threshold", limit: Self.thresholdRange.upperBound)
        loadWindow = try reader.duration("load window", limit: Self.loadWindowRange.upperBound)
        shapeMode = try reader.choice("mode")
        primariesMode = try reader.choice("mode")
        loadMode = try reader.choice("mode")
        acceptsKeyLoss = try reader.bool("accepts key loss")
        // Validate the spec here, because the autopilot relies on valid values, and a spec from a
        // snapshot skips the checks in `apply`.
        if let refusal { throw reader.error("spec", .malformed("\(refusal)"), at: start) }
    }
}

extension MemberChange: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(action.rawValue)
        writer.value(node)
        writer.value(shard)
        writer.list(remaining)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("action"), try reader.value(), shard: try reader.value(),
            remaining: try reader.list(
                "remaining members", limit: Shard.replicaLimit,
                elementByteCountMin: NodeID.byteCount))
    }
}

extension PlanRequest: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.varint(specRevision) }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(specRevision: try reader.counter("spec revision"))
    }
}

extension WireReader {
    /// Reads a duration that is stored in milliseconds, and refuses one above `limit` milliseconds.
    mutating func duration(
        _ field: StaticString, limit: Int64
    ) throws(WireError) -> Duration {
        .milliseconds(try number(field, limit: Int(limit)))
    }
}
