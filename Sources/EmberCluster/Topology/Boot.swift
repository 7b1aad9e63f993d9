/// How often a node has started: a counter on its disk.
public typealias BootEpoch = UInt64

/// One process of a node: the number of its start, and a random number drawn at this start.
///
/// A later process on the same disk has a higher epoch. If two processes have the same epoch and
/// different nonces, one of them runs on a copy of the other's disk. The order by nonce has no
/// meaning; it only ensures that all nodes compare two processes in the same way.
public struct Boot: Hashable, Comparable, Sendable {
    /// The epoch in the upper 32 bits and the nonce in the lower, so that both fit the 8 bytes that
    /// gossip has for them.
    public let rawValue: UInt64

    /// No process is known.
    public static let none = Boot(rawValue: 0)

    /// A placeholder for an unknown process that may have served. Every real process counts as its
    /// successor.
    package static let replaced = Boot(epoch: 0, nonce: 1)

    /// Restores a boot from ``rawValue``. Every number is valid.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Names a process. The epoch must be below 2^32; the nonce is random.
    public init(epoch: BootEpoch, nonce: UInt32) {
        rawValue = epoch << 32 | UInt64(nonce)
    }

    /// The number of the start: 1 at the first start of a node, and 0 only if this names no real
    /// process.
    public var epoch: BootEpoch { rawValue >> 32 }
    /// Distinguishes processes that started from copies of one disk.
    public var nonce: UInt32 { UInt32(truncatingIfNeeded: rawValue) }

    /// Returns the identity of the node's next process: the epoch plus one, with the given nonce.
    public func next(nonce: UInt32) -> Boot { Boot(epoch: epoch + 1, nonce: nonce) }

    /// Whether this process cannot be a successor of the other one: it is older, or it runs on a
    /// copy of the other's disk. No process is its own successor.
    public func isOutdated(by other: Boot) -> Bool { self != other && epoch <= other.epoch }

    /// Orders by epoch, then by nonce.
    public static func < (left: Boot, right: Boot) -> Bool { left.rawValue < right.rawValue }
}

extension Boot: CustomStringConvertible {
    /// The form in logs, such as `12-9f3a01bc`.
    public var description: String {
        "\(epoch)-\(nonce.hexadecimal)"
    }
}

extension Boot: ExpressibleByIntegerLiteral {
    /// A boot with this epoch and nonce 0, for tests and simulations without copied disks.
    public init(integerLiteral epoch: BootEpoch) { self.init(epoch: epoch, nonce: 0) }
}
