package import EmberCluster

// NodeReport  text release, text zone, varint wall time, records of Failure
// Failure     text check, text message, varint since

extension NodeReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(release)
        writer.text(zone)
        writer.varint(UInt64(clamping: wallTime))
        writer.records(failures)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        release = try reader.text("release", limit: Self.textByteLimit)
        zone = try reader.zone()
        wallTime = Int64(try reader.counter("wall time"))
        failures = try reader.records("failures", limit: Self.failureLimit)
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
