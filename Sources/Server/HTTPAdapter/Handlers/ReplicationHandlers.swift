// The lag of a shard's replicas, and the comparison of their keys. Only the primary knows them,
// so these handlers run there.

import APIDocuments
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func getShardReplication(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let id = try shardID(in: request)
        let reading = localReading
        let (shard, status) = try value(of: service.replication(of: id, in: reading.view))
        return try reply(ShardReplicationDocument(shard, status), from: reading)
    }

    func verifyShard(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let id = try shardID(in: request)
        let reading = localReading
        return try service.compareReplicas(of: id, in: reading.view).replying { shard, comparison in
            try reply(ShardComparisonDocument(shard, comparison), from: reading)
        }
    }
}

extension ShardReplicationDocument {
    fileprivate init(_ shard: Shard, _ status: ReplicationStatus) {
        self.init(
            shard_id: shard.id.description, primary_id: shard.primary.description,
            history_id: shard.replicas.isEmpty ? nil : status.historyID, offset: status.offset,
            backlog_start: status.backlogStart, backlog_bytes: status.backlogByteCount,
            backlog_limit_bytes: status.backlogByteLimit,
            replicas: shard.replicas.map {
                LinkedReplicaDocument(LinkedReplica($0, seenBy: status))
            },
            full_syncs: status.fullSyncs, failed_syncs: status.failedSyncs,
            partial_syncs: status.partialSyncs, guarantee: status.guarantee?.rawValue,
            persistence: status.persistence.description)
    }
}

extension LinkedReplicaDocument {
    init(_ linked: LinkedReplica) {
        let replica = linked.status
        self.init(
            node_id: linked.node.description,
            link: (replica?.link ?? ReplicationStatus.Link.connecting).rawValue,
            offset: replica?.offset, lag_bytes: replica?.lagBytes,
            lag_ms: replica?.lag.wholeMilliseconds,
            last_heard_age_ms: replica?.silence.wholeMilliseconds,
            last_end: linked.lastEnd, persistence: replica?.persistence?.description)
    }
}

extension ShardComparisonDocument {
    fileprivate init(_ shard: Shard, _ comparison: ReplicaComparison) {
        let replicas = shard.replicas.map { node in
            comparison.replicas.first { $0.node == node }.map(ComparedReplicaDocument.init)
                ?? ComparedReplicaDocument(
                    node_id: node.description, key_count: 0, different_slots: [],
                    failure:
                        """
                        the replica has not completed a full sync, or is disconnected from its \
                        primary
                        """)
        }
        self.init(
            shard_id: shard.id.description,
            is_equal: replicas.allSatisfy { $0.different_slots.isEmpty && $0.failure == nil },
            offset: comparison.offset, key_count: comparison.keyCount, replicas: replicas)
    }
}

extension ComparedReplicaDocument {
    fileprivate init(_ replica: ReplicaComparison.Replica) {
        let slots = SlotSet(replica.different.map { SlotRange($0) })
        self.init(
            node_id: replica.node.description, key_count: replica.keyCount,
            different_slots: slots.ranges.map(SlotRangeDocument.init), failure: replica.failure)
    }
}
