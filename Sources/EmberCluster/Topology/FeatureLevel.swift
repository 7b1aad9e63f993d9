/// A set of formats that every binary of a cluster can read (see "Versions" in
/// EmberCluster/DESIGN.md).
///
/// The log holds the cluster's level. The level gates the entries, messages and files that older
/// binaries cannot read, so nothing above it is written. An operator can raise it when every
/// member's binary knows the next one. It never rises by itself, and never falls. Until it rises,
/// each member can return to its older binary.
public struct FeatureLevel: Hashable, Comparable, Sendable {
    /// The number of the level, by which levels are ordered. Those below ``oldest`` were never
    /// released.
    public let number: Int
    /// The first release that knows this level, as `ember-node --version` prints it.
    public let release: String

    package static let numberLimit = Int(UInt16.max)
    /// The maximum length of ``release``, in bytes of UTF-8.
    package static let releaseByteLimit = 32

    /// Names a level, also one that this version does not know. Known levels are in ``all``.
    public init(number: Int, release: String) {
        self.number = number
        self.release = release
    }

    /// The formats of 0.8.0.
    public static let seventh = FeatureLevel(number: 7, release: "0.8.0")

    /// The formats of 0.9.0.
    public static let eighth = FeatureLevel(number: 8, release: "0.9.0")

    /// The levels that this version knows, ascending.
    public static let all = [seventh, eighth]

    /// The first of ``all``.
    public static let oldest = seventh

    /// The last of ``all``.
    public static let highest = eighth

    /// Why this version cannot run in a cluster of this level, and what the operator can do.
    package var refusal: String {
        """
        the cluster has feature level \(number), which this version does not support; start \
        ember-node \(release) or later
        """
    }

    public static func < (left: FeatureLevel, right: FeatureLevel) -> Bool {
        left.number < right.number
    }
}

extension FeatureLevel: CustomStringConvertible {
    /// For messages to operators, such as `7 (ember-node 0.8.0 and later)`.
    public var description: String { "\(number) (ember-node \(release) and later)" }
}
