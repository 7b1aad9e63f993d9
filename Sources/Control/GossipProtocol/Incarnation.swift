/// How often a member has contradicted accusations since its process started.
///
/// Only the member itself raises it (SWIM, 4.2), so a statement with a higher incarnation is always
/// newer. It begins at zero whenever the process restarts.
public struct Incarnation: Hashable, Comparable, Sendable {
    /// The raw number. Only its order has a meaning.
    public let value: UInt64

    /// A process has this incarnation until it refutes a suspicion.
    public static let zero = Incarnation(0)

    /// Creates an incarnation from its raw number, for the decoder of a transport.
    @inlinable
    public init(_ value: UInt64) {
        self.value = value
    }

    /// The next higher incarnation. It saturates at the maximum, which only a forged rumor can
    /// reach.
    public var next: Incarnation {
        Incarnation(value == .max ? .max : value + 1)
    }

    @inlinable
    public static func < (left: Incarnation, right: Incarnation) -> Bool {
        left.value < right.value
    }
}

extension Incarnation: CustomStringConvertible {
    /// The decimal number.
    public var description: String { "\(value)" }
}
