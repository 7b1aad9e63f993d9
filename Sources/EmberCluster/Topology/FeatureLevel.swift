/// A set of formats that every binary of a cluster can read (DESIGN D14).
///
/// The log holds the cluster's level. The level gates the entries, messages and files that older
/// binaries cannot read, so nothing above it is written. It rises when every member's binary knows
/// the next one, and never falls. Until it rises, each member can return to its older binary.
public struct FeatureLevel: Hashable, Comparable, Sendable {
    /// Levels are ordered by it. Those below 6 came before the first release.
    public let number: Int
    /// The first release that knows this level, as `ember-node --version` prints it.
    public let release: String

    package static let numberLimit = Int(UInt16.max)
    /// In bytes of UTF-8.
    package static let releaseByteLimit = 32

    /// Names a level, also one that this version does not know. Known levels are in ``all``.
    public init(number: Int, release: String) {
        self.number = number
        self.release = release
    }

    /// The formats of 0.6.0.
    public static let sixth = FeatureLevel(number: 6, release: "0.6.0")

    /// The formats that are new in 0.7.0. The changelog names what needs them.
    public static let seventh = FeatureLevel(number: 7, release: "0.7.0")

    /// The levels that this version knows, ascending.
    public static let all = [sixth, seventh]

    /// The first of ``all``. No node runs in a cluster below it.
    public static let oldest = sixth

    /// The last of ``all``.
    public static let highest = seventh

    /// The level of a log, a snapshot or a peer that names none.
    package static let unnamed = FeatureLevel(number: 1, release: "0.1.0")

    /// Why this version cannot run in a cluster of this level, and what the operator can do.
    package var refusal: String {
        let oldest = "ember-node \(Self.oldest.release)"
        let restore = "make a backup with \(oldest), and restore it into a new cluster"
        if self == .unnamed {
            // A higher level would not help: the old entries stay in the log.
            return "the cluster's log began at feature level 1, which this version cannot read; "
                + restore
        }
        let remedy =
            self < .oldest
            ? "run \(oldest) on all nodes and raise the level with 'emberctl upgrade finalize', or "
                + restore
            : "start ember-node \(release) or later"
        return "the cluster has feature level \(number), which this version does not know; "
            + remedy
    }

    public static func < (left: FeatureLevel, right: FeatureLevel) -> Bool {
        left.number < right.number
    }
}

extension FeatureLevel: CustomStringConvertible {
    /// For messages to operators, such as `7 (ember-node 0.7.0 and later)`.
    public var description: String { "\(number) (ember-node \(release) and later)" }
}
