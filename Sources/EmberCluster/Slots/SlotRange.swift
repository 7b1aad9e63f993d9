/// An inclusive range of slots; prints as `7` or `0-5460`, the way `CLUSTER NODES` prints it.
public struct SlotRange: Hashable, Comparable, Sendable {
    /// The first slot.
    public let start: HashSlot
    /// The last slot, which is part of the range. Never before ``start``.
    public let end: HashSlot

    /// Every slot there is: `0-16383`.
    public static let all = SlotRange(indexes: 0..<HashSlot.count)

    /// Creates the range from `start` through `end`; nil when `end` is before `start`.
    public init?(_ start: HashSlot, _ end: HashSlot) {
        guard start <= end else { return nil }
        self.init(uncheckedStart: start, end: end)
    }

    /// Creates a range from unchecked numbers; nil unless 0 <= `start` <= `end` <= 16383.
    public init?(start: Int, end: Int) {
        guard let first = HashSlot(start), let last = HashSlot(end) else { return nil }
        self.init(first, last)
    }

    /// The range of one slot.
    public init(_ slot: HashSlot) {
        self.init(uncheckedStart: slot, end: slot)
    }

    /// Parses `7` or `0-5460`; nil for anything else.
    public init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        // Reject a leading `+`, which `Int` would accept.
        guard parts.count <= 2, parts.allSatisfy({ $0.utf8.first != UInt8(ascii: "+") }),
            let start = Int(parts[0]), let end = Int(parts[parts.count - 1])
        else { return nil }
        self.init(start: start, end: end)
    }

    /// Creates a range from indexes that are known to be valid slots. They must not be empty.
    init(indexes: Range<Int>) {
        start = HashSlot(unchecked: UInt16(indexes.lowerBound))
        end = HashSlot(unchecked: UInt16(indexes.upperBound - 1))
    }

    private init(uncheckedStart start: HashSlot, end: HashSlot) {
        self.start = start
        self.end = end
    }

    /// Number of slots, at least 1.
    public var count: Int { end.index - start.index + 1 }

    /// Whether the slot is in the range, including both ends.
    public func contains(_ slot: HashSlot) -> Bool { start <= slot && slot <= end }

    /// The slots in ascending order.
    public var slots: some Sequence<HashSlot> {
        (start.rawValue...end.rawValue).lazy.map { HashSlot(unchecked: $0) }
    }

    /// Orders by start, then by end.
    public static func < (left: SlotRange, right: SlotRange) -> Bool {
        (left.start, left.end) < (right.start, right.end)
    }
}

extension SlotRange: CustomStringConvertible {
    /// `7` for one slot, otherwise `0-5460`.
    public var description: String { start == end ? "\(start)" : "\(start)-\(end)" }
}
