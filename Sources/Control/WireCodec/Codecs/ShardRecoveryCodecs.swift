import EmberCluster

// The byte layouts of the operation that recovers lost shards. Fields are stored in the order in
// which the code below writes them.

extension ShardRecoveryRequest.Receiver: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.value(slots)
        writer.list(replicas)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(), of: try reader.value())
        replicas = try reader.list("replicas", limit: Shard.replicaLimit)
    }
}

extension ShardRecoveryRequest.Part: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(revision)
        writer.signedVarint(requestedAt)
        writer.list(nodes)
        writer.value(slots)
        writer.list(receivers)
        writer.optionalTime(time)
        writer.bool(replacesKeys)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.value(), after: try reader.counter("revision"),
            at: try reader.signedVarint("requested at"))
        nodes = try reader.list("nodes", limit: Shard.replicaLimit + 1)
        slots = try reader.value()
        receivers = try reader.list("receivers", limit: HashSlot.count)
        time = try reader.optionalTime("time")
        replacesKeys = try reader.bool("replaces keys")
    }
}

extension ShardRecoveryRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(parts)
        writer.uint8(source.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.list("parts", limit: ClusterState.nodeLimit),
            from: try reader.choice("source"))
    }
}

extension ShardRecoveryStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch kind {
        case .assign: writer.uint8(0)
        case .restore(let request, let id, let time):
            writer.uint8(1)
            request.encodeWithoutTail(into: &writer)
            writer.value(id)
            writer.signedVarint(time)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("step") {
        case 0: self.init(.assign)
        case 1:
            let request = try RestoreRequest(withoutTailFrom: &reader)
            self.init(
                .restore(request, as: try reader.value(), at: try reader.signedVarint("time")))
        case let kind: throw reader.error("step", .unknownKind(UInt64(kind)))
        }
    }
}
