// Streams in the form of an RDB file. `StreamDecoder.swift` has the layout.

import RDBFormat

extension ValueCodec {
    static let stream = ValueCodec(
        write: { _, _ in preconditionFailure("no stream is packed") },
        encoding: { _ in preconditionFailure("no stream is packed") },
        decode: { (type, reader, _) throws(ValuePayloadError) in
            var builder = StreamBuilder()
            try StreamDecoder.read(type, &reader) { part throws(ValuePayloadError) in
                try builder.add(part)
            }
            return .object(StreamObject(builder.stream))
        })
}

// MARK: Writing

extension StreamID {
    func appendNumbers(to bytes: inout [UInt8]) {
        RDBString.appendNumber(milliseconds, to: &bytes)
        RDBString.appendNumber(sequence, to: &bytes)
    }

    func appendRaw(to bytes: inout [UInt8]) {
        withUnsafeBytes(of: (milliseconds.bigEndian, sequence.bigEndian)) { bytes += $0 }
    }
}

extension StreamChunk {
    func appendNode(to bytes: inout [UInt8]) {
        var node = ListpackWriter()
        node.add(Int64(count))
        node.add(0)
        read { reader in
            node.add(Int64(reader.nameCount))
            for name in reader.names { node.add(name) }
            node.add(0)
            for entry in reader {
                let fieldCount = Int64(entry.fieldCount)
                let sharesNames = entry.sharedNames != nil
                node.add(sharesNames ? StreamDecoder.sharesNamesFlag : 0)
                node.add(Int64(bitPattern: entry.id.milliseconds &- base.milliseconds))
                node.add(Int64(bitPattern: entry.id.sequence &- base.sequence))
                if !sharesNames { node.add(fieldCount) }
                for string in entry.body { node.add(string) }
                node.add(sharesNames ? fieldCount + 3 : 2 * fieldCount + 4)
            }
        }
        RDBString.appendLength(16, to: &bytes)
        base.appendRaw(to: &bytes)
        node.finish().withUnsafeBytes { RDBString.append($0, to: &bytes) }
    }
}

// MARK: Reading

extension StreamID {
    fileprivate init(_ id: StreamDecoder.ID) {
        self.init(UInt64(id >> 64), UInt64(truncatingIfNeeded: id))
    }
}

/// Makes a stream from the parts that the decoder has validated.
private struct StreamBuilder {
    private(set) var stream = StreamValue()
    private var previousID = StreamID.zero
    /// Of the current node.
    private var base = StreamID.zero
    /// Of the current node, and of its current entry, as a ``Pack``.
    private var names: [UInt8] = []
    private var body: [UInt8] = []
    /// Bytes of entries in the last chunk; nil until the current node has a chunk.
    private var chunkByteCount: Int?

    mutating func add(_ part: StreamDecoder.Part) throws(ValuePayloadError) {
        switch part {
        case .node(let id, let strings):
            base = StreamID(id)
            chunkByteCount = nil
            try Self.pack(strings, into: &names)
        case .entry(let id, let strings, let hasNames):
            try Self.pack(strings, into: &body)
            append(StreamID(id), hasNames: hasNames)
        case .endOfNode(let byteCount, let count, let lastID):
            guard chunkByteCount != nil else { return }
            stream.entries.adoptSize(ofNode: byteCount, entryCount: count, lastID: StreamID(lastID))
        case .counters(let lastID, let maxDeletedID, let entriesAdded):
            stream.lastID = StreamID(lastID)
            stream.maxDeletedID = StreamID(maxDeletedID)
            stream.entriesAdded = entriesAdded
        case .group(let group): _ = stream.add(makeGroup(group))
        }
    }

    /// A node becomes one chunk, or several if it is large. Each of them repeats the names, so it
    /// takes at least as many bytes of entries. Otherwise a small payload could fill the memory.
    /// Tiny entries count as larger ones, so that only long names let a chunk pass its entry limit.
    private mutating func append(_ id: StreamID, hasNames: Bool) {
        let leastByteCount = StreamChunk.byteLimit / StreamChunk.entryLimit
        let room = max(StreamChunk.byteLimit, names.count) - max(body.count, leastByteCount)
        if (chunkByteCount ?? .max) > room {
            let start = base > previousID ? base : id
            names.withUnsafeBytes { stream.entries.beginChunk(at: start, names: PackedStrings($0)) }
            chunkByteCount = 0
        }
        body.withUnsafeBytes {
            stream.entries.append(id, body: PackedStrings($0), hasNames: hasNames)
        }
        chunkByteCount? += max(body.count + 3, leastByteCount)
        previousID = id
    }

    private static func pack(
        _ strings: [RDBString], into bytes: inout [UInt8]
    ) throws(ValuePayloadError) {
        bytes.removeAll(keepingCapacity: true)
        for string in strings { try string.withBytes { Pack.append($0, to: &bytes) } }
    }

    private func makeGroup(_ read: StreamDecoder.Group) -> ConsumerGroup {
        let id = StreamID(read.lastDeliveredID)
        var group = ConsumerGroup(
            name: read.name, lastDeliveredID: id,
            entriesRead: read.entriesRead ?? stream.progress.entriesAdded(through: id))
        for (name, seenTime, activeTime) in read.consumers {
            let consumer = name.withUnsafeBytes { group.touchConsumer($0, at: seenTime) }
            group.setActiveTime(of: consumer, to: activeTime)
        }
        for (id, time, count, owner) in read.pending {
            // Entries without a consumer go to the one with the empty name, as Redis shows them.
            let consumer = owner.withUnsafeBytes {
                group.consumers.index(named: $0) ?? group.touchConsumer($0, at: 0)
            }
            let entry = PendingEntry(id: StreamID(id), deliveryTime: time, deliveryCount: count)
            group.assign(entry, to: consumer)
        }
        return group
    }
}
