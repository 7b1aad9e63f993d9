/// What one node asks the service of another node (see "Any node answers" in
/// ClusterService/DESIGN.md). The engine only carries it.
package enum ServiceRequest: Hashable, Sendable {
    /// The request of an HTTP client.
    case client(ForwardedRequest)
    /// A `NodeQuestion` in its wire form. It is decoded by the service, off the control thread.
    case question([UInt8], to: NodeID)

    /// The maximum size of a question in bytes. The largest question is the dry run of a restore,
    /// which names a position for each shard.
    package static let questionByteLimit = 512 << 10

    /// The intended receiver. It is named because another node may use its address by now.
    package var node: NodeID {
        switch self {
        case .client(let request): request.node
        case .question(_, let node): node
        }
    }
}

/// The reply to a ``ServiceRequest``.
package enum ServiceReply: Hashable, Sendable {
    case client(ForwardedReply)
    /// A `NodeAnswer` in its wire form.
    case answer([UInt8])

    /// The maximum size of an answer in bytes. It equals the limit for forwarded HTTP replies,
    /// because both use the same connection.
    package static let answerByteLimit = ForwardedReply.bodyByteLimit
}
