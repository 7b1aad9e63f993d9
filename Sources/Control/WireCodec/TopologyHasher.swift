package import EmberCluster

/// Computes ``ClusterState/topologyHash64`` for one state after another. It keeps the encoding of
/// the last state, and encodes only the records that have changed since.
///
/// The hash still reads all bytes, about 130 for each node, because FNV-1a cannot be combined from
/// parts (see "An entry costs what it changes" in ClusterEngine/DESIGN.md).
package struct TopologyHasher: Sendable {
    private var nodes = EncodedTable<ClusterNode>()
    private var shards = EncodedTable<Shard>()
    private var tombstones = EncodedTable<Tombstone>()
    private var slots: (owners: SlotMap, generations: SlotGenerations, bytes: [UInt8])?

    package init() {}

    /// The state's ``ClusterState/topologyHash64``. The state may be any, but it takes least time
    /// if it has developed from the last one.
    package mutating func hash(of state: ClusterState) -> UInt64 {
        var head = WireWriter()
        head.value(state.id)
        head.varint(state.revision)
        // The same parts as in `encodeTopologySection`.
        let parts = [
            head.bytes, nodes.encoding(of: state.nodes), shards.encoding(of: state.shards),
            encoding(of: state.slots, state.generations), tombstones.encoding(of: state.tombstones),
        ]
        var frame = WireWriter()
        frame.uint8(ClusterState.topologyTag)
        frame.uint32(UInt32(parts.reduce(0) { $0 + $1.count }))
        return parts.reduce(ClusterState.hash(frame.bytes)) { ClusterState.hash($1, after: $0) }
    }

    private mutating func encoding(of owners: SlotMap, _ generations: SlotGenerations) -> [UInt8] {
        if let slots, slots.owners == owners, slots.generations == generations {
            return slots.bytes
        }
        var writer = WireWriter()
        writer.slots(owners, generations)
        slots = (owners, generations, writer.bytes)
        return writer.bytes
    }
}

/// A table, with the bytes that ``WireWriter/records(_:)`` writes for it.
private struct EncodedTable<Record: WireCodable & Identifiable & Equatable & Sendable>: Sendable
where Record.ID: Comparable & Sendable {
    private var table = OrderedTable<Record>()
    private var bytes: [UInt8] = [0]
    /// The offset of the first record, which follows the count.
    private var start = 1

    /// Copies the bytes of the records that are unchanged since the last call, and encodes the
    /// others.
    mutating func encoding(of next: OrderedTable<Record>) -> [UInt8] {
        let changes = next.changes(since: table)
        let addedCount = max(0, next.count - table.count)
        table = next
        guard !changes.isEmpty else { return bytes }
        // These bytes are kept, so leave only the room that new records usually need.
        var writer = WireWriter(reservingCapacity: bytes.count + 96 * (addedCount + 1))
        writer.varint(UInt64(next.count))
        var offset = exchange(&start, with: writer.count)
        var position = 0
        for change in changes {
            let end = self.offset(after: change.oldPosition - position, from: offset)
            writer.raw(bytes[offset..<end])
            if let record = change.new { writer.record { $0.value(record) } }
            let replaced = change.old == nil ? 0 : 1
            offset = self.offset(after: replaced, from: end)
            position = change.oldPosition + replaced
        }
        writer.raw(bytes[offset...])
        bytes = writer.bytes
        return bytes
    }

    /// Skips `count` records, by the length that each begins with.
    private func offset(after count: Int, from start: Int) -> Int {
        bytes.withUnsafeBytes { bytes in
            (0..<count).reduce(start) { offset, _ in
                let length = bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
                return offset + 4 + Int(UInt32(littleEndian: length))
            }
        }
    }
}
