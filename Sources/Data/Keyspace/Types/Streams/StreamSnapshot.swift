import EmberCluster
import RDBFormat

/// Writes a stream in the order of an RDB file: entries, counters, and then each group with its
/// pending entries and its consumers. `StreamRDB.swift` has that layout, and
/// `PartitionView+StreamState.swift` the commands.
///
/// The digest hashes single entries and batches of a fixed size, so borders of chunks and pages do
/// not change it. Only what goes to other nodes has the active times of consumers: Redis 7.0 must
/// load files and payloads.
struct StreamSnapshot: ValueSnapshot {
    private enum Part {
        case entries
        case group
        /// The pending entries of the first group, from this one on.
        case pending(PagedList<PendingEntry>.Index)
        case consumer(ConsumerGroup.ConsumerIndex)
        /// The pending entries of a consumer, from this one on.
        case owned(ConsumerGroup.ConsumerIndex, PagedList<StreamID>.Index)
    }

    /// Pending entries in one step.
    private static let batchSize = 256

    /// Entries and groups that are written are removed.
    private var stream: StreamValue
    private let length: Int
    private let firstID: StreamID
    private var part = Part.entries
    private var record: [UInt8] = []

    init(_ stream: StreamValue) {
        self.stream = stream
        length = stream.entries.count
        firstID = stream.entries.firstID ?? .zero
    }

    mutating func write(to output: ValueOutput) -> Bool {
        if case .entries = part {
            if stream.entries.count > 0 {
                writeEntries(to: output)
            } else {
                writeCounters(to: output)
            }
            return true
        }
        guard let group = stream.groups.first else { return false }
        switch part {
        case .entries, .group: writeHead(of: group, to: output)
        case .pending(let first): writePending(of: group, from: first, to: output)
        case .consumer(let index): writeConsumer(index, of: group, to: output)
        case .owned(let index, let first): writeOwned(by: index, of: group, from: first, to: output)
        }
        return true
    }

    private mutating func writeEntries(to output: ValueOutput) {
        let chunk = stream.entries.chunks[stream.entries.chunks.startIndex]
        guard output.form != .rdb else {
            chunk.appendNode(to: &output.bytes)
            return stream.entries.removeFirst(chunk.count)
        }
        // Each entry repeats the shared names here, so a chunk can be too much for one step.
        let end = output.pendingByteCount + 4 * StreamChunk.byteLimit
        let count = stream.entries.forEach(from: .zero, limit: chunk.count) { entry in
            Self.write(entry, to: output)
            return output.pendingByteCount < end
        }
        stream.entries.removeFirst(count)
    }

    private static func write(_ entry: StreamEntry, to output: ValueOutput) {
        guard output.form == .commands else {
            let head = (entry.id.milliseconds, entry.id.sequence, entry.fieldCount)
            withUnsafeBytes(of: head) { output.hash($0) }
            return entry.forEachString { output.hash($0) }
        }
        output.command("XADD") { command in
            command.add(id: entry.id)
            entry.forEachString { command.add($0) }
        }
    }

    private mutating func writeCounters(to output: ValueOutput) {
        part = .group
        guard output.form != .commands else {
            return output.command("XSETID") { $0.addState(of: stream) }
        }
        RDBString.appendLength(length, to: &record)
        for id in [stream.lastID, firstID, stream.maxDeletedID] { id.appendNumbers(to: &record) }
        RDBString.appendNumber(stream.entriesAdded, to: &record)
        RDBString.appendLength(stream.groups.count, to: &record)
        endRecord(output)
    }

    private mutating func writeHead(of group: ConsumerGroup, to output: ValueOutput) {
        guard output.form != .commands else {
            part = .consumer(group.consumers.startIndex)
            return output.command("XSETID") { $0.addState(of: group) }
        }
        part = .pending(group.pending.startIndex)
        group.name.withUnsafeBytes { RDBString.append($0, to: &record) }
        group.lastDeliveredID.appendNumbers(to: &record)
        // Redis refuses a whole file if a group has read more entries than its stream ever had.
        let isForRedis = output.form == .rdb && !output.isForNode
        let read = min(group.entriesRead, isForRedis ? Int64(clamping: stream.entriesAdded) : .max)
        RDBString.appendNumber(UInt64(bitPattern: read), to: &record)
        RDBString.appendLength(group.pending.count, to: &record)
        endRecord(output)
    }

    private mutating func writePending(
        of group: ConsumerGroup, from first: PagedList<PendingEntry>.Index, to output: ValueOutput
    ) {
        let batch = group.pending[first...].prefix(Self.batchSize)
        for entry in batch {
            entry.id.appendRaw(to: &record)
            record.append(littleEndian: entry.deliveryTime)
            RDBString.appendNumber(UInt64(bitPattern: entry.deliveryCount), to: &record)
        }
        part = .pending(batch.endIndex)
        if batch.endIndex == group.pending.endIndex {
            RDBString.appendLength(group.consumers.count, to: &record)
            part = .consumer(group.consumers.startIndex)
        }
        endRecord(output)
    }

    private mutating func writeConsumer(
        _ index: ConsumerGroup.ConsumerIndex, of group: ConsumerGroup, to output: ValueOutput
    ) {
        guard index != group.consumers.endIndex else {
            part = .group
            return stream.removeGroup(at: stream.groups.startIndex)
        }
        let consumer = group.consumers[index]
        part = .owned(index, consumer.pending.startIndex)
        guard output.form != .commands else { return }
        consumer.name.withUnsafeBytes { RDBString.append($0, to: &record) }
        record.append(littleEndian: consumer.seenTime)
        if output.rdbType == .stream3 { record.append(littleEndian: consumer.activeTime) }
        RDBString.appendLength(consumer.pending.count, to: &record)
        endRecord(output)
    }

    private mutating func writeOwned(
        by index: ConsumerGroup.ConsumerIndex, of group: ConsumerGroup,
        from first: PagedList<StreamID>.Index, to output: ValueOutput
    ) {
        let consumer = group.consumers[index]
        let batch = consumer.pending[first...].prefix(Self.batchSize)
        part =
            batch.endIndex == consumer.pending.endIndex
            ? .consumer(group.consumers.index(after: index)) : .owned(index, batch.endIndex)
        guard output.form == .commands else {
            for id in batch { id.appendRaw(to: &record) }
            return endRecord(output)
        }
        let pending = batch.map { group.pendingEntry($0)! }
        let isImplied =
            consumer.activeTime == (batch.isEmpty ? StreamConsumer.never : consumer.seenTime)
        if !isImplied {
            output.command("XSETID") { $0.addActiveTime(of: consumer, in: group, pending: pending) }
        }
        output.command("XSETID") {
            $0.addState(of: consumer, in: group, pending: isImplied ? pending : [])
        }
    }

    private mutating func endRecord(_ output: ValueOutput) {
        if output.form == .rdb {
            output.bytes += record
        } else {
            record.withUnsafeBytes { output.hash($0) }
        }
        record.removeAll(keepingCapacity: true)
    }
}
