import EmberCluster

// The byte layouts of a primary's answers to questions about its slots, migrations and memory.
//
// slot measure  u8
// slot weights  slots, varint weight of each
// move status   job, shard source, shard target, u8 phase, varint copied, remaining and backlog
//               bytes, varint pauses, paused milliseconds, retries, optional bytes
//               per second
// memory room   shard, optional varint bytes
// statistics    slot, varint keys, bytes of memory, received and sent bytes, bytes per second

extension SlotMeasure: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .keys: writer.uint8(0)
        case .memory: writer.uint8(1)
        case .traffic: writer.uint8(2)
        case .cpu: writer.uint8(3)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("slot measure") {
        case 0: self = .keys
        case 1: self = .memory
        case 2: self = .traffic
        case 3: self = .cpu
        case let kind: throw reader.error("slot measure", .unknownKind(UInt64(kind)))
        }
    }
}

extension SlotWeights: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(slots)
        for slot in slots.slots { writer.varint(self[slot]) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        let slots: SlotSet = try reader.value()
        for slot in slots.slots {
            let weight = try reader.counter("weight")
            guard weight <= Self.limit else {
                throw reader.error(
                    "weight",
                    .malformed(
                        "the load or size reported for a slot exceeds the limit of \(Self.limit)"))
            }
            self[slot] = weight
        }
    }
}

extension MoveStatus: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(job)
        writer.value(source)
        writer.value(target)
        writer.uint8(phase.rawValue)
        writer.varint(copiedBytes)
        writer.varint(remainingBytes)
        writer.varint(backlogBytes)
        writer.varint(pauseCount)
        writer.varint(pausedMilliseconds)
        writer.varint(retryCount)
        writer.optionalCounter(bytesPerSecond)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), from: try reader.value(), to: try reader.value())
        phase = try reader.choice("phase of a move")
        copiedBytes = try reader.varint("copied bytes")
        remainingBytes = try reader.varint("remaining bytes")
        backlogBytes = try reader.varint("backlog bytes")
        pauseCount = try reader.varint("pauses")
        pausedMilliseconds = try reader.varint("paused milliseconds")
        retryCount = try reader.varint("retries")
        bytesPerSecond = try reader.optionalCounter("bytes per second")
    }
}

extension MemoryRoom: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.optionalCounter(byteCount)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), byteCount: try reader.optionalCounter("room"))
    }
}

extension SlotStatistics: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(slot)
        writer.varint(UInt64(clamping: load.keyCount))
        writer.varint(UInt64(clamping: load.memoryBytes))
        writer.varint(load.receivedBytes)
        writer.varint(load.sentBytes)
        writer.varint(load.bytesPerSecond)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            slot: try reader.value(),
            load: SlotLoad(
                keyCount: Int(try reader.counter("keys")),
                memoryBytes: Int(try reader.counter("memory")),
                receivedBytes: try reader.counter("received bytes"),
                sentBytes: try reader.counter("sent bytes"),
                bytesPerSecond: try reader.counter("bytes per second")))
    }
}
