// NodeLatency  median, 99th percentile and longest in microseconds; whether the node is slow; list
//              of threads (name, busy); list of commands (name, calls, share); optional Slowness
// Slowness     99th percentile in microseconds, list of causes (u8 kind, name, share)

import EmberCluster
package import WireCodec

extension NodeLatency: WireCodable {
    /// The maximum length of a decoded list of threads. It is more than a node can have.
    private static var threadLimit: Int { 4_096 }

    package func encode(into writer: inout WireWriter) {
        for time in [median, p99, longest] { writer.microseconds(time) }
        writer.bool(isSlow)
        writer.list(threads)
        writer.list(commands)
        writer.optional(slowness)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        median = try reader.microseconds("median")
        p99 = try reader.microseconds("p99")
        longest = try reader.microseconds("longest")
        isSlow = try reader.bool("is slow")
        threads = try reader.list("threads", limit: Self.threadLimit)
        commands = try reader.list("commands", limit: Self.commandLimit)
        slowness = try reader.optional("slowness")
    }
}

extension NodeLatency.Thread: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.shortText(name)
        writer.real(busy)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.shortText("thread"), busy: try reader.real("busy"))
    }
}

extension NodeLatency.Command: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.shortText(name)
        writer.real(callsPerSecond)
        writer.real(timeShare)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.shortText("command"), callsPerSecond: try reader.real("calls"),
            timeShare: try reader.real("share"))
    }
}

extension NodeLatency.Slowness: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.microseconds(p99)
        writer.list(causes)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            p99: try reader.microseconds("p99"),
            causes: try reader.list("causes", limit: NodeLatency.causeLimit))
    }
}

extension LatencyCause: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(kind.rawValue)
        writer.shortText(name)
        writer.real(share)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("cause"), try reader.shortText("name"),
            share: try reader.real("share"))
    }
}

extension WireWriter {
    fileprivate mutating func microseconds(_ time: Duration) {
        amount(Int(time.wholeNanoseconds / 1_000))
    }
}

extension WireReader {
    fileprivate mutating func microseconds(_ field: StaticString) throws(WireError) -> Duration {
        .microseconds(try amount(field))
    }
}
