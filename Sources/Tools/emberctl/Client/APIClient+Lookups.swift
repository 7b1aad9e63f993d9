// Turns what an operator types into whole ids, which mean the same at every node.

import APIDocuments

extension APIClient {
    /// - Parameter name: An id, a unique prefix of one, a Redis address, or `self`.
    func node(named name: String) throws -> NodeDocument {
        do {
            return try get("/v1/nodes/\(APIRequest.escape(name.isEmpty ? " " : name))")
        } catch let error as CommandError where error.isAboutName {
            throw CommandError(
                "node '\(name)' not found", details: error.details,
                hint: "use an ID or address from 'emberctl node list'")
        }
    }

    /// - Parameter name: A shard id, a unique prefix of one, or the name of one of its nodes.
    /// - Returns: The shard, and the node if the name is that of a node.
    func shard(named name: String) throws -> (shard: ShardDocument, node: NodeDocument?) {
        let escaped = APIRequest.escape(name.isEmpty ? " " : name)
        func find<T: Decodable>(_ path: String, _ type: T.Type) throws -> T? {
            do {
                return try get(path, as: type)
            } catch let error as CommandError where error.isAboutName {
                return nil
            }
        }
        let shard = try find("/v1/shards/\(escaped)", ShardDocument.self)
        let node = try find("/v1/nodes/\(escaped)", NodeDocument.self)
        // The API also finds a shard by the name of one of its nodes.
        if let shard, !shard.id.hasPrefix(name.lowercased()) { return (shard, node) }
        if let shard, node == nil || node?.shard_id == shard.id { return (shard, nil) }
        guard let node, shard == nil else {
            throw CommandError(
                shard == nil
                    ? "shard or node '\(name)' not found"
                    : "'\(name)' is ambiguous: it matches a shard, and a node of another shard",
                hint: "use an ID or address from 'emberctl status'")
        }
        return (try get("/v1/shards/\(node.shard_id)"), node)
    }

    /// - Parameter name: An id, or a unique beginning or end of one.
    func operation(named name: String) throws -> OperationDocument {
        var ids = [name]
        if name.count != 36 {
            ids = try list("/v1/operations", \OperationListDocument.operations).map(\.id)
                .filter { $0.isShortened(to: name) }
        }
        let hint = "'emberctl operation list' shows the IDs"
        guard ids.count <= 1 else {
            throw CommandError(
                "'\(name)' is ambiguous: it matches \(ids.count) operations", hint: hint)
        }
        do {
            if let id = ids.first { return try get("/v1/operations/\(APIRequest.escape(id))") }
        } catch let error as CommandError where error.isAboutName {}
        throw CommandError("there is no operation '\(name)'", hint: hint)
    }
}

extension String {
    /// Whether the name stands for this id of an operation or a backup.
    func isShortened(to name: String) -> Bool {
        name.count >= 4 && (hasPrefix(name) || hasSuffix(name))
    }
}

extension CommandError {
    var isAboutName: Bool { code == .notFound || code == .invalidArgument }
}
