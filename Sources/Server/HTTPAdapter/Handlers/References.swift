// Nodes and shards as requests name them, in paths, queries and bodies.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    /// The node with this id, prefix of an id or address; or this node, for `self`.
    ///
    /// - Parameters:
    ///   - location: A JSON pointer, or the name of a parameter.
    ///   - reading: By default the view at hand.
    func nodeID(
        _ text: String, at location: String, from reading: Reading? = nil
    ) throws(Problem) -> NodeID {
        guard let reference = NodeReference(text) else {
            throw Problem(
                fault:
                    "must be a node ID, an ID prefix of at least 4 digits, host:port, or self",
                at: location)
        }
        let matches = reference.matches(in: (reading ?? localReading).view)
        return try only(matches, "node", named: text, at: location)
    }

    /// The shard with this id or prefix of an id; or else the shard of the node with this name.
    func shardID(
        _ text: String, at location: String, from reading: Reading? = nil
    ) throws(Problem) -> ShardID {
        guard let reference = NodeReference(text) else {
            throw Problem(
                fault: """
                    must be a shard ID, an ID prefix of at least 4 digits, or the ID or \
                    address of a node in the shard
                    """, at: location)
        }
        let view = (reading ?? localReading).view
        let named = IdentifierPrefix(text)?.matches(among: view.state.shards.map(\.id)) ?? []
        let ofNodes = Set(reference.matches(in: view).compactMap { view.state.nodes[$0]?.shard })
        let isOfNode = !ofNodes.isEmpty && named.allSatisfy { view.state.shards[$0] == nil }
        return try only(isOfNode ? ofNodes.sorted() : named, "shard", named: text, at: location)
    }

    /// Nil for a field that was left out.
    func nodeID(
        ifGiven text: String?, at location: String, from reading: Reading? = nil
    ) throws(Problem) -> NodeID? {
        guard let text else { return nil }
        return try nodeID(text, at: location, from: reading)
    }

    /// The same, but an id that no member has is refused.
    func memberID(
        ifGiven text: String?, at location: String, from reading: Reading
    ) throws(Problem) -> NodeID? {
        guard let id = try nodeID(ifGiven: text, at: location, from: reading) else { return nil }
        guard reading.view.state.nodes[id] != nil else { throw problem(.unknownNode(id)) }
        return id
    }

    func shardID(
        ifGiven text: String?, at location: String, from reading: Reading? = nil
    ) throws(Problem) -> ShardID? {
        guard let text else { return nil }
        return try shardID(text, at: location, from: reading)
    }

    /// The node in the path.
    func nodeID(in request: HTTPRequest, from reading: Reading? = nil) throws(Problem) -> NodeID {
        try nodeID(request.parameter("id"), at: "id", from: reading)
    }

    /// The shard in the path.
    func shardID(in request: HTTPRequest, from reading: Reading? = nil) throws(Problem) -> ShardID {
        try shardID(request.parameter("id"), at: "id", from: reading)
    }

    private func only<Subject>(
        _ matches: [HexIdentifier<Subject>], _ noun: String, named text: String, at location: String
    ) throws(Problem) -> HexIdentifier<Subject> {
        guard let id = matches.first else {
            throw missing(
                "There is no \(noun) \(text); see 'emberctl node list' (GET /v1/\(noun)s).")
        }
        guard matches.count == 1 else {
            throw Problem(
                fault: """
                    matches \(matches.count) \(noun)s, such as \(id) and \(matches[1]); use a \
                    longer ID prefix
                    """, at: location)
        }
        return id
    }
}
