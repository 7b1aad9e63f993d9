/// A period of at most one leader (Raft, section 5.1). Zero before the first election.
public struct Term: RawRepresentable, Hashable, Comparable, Sendable {
    /// The number of the term, which rises by one with each election.
    public let rawValue: UInt64

    /// Wraps a number, such as one read from disk or the network. Every number is valid.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Wraps a number like ``init(rawValue:)``, but without the argument label.
    @inlinable
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// The term of a new member, and of the position before the first entry.
    public static let zero = Term(0)

    /// The term of the next election.
    @inlinable public var next: Term { Term(rawValue + 1) }

    @inlinable
    public static func < (left: Term, right: Term) -> Bool { left.rawValue < right.rawValue }
}

/// A position in the replicated log. The first entry has index 1; zero stands before it.
public struct LogIndex: RawRepresentable, Hashable, Comparable, Sendable {
    /// Counts entries from the beginning of the log, compacted ones included.
    public let rawValue: UInt64

    /// Wraps a number, such as one read from disk or the network. Every number is valid.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Wraps a number like ``init(rawValue:)``, but without the argument label.
    @inlinable
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// The position before the first entry, and the last index of an empty log.
    public static let zero = LogIndex(0)

    /// The index of the entry after this one.
    @inlinable public var next: LogIndex { LogIndex(rawValue + 1) }

    /// The index of the entry before this one. It traps for ``zero``.
    @inlinable public var previous: LogIndex { LogIndex(rawValue - 1) }

    /// The index `count` entries later. `count` must not be negative.
    @inlinable
    public func advanced(by count: Int) -> LogIndex { LogIndex(rawValue + UInt64(count)) }

    /// Returns the number of entries from this index to `other`; negative if `other` is earlier.
    @inlinable
    public func distance(to other: LogIndex) -> Int {
        Int(Int64(other.rawValue) - Int64(rawValue))
    }

    @inlinable
    public static func < (left: LogIndex, right: LogIndex) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// The identity of a member in Raft: the log index of the entry that added it.
///
/// An index is used once in a log, so an id is never reused: a node that was removed and added
/// again is a new member, and votes or acknowledgements of its former self count for nothing.
public struct RaftID: RawRepresentable, Hashable, Comparable, Sendable {
    /// Any number that no other member of the group has ever had.
    public let rawValue: UInt64

    /// Wraps a number, such as one read from disk or the network. Every number is valid.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Wraps a number like ``init(rawValue:)``, but without the argument label.
    @inlinable
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    @inlinable
    public static func < (left: RaftID, right: RaftID) -> Bool { left.rawValue < right.rawValue }
}

/// Identifies a disk write that a ``RaftCore`` has asked for. Writes must be made in the order of
/// their tokens.
public struct WriteToken: RawRepresentable, Hashable, Comparable, Sendable {
    /// The sequence number of the write. The first write after a start has 1.
    public let rawValue: UInt64

    /// Recreates a token from its number, for callers whose storage layer passes only the number.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Wraps a number like ``init(rawValue:)``, but without the argument label.
    @inlinable
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Whether `left` must be written first.
    @inlinable
    public static func < (left: WriteToken, right: WriteToken) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// Identifies a read. The caller of ``RaftCore/readIndex(_:canWait:)`` chooses it and must never
/// reuse it, or the answer to an old request could be taken for the answer to its retry.
public struct ReadToken: RawRepresentable, Hashable, Sendable {
    /// The caller's number, which the core returns unchanged. A counter is enough.
    public let rawValue: UInt64

    /// Wraps the caller's number for a read.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Wraps a number like ``init(rawValue:)``, but without the argument label.
    @inlinable
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

extension Term: CustomStringConvertible {
    /// The term as text for logs, such as `t3`.
    public var description: String { "t\(rawValue)" }
}

extension LogIndex: CustomStringConvertible {
    /// The index as text for logs, such as `i42`.
    public var description: String { "i\(rawValue)" }
}

extension RaftID: CustomStringConvertible {
    /// The ID as text for logs, such as `n1`.
    public var description: String { "n\(rawValue)" }
}
