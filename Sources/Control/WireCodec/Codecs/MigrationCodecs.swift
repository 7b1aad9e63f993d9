import EmberCluster

// The byte layouts of migrations, and of the slots that they pause for a cutover, in the Raft log
// and in snapshots. Each is a length-prefixed record, so that a later version can add fields:
//   slot move   slots, source, target
//   slot pause  varint id, job id, move, varint source since, varint target since, varint keys
//   record      job id, varint moved keys, options, unmoved slots after a failure or cancellation
//
// migration plan  list of slot moves, options
// options           varint rate limit, u8 priority, bool paused, cut-over
// options change    optional of each: varint rate limit, varint priority, varint paused, cut-over,
//                 signed varint due time
// cut-over        u8 kind, signed varint time if it is a time

extension SlotMove: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(slots)
        writer.value(source)
        writer.value(target)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(), from: try reader.value(), to: try reader.value())
    }
}

extension MigrationPlan: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(moves)
        writer.value(options)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.list("moves", limit: Self.moveLimit))
        options = try reader.value()
    }
}

extension SlotPause: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.value(job)
        writer.value(move)
        writer.varint(sourceSince)
        writer.varint(targetSince)
        writer.varint(UInt64(keyCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id = try reader.counter("pause")
        let job: JobID = try reader.value()
        self.init(
            of: try reader.value(), for: job, sourceSince: try reader.counter("source since"),
            targetSince: try reader.counter("target since"), keyCount: try reader.keyCount())
        self.id = id
    }
}

extension MigrationRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(UInt64(movedKeyCount))
        writer.value(options)
        if let unmovedSlots { writer.value(unmovedSlots) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id: JobID = try reader.value()
        let count = try reader.keyCount()
        self.init(of: id, try reader.value(), movedKeyCount: count)
        if reader.remaining > 0 { unmovedSlots = try reader.value(as: SlotSet.self) }
    }
}

extension MigrationOptions: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(rateLimit)
        writer.varint(UInt64(priority))
        writer.bool(isPaused)
        writer.value(cutOver)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        rateLimit = try reader.counter("rate limit")
        priority = try reader.priority(try reader.counter("priority"))
        isPaused = try reader.bool("is paused")
        cutOver = try reader.value()
    }
}

extension MigrationOptionsChange: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.optionalCounter(rateLimit)
        writer.optionalCounter(priority.map(UInt64.init))
        writer.optionalCounter(isPaused.map { $0 ? 1 : 0 })
        writer.optional(cutOver)
        writer.optionalTime(dueTime)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        rateLimit = try reader.optionalCounter("rate limit")
        if let priority = try reader.optionalCounter("priority") {
            self.priority = try reader.priority(priority)
        }
        switch try reader.optionalCounter("is paused") {
        case nil: break
        case 0: isPaused = false
        case 1: isPaused = true
        default: throw reader.error("is paused", .malformed("neither 0 nor 1"))
        }
        cutOver = try reader.optional("cut-over")
        dueTime = try reader.optionalTime("due time")
    }
}

extension MigrationOptions.CutOver: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .automatic: writer.uint8(0)
        case .manual: writer.uint8(1)
        case .at(let time):
            writer.uint8(2)
            writer.signedVarint(time)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("cut-over") {
        case 0: self = .automatic
        case 1: self = .manual
        case 2: self = .at(try reader.signedVarint("cut-over time"))
        case let kind: throw reader.error("cut-over", .unknownKind(UInt64(kind)))
        }
    }
}

extension WireReader {
    mutating func keyCount() throws(WireError) -> Int {
        let start = offset
        guard let count = Int(exactly: try counter("keys")) else {
            throw error("keys", .malformed("the number of keys is too large"), at: start)
        }
        return count
    }

    fileprivate func priority(_ number: UInt64) throws(WireError) -> Int {
        guard number <= UInt64(MigrationOptions.priorityLimit) else {
            throw error("priority", .malformed("\(number) is too high"))
        }
        return Int(number)
    }
}
