package import EmberCluster

// The byte layouts of the records by which the cluster notices that a shard which had keys has
// restarted empty:
//
// KeyOriginReport  shard, varint primary since, varint origin, bool has keys, signed varint time
// KeyOrigin        shard, varint origin
// EmptyRestart     varint id, shard, slots, signed varint time
// KeyOrigins       records of KeyOrigin, records of EmptyRestart; not both are empty

extension KeyOriginReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(primarySince)
        writer.varint(origin)
        writer.bool(hasKeys)
        writer.signedVarint(time)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.value(), primarySince: try reader.counter("primary since"),
            origin: try reader.counter("origin"), hasKeys: try reader.bool("has keys"),
            at: try reader.signedVarint("time"))
    }
}

extension KeyOrigin: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(origin)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), try reader.counter("origin"))
    }
}

extension EmptyRestart: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.value(shard)
        writer.value(slots)
        writer.signedVarint(time)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.counter("empty restart"), shard: try reader.value(),
            slots: try reader.value(), at: try reader.signedVarint("time"))
    }
}

extension KeyOrigins: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.records(shards)
        writer.records(emptyRestarts)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let origins: [KeyOrigin] = try reader.table("key origins", limit: ClusterState.nodeLimit)
        let restarts: [EmptyRestart] = try reader.table(
            "empty restarts", limit: EmptyRestart.countLimit)
        try reader.refuseDefaults("key origins", origins.isEmpty && restarts.isEmpty)
        self.init()
        shards = OrderedTable(origins)
        emptyRestarts = OrderedTable(restarts)
    }
}
