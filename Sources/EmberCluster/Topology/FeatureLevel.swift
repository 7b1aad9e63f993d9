/// A set of formats that every binary of a cluster can read (DESIGN D14).
///
/// The log holds the cluster's level. The level gates the entries, messages and files that older
/// binaries cannot read, so nothing above it is written. It rises when every member's binary knows
/// the next one, and never falls. Until it rises, each member can return to its older binary.
public struct FeatureLevel: Hashable, Comparable, Sendable {
    /// From 1 on. Levels are ordered by it.
    public let number: Int
    /// The first release that knows this level, as `ember-node --version` prints it.
    public let release: String

    package static let numberLimit = Int(UInt16.max)
    /// In bytes of UTF-8.
    package static let releaseByteLimit = 32

    /// Names a level, also one that only a later release knows. Known levels are in ``all``.
    public init(number: Int, release: String) {
        self.number = number
        self.release = release
    }

    /// The formats of the first releases. A log that names no level has this one.
    public static let first = FeatureLevel(number: 1, release: "0.1.0")

    /// A shard's id comes from the entry that made it. A shard has an in-sync set. Snapshots
    /// consist of sections.
    public static let second = FeatureLevel(number: 2, release: "0.2.0")

    /// A slot can be open: its keys move one by one, and clients follow them by `ASK`.
    public static let third = FeatureLevel(number: 3, release: "0.3.0")

    /// The log holds users and tokens, the TLS ports of nodes, and who has asked for a change.
    public static let fourth = FeatureLevel(number: 4, release: "0.4.0")

    /// Keys have every data type. Replication streams and the files of keys hold their commands.
    public static let fifth = FeatureLevel(number: 5, release: "0.5.0")

    /// The log holds functions, Redis' settings and jobs on keys. Nodes forward published messages.
    public static let sixth = FeatureLevel(number: 6, release: "0.6.0")

    /// The formats that are new in 0.7.0. The changelog names what needs them.
    public static let seventh = FeatureLevel(number: 7, release: "0.7.0")

    /// The levels that this version knows, ascending.
    public static let all = [first, second, third, fourth, fifth, sixth, seventh]

    /// The last of ``all``.
    public static let highest = seventh

    public static func < (left: FeatureLevel, right: FeatureLevel) -> Bool {
        left.number < right.number
    }
}

extension FeatureLevel: CustomStringConvertible {
    /// For messages to operators, such as `2 (ember-node 0.2.0 and later)`.
    public var description: String { "\(number) (ember-node \(release) and later)" }
}
