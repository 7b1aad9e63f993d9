package import EmberCluster

// The byte layouts of the report that a node gives about itself when another node asks:
//
// NodeReport  text release, text zone, varint wall time, records of Failure, optional LeaseRisk;
//             tagged: 1 u8 persistence under sync, 2 varint milliseconds of the shortest lease
// LeaseRisk   varint milliseconds of the lease, the stall and the round trip; 0 if there is none
// Failure     text check, text message, varint since

extension NodeReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(release)
        writer.text(zone)
        writer.varint(UInt64(clamping: wallTime))
        writer.records(failures)
        writer.optional(leaseRisk)
        writer.tagged(1, syncPersistence)
        writer.tagged(2, counter: leaseLengthMin.map { UInt64(clamping: $0.wholeMilliseconds) })
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        release = try reader.text("release", limit: Self.textByteLimit)
        zone = try reader.zone()
        wallTime = Int64(try reader.counter("wall time"))
        failures = try reader.records("failures", limit: Self.failureLimit)
        leaseRisk = try reader.optional("lease risk")
        syncPersistence = try reader.tagged(1, "persistence")
        leaseLengthMin = try reader.taggedCounter(2, "shortest lease").map { .milliseconds($0) }
    }
}

extension PersistenceMode: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint8(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self = try reader.choice("persistence")
    }
}

extension LeaseRisk: WireCodable {
    /// A longer delay is reported as this many milliseconds, so that no calculation overflows.
    private static var millisecondLimit: Int { Int(Int32.max) }

    package func encode(into writer: inout WireWriter) {
        for length in [lease, stall ?? .zero, roundTrip ?? .zero] {
            writer.varint(UInt64(min(length.wholeMilliseconds, Int64(Self.millisecondLimit))))
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        func length(_ field: StaticString) throws(WireError) -> Duration? {
            let milliseconds = try reader.number(field, limit: Self.millisecondLimit)
            return milliseconds == 0 ? nil : .milliseconds(milliseconds)
        }
        self.init(
            lease: try length("lease") ?? .zero, stall: try length("stall"),
            roundTrip: try length("round trip"))
    }
}

extension NodeReport.Failure: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(check)
        writer.text(message)
        writer.varint(UInt64(clamping: since))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            check: try reader.text("check", limit: NodeReport.textByteLimit),
            message: try reader.text("message", limit: NodeReport.textByteLimit),
            since: Int64(try reader.counter("since")))
    }
}
