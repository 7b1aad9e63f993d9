// How people name nodes and shards without typing 40 digits.

package import ClusterEngine
package import EmberCluster

/// The first digits of an id, or all of them.
package struct IdentifierPrefix: Hashable, Sendable {
    /// The minimum length of a prefix, as in Git. A shorter one would too easily match the wrong
    /// node.
    package static let digitCountMin = 4

    private let digits: String

    /// Nil unless the text has 4 to 40 hexadecimal digits, of either case.
    package init?(_ text: String) {
        guard (Self.digitCountMin...NodeID.digitCount).contains(text.utf8.count),
            text.allSatisfy({ $0.isASCII && $0.isHexDigit })
        else { return nil }
        digits = text.lowercased()
    }

    /// The ids that begin with this prefix. A complete id is returned even if it is not in the
    /// list, because a newer state may have it.
    package func matches<Subject>(
        among ids: @autoclosure () -> [HexIdentifier<Subject>]
    ) -> [HexIdentifier<Subject>] {
        if let id = HexIdentifier<Subject>(hex: digits) { return [id] }
        return ids().filter { $0.description.hasPrefix(digits) }
    }
}

/// A way in which a client can refer to a member: `self`, a prefix of its id, or its address.
package enum NodeReference: Hashable, Sendable {
    /// `self`: the node that has the request.
    case thisNode
    case prefix(IdentifierPrefix)
    /// `host:port` for Redis clients, as the node announces it to them or to its peers.
    case address(String)

    /// Nil if the text has none of the forms.
    package init?(_ text: String) {
        if text == "self" {
            self = .thisNode
        } else if let prefix = IdentifierPrefix(text) {
            self = .prefix(prefix)
        } else if let colon = text.lastIndex(of: ":"), colon != text.startIndex,
            text.utf8.count <= 300, UInt32(text[colon...].dropFirst()) != nil
        {
            self = .address(text.lowercased())
        } else {
            return nil
        }
    }

    /// The members that the name fits.
    package func matches(in view: ClusterView) -> [NodeID] {
        switch self {
        case .thisNode: [view.selfID]
        case .prefix(let prefix): prefix.matches(among: view.state.nodes.map(\.id))
        case .address(let address):
            view.state.nodes.filter { node in
                [node, node.forClients].contains {
                    $0.address.respAuthority.lowercased() == address
                }
            }.map(\.id)
        }
    }
}
