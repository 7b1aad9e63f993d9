import EmberCluster

// The byte layouts of key jobs, which count, analyze, delete or expire the keys that match a
// pattern. A later version can add fields at the end of each record:
//   request  action, bytes pattern, text type (empty for any), varint rate limit;
//            for a database, its slot as an optional
//   action   u8 0 count | 1 analyze, options | 2 delete | 3 expire, varint ms, u8 condition
//   result   record: varint visited, matched, changed, memory; list of bytes; optional analysis;
//            varint position, unless it is 0
//   record   job id, pending slots, varint rate limit, bool paused, bool keeps names, result
//   step     u8 0 report: shard, varint since, slots, result | 1 limit, varint | 2 pause, bool
//   preview  slots, result

extension KeyJobRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(action)
        writer.counted(pattern)
        writer.text(type ?? "")
        writer.varint(rateLimit)
        if let database { writer.optional(database.slot) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let action: Action = try reader.value()
        let pattern = try reader.counted("pattern", limit: Self.patternByteLimit)
        let type = try reader.text("type", limit: 16)
        guard type.isEmpty || Self.types.contains(type) else {
            throw reader.error("type", .malformed("unknown value type"))
        }
        self.init(
            action, matching: pattern, type: type.isEmpty ? nil : type,
            rateLimit: try reader.keyRate())
        guard reader.remaining > 0 else { return }
        let slot: HashSlot? = try reader.optional("database")
        try reader.refuseDefaults("database", slot == nil)
        database = slot.map { Database($0) }
    }
}

extension KeyJobRequest.Action: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .count: writer.uint8(0)
        case .analyze(let options): writer.kind(1, options)
        case .delete: writer.uint8(2)
        case .expire(let milliseconds, let condition):
            writer.uint8(3)
            writer.varint(UInt64(clamping: milliseconds))
            writer.uint8(condition.rawValue)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("action") {
        case 0: self = .count
        case 1: self = .analyze(try reader.value())
        case 2: self = .delete
        case 3:
            let time = try reader.number("time to live", limit: Int(KeyJobRequest.timeToLiveMax))
            self = .expire(milliseconds: Int64(time), try reader.choice("condition"))
        case let kind: throw reader.error("action", .unknownKind(UInt64(kind)))
        }
    }
}

extension KeyJobResult: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.record { writer in
            for count in [visitedCount, matchedCount, changedCount, memoryBytes] {
                writer.varint(count)
            }
            writer.list(samples) { $0.counted($1) }
            writer.optional(analysis)
            if position != 0 { writer.varint(UInt64(position)) }
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self = try reader.record("result") { (reader) throws(WireError) in
            try reader.keyJobResult()
        }
    }
}

extension KeyJobRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(pending)
        writer.varint(rateLimit)
        writer.bool(isPaused)
        writer.bool(keepsNames)
        writer.value(result)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id: JobID = try reader.value()
        let slots: SlotSet = try reader.value()
        self.init(of: id, rateLimit: try reader.keyRate())
        pending = slots
        isPaused = try reader.bool("is paused")
        keepsNames = try reader.bool("keeps names")
        result = try reader.value()
    }
}

extension KeyJobStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .report(let report):
            writer.kind(0, report.shard)
            writer.varint(report.primarySince)
            writer.value(report.slots)
            writer.value(report.result)
        case .limit(let rate): writer.kind(1, varint: rate)
        case .pause(let isPaused):
            writer.uint8(2)
            writer.bool(isPaused)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("step") {
        case 0:
            self = .report(
                KeyJobReport(
                    by: try reader.value(), since: try reader.counter("primary since"),
                    try reader.value(), try reader.value()))
        case 1: self = .limit(keysPerSecond: try reader.keyRate())
        case 2: self = .pause(try reader.bool("is paused"))
        case let kind: throw reader.error("step", .unknownKind(UInt64(kind)))
        }
    }
}

extension KeyJobPreview: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(slots)
        writer.value(result)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: SlotSet.self), try reader.value(as: KeyJobResult.self))
    }
}

extension WireReader {
    fileprivate mutating func keyRate() throws(WireError) -> UInt64 {
        UInt64(try number("rate limit", limit: Int(KeyJobRequest.rateLimitMax)))
    }

    fileprivate mutating func keyJobResult() throws(WireError) -> KeyJobResult {
        let limit = Int(KeyJobResult.countLimit)
        var result = KeyJobResult()
        result.visitedCount = UInt64(try number("visited keys", limit: limit))
        result.matchedCount = UInt64(try number("matched keys", limit: limit))
        result.changedCount = UInt64(try number("changed keys", limit: limit))
        result.memoryBytes = UInt64(try number("memory", limit: limit))
        for _ in 0..<(try count("samples", limit: KeyJobResult.sampleLimit)) {
            result.samples.append(try counted("sample", limit: KeyJobResult.sampleByteLimit + 1))
        }
        result.analysis = try optional("analysis")
        guard remaining > 0 else { return result }
        result.position = UInt32(try number("position", limit: Int(UInt32.max)))
        try refuseDefaults("position", result.position == 0)
        return result
    }
}
