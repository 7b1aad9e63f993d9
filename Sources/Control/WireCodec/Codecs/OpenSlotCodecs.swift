import EmberCluster

// The byte layouts of open slots, whose keys a client moves one by one with `CLUSTER SETSLOT` and
// `MIGRATE`:
//   open slot     u16 slot, varint opening, job id, source, target, bool returning
//   slot closing  u16 slot, varint opening, signed varint time, u8 outcome, and for a slot that has
//                 moved or returned varint source since
//   drain report  u8 kind, and for a drained slot varint primary since

extension OpenSlot: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint16(slot.rawValue)
        writer.varint(opening)
        writer.value(job)
        writer.value(source)
        writer.value(target)
        writer.bool(isReturning)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.value(), opening: try reader.counter("opening"), job: try reader.value(),
            from: try reader.value(), to: try reader.value(),
            isReturning: try reader.bool("is returning"))
    }
}

extension SlotClosing: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint16(slot.rawValue)
        writer.varint(opening)
        writer.signedVarint(time)
        switch outcome {
        case .moved(let since): writer.kind(0, varint: since)
        case .returned(let since): writer.kind(1, varint: since)
        case .sourceLost: writer.uint8(2)
        case .targetLost: writer.uint8(3)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let slot = try HashSlot(from: &reader)
        let opening = try reader.counter("opening")
        let time = try reader.signedVarint("time")
        let outcome: Outcome
        switch try reader.uint8("outcome") {
        case 0: outcome = .moved(sourceSince: try reader.counter("source since"))
        case 1: outcome = .returned(sourceSince: try reader.counter("source since"))
        case 2: outcome = .sourceLost
        case 3: outcome = .targetLost
        case let kind: throw reader.error("outcome", .unknownKind(UInt64(kind)))
        }
        self.init(slot, opening: opening, outcome, at: time)
    }
}

extension DrainReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .unknown: writer.uint8(0)
        case .hasKeys: writer.uint8(1)
        case .drained(let since): writer.kind(2, varint: since)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("drain report") {
        case 0: self = .unknown
        case 1: self = .hasKeys
        case 2: self = .drained(primarySince: try reader.counter("primary since"))
        case let kind: throw reader.error("drain report", .unknownKind(UInt64(kind)))
        }
    }
}
