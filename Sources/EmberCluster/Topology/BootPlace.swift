/// Identifies where a node process runs: a hash of the running kernel and of the data directory
/// that the process has locked. Only one process can hold that lock, so a later process with the
/// same value proves that the earlier one has ended. A copy of the directory has a different value.
public struct BootPlace: Hashable, Sendable {
    /// The hash. 0 is reserved for ``unknown``.
    public let rawValue: UInt64

    /// The value when the kernel or the directory could not be identified. It never proves that a
    /// process has ended, even if both processes have it.
    public static let unknown = BootPlace(rawValue: 0)

    /// Wraps a hash that the caller has computed. It must differ between directories, and between
    /// boots of the machine.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Whether the process that ran at `other` must have ended, because a new process has now
    /// locked the same directory on the same kernel.
    public func provesEnd(ofProcessAt other: BootPlace) -> Bool {
        self == other && self != .unknown
    }
}
