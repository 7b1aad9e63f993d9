import EmberCluster

// The byte layouts of a closure, by which an operation such as a restore closes slots to clients,
// and of the Raft entry that changes it:
//   closure := job id, slots, mode u8, varint revision, bool in force
//   change  := 0 job id, varint revision (confirm) | 1 slots, varint seen (reopen)

extension SlotClosure: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(slots)
        writer.uint8(mode.rawValue)
        writer.varint(revision)
        writer.bool(isInForce)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let job: JobID = try reader.value()
        let slots: SlotSet = try reader.value()
        try reader.refuseDefaults("closed slots", slots.isEmpty)
        self.init(
            slots, to: try reader.choice("mode"), by: job, at: try reader.counter("revision"))
        isInForce = try reader.bool("is in force")
    }
}

extension ClosureChange: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch step {
        case .confirm(let job, let revision):
            writer.kind(0, job)
            writer.varint(revision)
        case .reopen(let slots, let seen):
            writer.kind(1, slots)
            writer.varint(seen)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("closure change") {
        case 0: self.init(.confirm(try reader.value(), revision: try reader.counter("revision")))
        case 1: self.init(.reopen(try reader.value(), seen: try reader.counter("seen")))
        case let kind: throw reader.error("closure change", .unknownKind(UInt64(kind)))
        }
    }
}
