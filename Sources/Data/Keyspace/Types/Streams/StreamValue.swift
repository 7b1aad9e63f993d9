import RDBFormat
import RESPCodec

/// A stream: entries in the order of their ids, and the groups that consume them. A copy shares all
/// memory with its original until one of them changes.
struct StreamValue {
    typealias GroupIndex = PagedList<ConsumerGroup>.Index

    var entries = StreamEntries()
    /// The next entry gets a larger id.
    var lastID = StreamID.zero
    /// The largest id that `XDEL` has removed.
    var maxDeletedID = StreamID.zero
    /// The number of entries that the stream ever had.
    var entriesAdded: UInt64 = 0
    private(set) var groups = PagedList<ConsumerGroup>()
    private(set) var groupByteCount = 0
    /// The number of groups and consumers.
    private(set) var groupHeadCount = 0
    /// The bytes of the names of groups, once for each of their consumers.
    private(set) var repeatedNameByteCount = 0

    var byteCount: Int { entries.byteCount + groups.byteCount + groupByteCount }

    /// Whether a name exceeds ``ConsumerGroup/nameByteLimit``. O(groups + consumers).
    var hasLongNames: Bool {
        let limit = ConsumerGroup.nameByteLimit
        return groups.contains { group in
            group.name.count > limit || group.consumers.contains { $0.name.count > limit }
        }
    }

    var progress: StreamProgress {
        StreamProgress(
            length: Int64(entries.count), added: Int64(bitPattern: entriesAdded),
            firstID: entries.firstID ?? .zero, lastID: lastID, maxDeletedID: maxDeletedID)
    }

    /// Adds an entry, whose names and values are the arguments from `first` on, and then trims.
    mutating func add(
        _ id: StreamID, _ frame: CommandFrame, from first: Int, trim: StreamTrim?,
        limits: EncodingLimits
    ) -> (removed: Int, length: Int) {
        entries.append(id, frame, from: first, limits: limits)
        lastID = id
        if entriesAdded < .max { entriesAdded += 1 }
        let removed = trim.map { entries.trim($0) } ?? 0
        return (removed, entries.count)
    }

    /// - Returns: Whether the entry existed.
    mutating func delete(_ id: StreamID) -> Bool {
        guard entries.remove(id) else { return false }
        maxDeletedID = max(maxDeletedID, id)
        return true
    }

    /// - Returns: False if the name is in use.
    mutating func add(_ group: ConsumerGroup) -> Bool {
        group.name.withUnsafeBytes { name in
            guard groups.index(named: name) == nil else { return false }
            groups.insert(group, at: groups.lowerBound(named: name))
            account(for: group.size, sign: 1)
            return true
        }
    }

    /// See ``ValueObject/relocate(_:by:)``. Consumers and pending entries stay where they are.
    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        let hasMoreGroups = groups.relocate(piece, by: &relocation)
        return entries.relocate(piece, by: &relocation) || hasMoreGroups
    }

    mutating func removeGroup(at index: GroupIndex) {
        account(for: groups.remove(at: index).size, sign: -1)
    }

    @inline(__always)
    mutating func changeGroup<Result>(
        at index: GroupIndex, _ change: (inout ConsumerGroup, StreamEntries) -> Result
    ) -> Result {
        account(for: groups[index].size, sign: -1)
        let result = change(&groups[index], entries)
        account(for: groups[index].size, sign: 1)
        return result
    }

    private mutating func account(for size: ConsumerGroup.Size, sign: Int) {
        groupByteCount += sign * size.byteCount
        groupHeadCount += sign * (1 + 2 * size.consumerCount)
        repeatedNameByteCount += sign * 2 * size.consumerCount * size.nameByteCount
    }
}

/// Computes `entries-read` and `lag` of a group by the rules of Redis 8. `XSETID` and `XGROUP`
/// can set the counters to any number, so the arithmetic wraps.
struct StreamProgress {
    fileprivate let length: Int64
    fileprivate let added: Int64
    fileprivate let firstID: StreamID
    fileprivate let lastID: StreamID
    fileprivate let maxDeletedID: StreamID

    /// Moves the group to the next entry.
    func advance(_ group: inout ConsumerGroup, to id: StreamID) {
        if group.entriesRead != ConsumerGroup.unknownCount, group.lastDeliveredID >= firstID,
            !hasDeletions(from: group.lastDeliveredID)
        {
            group.entriesRead &+= 1
        } else {
            group.entriesRead = entriesAdded(through: id)
        }
        group.lastDeliveredID = id
    }

    /// The number of entries that the group has not delivered; nil if it is unknown. A counter
    /// that a client has set, or that was imported, can be ahead of the stream. The lag is 0 then.
    func lag(of group: ConsumerGroup) -> Int64? {
        guard added != 0, length != 0 else { return 0 }
        if group.lastDeliveredID < firstID, maxDeletedID < firstID { return length }
        var read = group.entriesRead
        if read == ConsumerGroup.unknownCount || hasDeletions(from: group.lastDeliveredID) {
            read = entriesAdded(through: group.lastDeliveredID)
        }
        return read == ConsumerGroup.unknownCount ? nil : max(0, added &- read)
    }

    /// The counters give the answer only at both ends of the stream.
    func entriesAdded(through id: StreamID) -> Int64 {
        if added == 0 || length == 0 && id <= lastID { return added }
        if id != .zero, id < maxDeletedID { return ConsumerGroup.unknownCount }
        if id == lastID { return added }
        guard id < lastID, id <= firstID, !hasDeletions(from: firstID) else {
            return ConsumerGroup.unknownCount
        }
        return added &- length &+ (id == firstID ? 1 : 0)
    }

    /// Whether `XDEL` may have left a gap at or behind the id.
    private func hasDeletions(from id: StreamID) -> Bool {
        length > 0 && maxDeletedID != .zero && maxDeletedID >= id
    }
}

/// Every stream is an object, also a small or an empty one.
final class StreamObject: ValueObject {
    var value: StreamValue

    init(_ value: StreamValue = StreamValue()) { self.value = value }

    override var type: ValueType { .stream }
    override var count: Int { value.entries.count }
    override var byteCount: Int { 32 + MemoryLayout<StreamValue>.size + value.byteCount }
    override var encoding: StaticString { "stream" }

    /// Each entry has an `XADD` of its own. A pending entry takes about twice its memory. Each
    /// group has one `XSETID`, and each consumer up to two.
    override func copyOverhead(keyByteCount: Int) -> Int {
        count * (56 + keyByteCount + Int(value.entries.meanNamesByteCount)) + value.groupByteCount
            + value.groupHeadCount * (64 + keyByteCount) + value.repeatedNameByteCount
    }

    override func copy() -> ValueObject { StreamObject(value) }

    override func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        value.relocate(piece, by: &relocation)
    }

    override func snapshot(for output: ValueOutput) -> any ValueSnapshot {
        output.begin(.stream, count: count == 0 ? 0 : value.entries.chunks.count)
        if output.isForNode, !value.groups.isEmpty { output.rdbType = .stream3 }
        return StreamSnapshot(value)
    }
}
