// Finds nodes and shards in a topology, and names them for people.

import APIDocuments

extension TopologyNodeDocument {
    /// Where Redis clients connect, as `host:port`.
    var address: String { Endpoint.authority(host, resp_port) }
}

extension ShardDocument {
    /// Whether it is one node that serves nothing.
    var isSpare: Bool { slot_count == 0 && replica_ids.isEmpty }
}

extension TopologyDocument {
    func node(withID id: String) -> TopologyNodeDocument? { nodes.first { $0.id == id } }

    func shard(withID id: String) -> ShardDocument? { shards.first { $0.id == id } }

    /// The node's address, or its short id if it has none.
    func name(ofNode id: String) -> String {
        guard let node = node(withID: id), !node.host.isEmpty else { return Format.id(id) }
        return node.address
    }

    /// The shard's short id, and the address of its primary.
    func name(ofShard id: String) -> String {
        "shard \(Format.id(id))"
            + (shard(withID: id).map { " (\(name(ofNode: $0.primary_id)))" } ?? "")
    }

    /// Names a subject of the API, such as `node:ID`.
    func name(ofSubject subject: String) -> String {
        let kind = subject.prefix { $0 != ":" }
        let id = String(subject.dropFirst(kind.count + 1))
        return switch kind {
        case "node": name(ofNode: id)
        case "shard": name(ofShard: id)
        case "address": id
        case "cluster": "the cluster"
        default: id.isEmpty ? subject : "\(kind) \(id)"
        }
    }
}
