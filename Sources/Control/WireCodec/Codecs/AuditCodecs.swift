package import EmberCluster

// The byte layouts of the audit log's records, and of the stored results (receipts) of requests
// that have an idempotency key:
//
// AuditRecord    := varint id, varint revision, kind u8, signed varint time, node, text user,
//                   text address, text action, text reason, text subject, text detail,
//                   varint count, and a key flush if the record has one
// IdempotencyKey := text, u64 fingerprint
// ChangeOrigin   := record of an audit record, optional key, optional precondition
// Receipt        := varint index, key, outcome, text subject

extension AuditRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.varint(revision)
        writer.uint8(kind.rawValue)
        writer.signedVarint(time)
        writer.value(node)
        for text in [user, address, action, reason, subject, detail] { writer.text(text) }
        writer.varint(count)
        if let flush { writer.value(flush) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id = try reader.counter("id")
        let revision = try reader.counter("revision")
        let limit = Self.textByteLimit
        self.init(
            try reader.choice("kind"), at: try reader.signedVarint("time"), on: try reader.value(),
            user: try reader.text("user", limit: limit),
            address: try reader.text("address", limit: limit),
            action: try reader.text("action", limit: limit),
            reason: try reader.text("reason", limit: limit),
            subject: try reader.text("subject", limit: limit),
            detail: try reader.text("detail", limit: limit))
        self.id = id
        self.revision = revision
        count = try reader.counter("count")
        if reader.remaining > 0 { flush = try reader.value(as: KeyFlush.self) }
    }
}

extension IdempotencyKey: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(text)
        writer.uint64(fingerprint)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.text("key", limit: Self.byteLimit),
            fingerprint: try reader.uint64("fingerprint"))
    }
}

extension ChangeOrigin: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.record { $0.value(record) }
        writer.optional(key)
        writer.optional(condition)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let record: AuditRecord = try reader.record("origin")
        self.init(
            record, key: try reader.optional("key"), condition: try reader.optional("condition"))
    }
}

extension Receipt: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.value(key)
        writer.value(outcome)
        writer.text(subject)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.counter("index"), key: try reader.value(), outcome: try reader.value(),
            subject: try reader.text("subject", limit: AuditRecord.textByteLimit))
    }
}

extension AuditLog: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.records(changes)
        writer.records(refusals)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        changes = OrderedTable(try reader.table("changes", limit: Self.changeLimit))
        refusals = OrderedTable(try reader.table("refusals", limit: Self.refusalLimit))
        try reader.refuseDefaults("audit", isEmpty)
    }
}
