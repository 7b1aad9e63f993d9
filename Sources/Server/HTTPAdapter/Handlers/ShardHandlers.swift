// `/v1/shards`: the shards of the log, with the health that this node observes.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer

extension ControlHandlers {
    func listShards(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        return try reply(ShardListDocument(reading.view), from: reading)
    }

    func getShard(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let id = try identifier(ShardID.self, in: request)
        _ = try request.query("consistency")
        guard let shard = reading.view.state.shards[id] else { throw problem(.unknownShard(id)) }
        let ownership = SlotOwnership(reading.view.state.slots)
        return try reply(
            ShardDocument(shard, reading.view, ownership), from: reading,
            taggedBy: shard.revision)
    }
}

extension ShardListDocument {
    fileprivate init(_ view: ClusterView) {
        let ownership = SlotOwnership(view.state.slots)
        self.init(
            revision: view.state.revision,
            shards: view.state.shards.map { ShardDocument($0, view, ownership) })
    }
}

extension ShardDocument {
    init(_ shard: Shard, _ view: ClusterView, _ ownership: SlotOwnership) {
        self.init(
            id: shard.id.description, epoch: shard.epoch.rawValue, config_epoch: shard.configEpoch,
            primary_id: shard.primary.description, health: view.service(of: shard).name,
            replica_ids: shard.replicas.map(\.description),
            in_sync_replica_ids: shard.replicas.filter { shard.isInSync(anyOf: [$0]) }
                .map(\.description),
            slot_count: ownership.count(of: shard.id), slots: ownership.ranges(of: shard.id),
            revision: shard.revision)
    }
}
