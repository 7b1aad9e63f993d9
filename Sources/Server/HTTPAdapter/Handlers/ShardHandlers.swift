// `/v1/shards`: the shards of the log, with the health that this node observes.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer

extension ControlHandlers {
    func listShards(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("consistency", "health", "node_id", "include_spares")
        let health = try query.text("health")?.choice(\MemberHealth.name, at: "health")
        let node = try nodeID(ifGiven: query.text("node_id"), at: "node_id", from: reading)
        let view = reading.view
        let includesSpares = try query.flag("include_spares") || node != nil
        let listed = includesSpares ? Array(view.state.shards) : view.state.shardsWithoutSpares
        let shards = listed.filter { shard in
            health.admits(view.service(of: shard))
                && node.map { view.state.nodes[$0]?.shard == shard.id } ?? true
        }
        let page = try request.page(of: shards) { PageKey($0.id.description) }
        let ownership = SlotOwnership(view.state.slots)
        let document = ShardListDocument(
            revision: view.state.revision,
            shards: page.items.map { ShardDocument($0, view, ownership) },
            next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getShard(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let id = try shardID(in: request, from: reading)
        _ = try request.query("consistency")
        guard let shard = reading.view.state.shards[id] else { throw problem(.unknownShard(id)) }
        let ownership = SlotOwnership(reading.view.state.slots)
        return try reply(
            ShardDocument(shard, reading.view, ownership), from: reading,
            taggedBy: shard.revision)
    }
}

extension ClusterState {
    /// Each spare has an empty shard of its own, which operators do not count as a shard.
    var shardsWithoutSpares: [Shard] {
        let spares = spares
        return shards.filter { !spares.contains($0.primary) }
    }
}

extension ShardDocument {
    init(_ shard: Shard, _ view: ClusterView, _ ownership: SlotOwnership) {
        self.init(shard, in: view.state, health: view.service(of: shard).name, ownership)
    }
}
