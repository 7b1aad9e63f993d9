import EmberCluster

// The byte layouts of what the autopilot remembers about past node failures, handovers and
// migrations. A setback is one of its steps that has failed or was cancelled.
//
// memory     list of failure records, list of handover records, list of moves, optional setback,
//            optional time
// failure    node, varint revision, time, optional time, varint earlier length, varint probation,
//            optional symptom, zone, varint member count
// symptom    u8 cause, shard, is of primary
// handovers  shard, optional ending, optional setback
// move       u8 origin, ending, slots, list of shards
// setback    ending, optional error, varint failure count
// ending     job id, time
// A time is a signed varint. Times and lengths are in milliseconds.

extension PlannerMemory: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.records(failures)
        writer.records(handovers)
        writer.list(moves)
        writer.optional(migrationSetback)
        writer.optionalTime(slotClosedAt)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        let limit = ClusterState.nodeLimit + ClusterState.tombstoneLimit
        failures = OrderedTable(try reader.table("failures", limit: limit))
        handovers = OrderedTable(try reader.table("handovers", limit: limit))
        moves = try reader.list("moves", limit: Self.moveLimit)
        migrationSetback = try reader.optional("setback")
        slotClosedAt = try reader.optionalTime("slot closed at")
        try reader.refuseDefaults("planner memory", self == PlannerMemory())
    }
}

extension FailureRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(revision)
        writer.signedVarint(beganAt)
        writer.optionalTime(endedAt)
        writer.varint(UInt64(earlierLength.wholeMilliseconds))
        writer.varint(UInt64(probation.wholeMilliseconds))
        writer.optional(symptom)
        writer.text(zone)
        writer.varint(UInt64(memberCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value())
        let limit = Self.lengthLimit.wholeMilliseconds
        revision = try reader.counter("revision")
        beganAt = try reader.signedVarint("began at")
        endedAt = try reader.optionalTime("ended at")
        earlierLength = try reader.duration("earlier length", limit: limit)
        probation = try reader.duration("probation", limit: limit)
        symptom = try reader.optional("symptom")
        zone = try reader.zone()
        memberCount = try reader.number("member count", limit: ClusterState.nodeLimit)
    }
}

extension FailureRecord.Symptom: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(cause.rawValue)
        writer.value(shard)
        writer.bool(isOfPrimary)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("cause"), in: try reader.value(),
            isOfPrimary: try reader.bool("is of primary"))
    }
}

extension PlannerMemory.Handovers: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.optional(choice)
        writer.optional(setback)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value())
        choice = try reader.optional("choice")
        setback = try reader.optional("setback")
    }
}

extension PlannerMemory.Move: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(origin.rawValue)
        writer.value(end)
        writer.value(slots)
        writer.list(sources)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("origin"), try reader.value(), slots: try reader.value(),
            sources: try reader.list("sources", limit: HashSlot.count))
    }
}

extension PlannerMemory.Setback: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(end)
        writer.optional(error)
        writer.varint(UInt64(failureCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.value(), error: try reader.optional("error"),
            failureCount: try reader.number("failure count", limit: Self.countLimit))
    }
}

extension PlannerMemory.Ending: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(job)
        writer.signedVarint(time)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), at: try reader.signedVarint("time"))
    }
}
