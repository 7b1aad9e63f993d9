package import EmberCluster

extension TopologyNodeDocument {
    package init(_ node: ClusterNode, role: MemberRole, health: String) {
        self.init(
            id: node.id.description, address: node.address.respAuthority, host: node.address.host,
            resp_port: node.address.respPort,
            http_port: node.address.httpPort, resp_tls_port: node.tls?.resp,
            http_tls_port: node.tls?.http, bus_port: node.address.busPort,
            shard_id: node.shard.description, role: role.rawValue,
            health: health, zone: node.zone, revision: node.revision)
    }
}

extension OpenSlotDocument {
    package init(_ open: OpenSlot, revision: Revision?) {
        self.init(
            slot: open.slot.index, operation_id: open.job.description,
            source_shard_id: open.source.description, target_shard_id: open.target.description,
            open_revision: revision)
    }
}

extension ShardDocument {
    package init(_ shard: Shard, in state: ClusterState, health: String, _ ownership: SlotOwnership)
    {
        let absent = shard.absentReplicas.map(\.description)
        self.init(
            id: shard.id.description, epoch: shard.epoch.rawValue, config_epoch: shard.configEpoch,
            primary_id: shard.primary.description, health: health,
            replica_ids: shard.replicas.map(\.description),
            in_sync_replica_ids: shard.replicas.filter(shard.isActive).map(\.description),
            copy_floor: state.requiresReplica(shard) ? 2 : 1,
            absent_replica_ids: absent.isEmpty ? nil : absent,
            slot_count: state.slots.count(of: shard.id), slots: ownership.ranges(of: shard.id),
            revision: shard.revision)
    }
}
