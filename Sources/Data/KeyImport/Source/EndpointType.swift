/// How a Redis Cluster names its nodes to clients, by `cluster-preferred-endpoint-type`.
///
/// Managed services refuse `CONFIG GET`, so the type is read from the reply to `CLUSTER SLOTS`.
/// That reply lacks the nodes without slots, so the addresses still come from `CLUSTER NODES`.
package enum EndpointType: Sendable {
    case ip
    case hostname
    /// `unknown-endpoint`: clients use the host that they have asked, with the port of each node.
    case askedHost

    /// - Parameter slots: Each range is its first and last slot, followed by its nodes. A node is
    ///   its endpoint, port and id, and since Redis 7 the addresses that are not its endpoint.
    /// - Returns: Nil if the node knows of no slots yet.
    package init?(slots: Reply) {
        guard slots != .list([]) else { return nil }
        guard case .list(let ranges) = slots, case .list(let range)? = ranges.first,
            range.count > 2, case .list(let node) = range[2], node.count > 3,
            case .list(let others) = node[3], others.contains(where: { $0.text == "ip" })
        else {
            self = .ip
            return
        }
        self = node[0] == .bulk(nil) ? .askedHost : .hostname
    }
}
