// Finds nodes and shards in a topology, and names them for people.

import APIDocuments

extension ShardDocument {
    /// Whether it is one node that serves nothing.
    var isSpare: Bool { slot_count == 0 && replica_ids.isEmpty }
}

extension TopologyDocument {
    func node(withID id: String) -> TopologyNodeDocument? { nodes.first { $0.id == id } }

    /// Nil also for the empty shard of a spare, which the topology does not list.
    func shard(withID id: String) -> ShardDocument? { shards.first { $0.id == id } }

    /// The ID of the shard's primary, or of the spare whose empty shard this is.
    func primary(ofShard id: String) -> String? {
        shard(withID: id)?.primary_id ?? nodes.first { $0.shard_id == id }?.id
    }

    /// The node's address, or its short id if it has none.
    func name(ofNode id: String) -> String {
        guard let node = node(withID: id), !node.host.isEmpty else { return Format.id(id) }
        return node.address
    }

    /// The shard's short id, and the address of its primary.
    func name(ofShard id: String) -> String {
        "shard \(Format.id(id))" + (primary(ofShard: id).map { " (\(name(ofNode: $0)))" } ?? "")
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

extension TopologyDocument {
    /// Says which nodes a merged result lacks. It prints nothing if there are none.
    func warn(ofUnreported ids: [String]) {
        guard !ids.isEmpty else { return }
        let names = Set(ids).map(name(ofNode:)).sorted().joined(separator: ", ")
        Terminal.note(
            "\("warning:", .yellow) these nodes are down or too slow, and are left out: \(names)")
    }
}
