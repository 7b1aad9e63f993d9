package import EmberCluster

// The byte layouts of the records that say whether a shard may have lost writes:
//
// UncleanRestart  shard, varint primary since, signed varint time
// SyncSwitch      shard, varint revision
// LossRecords     varint kept since, which is not 0; records of UncleanRestart and of SyncSwitch

extension UncleanRestart: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(primarySince)
        writer.signedVarint(time)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.value(), primarySince: try reader.counter("primary since"),
            at: try reader.signedVarint("time"))
    }
}

extension SyncSwitch: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), at: try reader.counter("switch"))
    }
}

extension LossRecords: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(keptSince)
        writer.records(uncleanRestarts)
        writer.records(switches)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let since = try reader.counter("kept since")
        try reader.refuseDefaults("kept since", since == 0)
        let limit = ClusterState.nodeLimit
        let restarts: [UncleanRestart] = try reader.table("unclean restarts", limit: limit)
        let pending: [SyncSwitch] = try reader.table("switches", limit: limit)
        self.init()
        keptSince = since
        uncleanRestarts = OrderedTable(restarts)
        switches = OrderedTable(pending)
    }
}
