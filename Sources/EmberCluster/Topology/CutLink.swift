/// Two members that are alive, and reach each other only through a third one (see "A second route"
/// in ClusterEngine/DESIGN.md). A link also counts as cut if it works in one direction.
public struct CutLink: Identifiable, Hashable, Comparable, Sendable {
    /// The member with the lower id.
    public let first: NodeID
    /// The member with the higher id.
    public let second: NodeID

    /// The maximum number of cut links in the log. A cut between two large zones has far more.
    package static let countLimit = 1_024

    /// The order of the two members does not matter.
    public init(_ one: NodeID, _ other: NodeID) {
        first = min(one, other)
        second = max(one, other)
    }

    /// A link is its own key in a table.
    public var id: CutLink { self }

    /// ``first`` and ``second``.
    public var ends: [NodeID] { [first, second] }

    /// Orders by ``first``, and then by ``second``.
    public static func < (left: CutLink, right: CutLink) -> Bool {
        (left.first, left.second) < (right.first, right.second)
    }
}
