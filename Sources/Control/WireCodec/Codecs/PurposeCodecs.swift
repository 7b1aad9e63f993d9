import EmberCluster

// The byte layout of a job (a long-running operation) with its purpose, which is what the client
// asked for, such as draining a node:
//
// job record := job, and an optional purpose that is left out when there is none
// purpose    := 0 drain     node
//             | 1 move      slots, optional source, target
//             | 2 balance   list of (shard, varint weight), optional measure, list of excluded
//                           shards, varint tolerance
//             | 3 reviewed  list of (shard, slots), varint revision
//             | 4 step      u8 goal, text reason
// Shards are ascending in each list.

/// A job together with what the client asked for, such as a drain. It must be encoded alone in a
/// length-prefixed record, because the purpose is read only if bytes are left.
struct JobRecord: WireCodable, Identifiable {
    var job: Job
    var id: JobID { job.id }

    init(_ job: Job) { self.job = job }

    func encode(into writer: inout WireWriter) {
        writer.value(job)
        if job.purpose != nil { writer.optional(job.purpose) }
    }

    init(from reader: inout WireReader) throws(WireError) {
        job = try reader.value()
        guard reader.remaining > 0 else { return }
        job.purpose = try reader.optional("purpose")
        try reader.refuseDefaults("purpose", job.purpose == nil)
    }
}

extension Job.Purpose: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .drain(let node): writer.kind(0, node)
        case .migration(.move(let slots, let source, let target)):
            writer.kind(1, slots)
            writer.optional(source)
            writer.value(target)
        case .migration(.balance(let weights, let measure, let excluded, let tolerance)):
            writer.uint8(2)
            writer.byShard(weights) { $0.varint(UInt64($1)) }
            writer.optional(measure)
            writer.list(excluded.sorted())
            writer.varint(UInt64(tolerance))
        case .migration(.reviewed(let slots, let revision)):
            writer.uint8(3)
            writer.byShard(slots) { $0.value($1) }
            writer.varint(revision)
        case .step(let goal, let reason):
            writer.uint8(4)
            writer.uint8(goal.rawValue)
            writer.text(reason)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("purpose") {
        case 0: self = .drain(try reader.value())
        case 1:
            self = .migration(
                .move(
                    try reader.value(), from: try reader.optional("source"), to: try reader.value())
            )
        case 2:
            let weights = try reader.byShard { (reader) throws(WireError) in
                try reader.number("weight", limit: .max)
            }
            let measure: SlotMeasure? = try reader.optional("measure")
            let excluded = try reader.byShard { (_) throws(WireError) in true }
            self = .migration(
                .balance(
                    weights: weights, measure: measure, excluded: Set(excluded.keys),
                    tolerance: try reader.number("tolerance", limit: .max)))
        case 3:
            let slots = try reader.byShard { (reader) throws(WireError) in
                try reader.value(as: SlotSet.self)
            }
            self = .migration(.reviewed(slots, basedOn: try reader.counter("revision")))
        case 4:
            self = .step(
                try reader.choice("goal"),
                reason: try reader.text("reason", limit: AuditRecord.textByteLimit))
        case let kind: throw reader.error("purpose", .unknownKind(UInt64(kind)))
        }
    }
}

extension WireWriter {
    fileprivate mutating func byShard<Value>(
        _ values: [ShardID: Value], _ write: (inout WireWriter, Value) -> Void
    ) {
        varint(UInt64(values.count))
        for (shard, item) in values.sorted(by: { $0.key < $1.key }) {
            value(shard)
            write(&self, item)
        }
    }
}

extension WireReader {
    fileprivate mutating func byShard<Value>(
        _ read: (inout WireReader) throws(WireError) -> Value
    ) throws(WireError) -> [ShardID: Value] {
        var values: [ShardID: Value] = [:]
        var last: ShardID?
        for _ in 0..<(try count("shards", limit: ClusterState.nodeLimit, elementByteCountMin: 20)) {
            let shard: ShardID = try value()
            if let last, shard <= last { throw error("shards", .malformed("not ascending")) }
            values[shard] = try read(&self)
            last = shard
        }
        return values
    }
}
