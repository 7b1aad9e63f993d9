/// The flags that a script declares in its shebang, or a function when it is registered.
///
/// The raw values are stored in the log.
package struct ScriptFlags: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static let noWrites = ScriptFlags(rawValue: 1 << 0)
    package static let allowOOM = ScriptFlags(rawValue: 1 << 1)
    package static let allowStale = ScriptFlags(rawValue: 1 << 2)
    package static let noCluster = ScriptFlags(rawValue: 1 << 3)
    package static let allowCrossSlotKeys = ScriptFlags(rawValue: 1 << 4)

    /// The names that Redis uses for the flags, in the order of the bits.
    private static let allNames = [
        "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys",
    ]

    /// The flag that Redis calls `name`.
    package init?(name: String) {
        guard let bit = Self.allNames.firstIndex(of: name) else { return nil }
        rawValue = 1 << bit
    }

    /// The names of the flags that are set, in the order in which `FUNCTION LIST` shows them.
    package var names: [String] {
        Self.allNames.enumerated().filter { rawValue >> $0.offset & 1 == 1 }.map(\.element)
    }
}
