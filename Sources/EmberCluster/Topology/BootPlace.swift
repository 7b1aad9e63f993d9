/// The place of a process: a hash of the running kernel and of the locked data directory. Two
/// processes cannot run at the same place at the same time. So a later process there proves that
/// the earlier one has ended. A copy of the directory is another place.
public struct BootPlace: Hashable, Sendable {
    /// The hash. 0 is reserved for ``unknown``.
    public let rawValue: UInt64

    /// An unknown place. It proves nothing, not even when it is compared with itself.
    public static let unknown = BootPlace(rawValue: 0)

    /// Wraps a hash that the caller has computed. It must differ between directories, and between
    /// boots of the machine.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Whether a process that holds the lock at this place proves that the process at the other
    /// place has ended.
    public func provesEnd(ofProcessAt other: BootPlace) -> Bool {
        self == other && self != .unknown
    }
}
