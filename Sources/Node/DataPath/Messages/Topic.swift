/// A channel or a pattern that clients subscribe to.
public struct Topic: Hashable, Sendable {
    /// The raw values are sent on the links between nodes.
    public enum Kind: UInt8, CaseIterable, Sendable {
        case channel
        case pattern
        /// A channel of sharded Pub/Sub. Only the shard of its slot knows it.
        case shardChannel
    }

    /// The maximum bytes of a name, because every `PUBLISH` hashes its channel and compares it with
    /// all patterns.
    package static let nameByteLimit = 64 << 10
    /// The maximum sum of ``cost`` over one node's subscriptions. Every other node stores its
    /// topics.
    package static let totalCostLimit = 256 << 20

    package let kind: Kind
    package let name: [UInt8]

    package init(_ kind: Kind, _ name: some Sequence<UInt8>) {
        self.kind = kind
        self.name = Array(name)
    }

    /// About the memory of one subscription, in bytes.
    package var cost: Int { Self.cost(ofNameWith: name.count) }

    package static func cost(ofNameWith byteCount: Int) -> Int { byteCount + 192 }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(kind.rawValue)
        name.withUnsafeBytes { hasher.combine(bytes: $0) }
    }
}

/// A published message. Its bytes are valid only during the call that gets it.
package struct Message {
    package let channel: UnsafeRawBufferPointer
    package let payload: UnsafeRawBufferPointer
    /// Whether it comes from `SPUBLISH`.
    package let isSharded: Bool

    package init(
        _ payload: UnsafeRawBufferPointer, on channel: UnsafeRawBufferPointer, isSharded: Bool
    ) {
        self.channel = channel
        self.payload = payload
        self.isSharded = isSharded
    }
}
