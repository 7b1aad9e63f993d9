// `/v1/cluster/config`: the settings that the Raft log holds, and their names in JSON. The settings
// of a single node are not part of the API.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func getConfig(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        return try config(reading)
    }

    func updateConfig(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let settings = try request.json(ClusterConfigChangeDocument.self).change
        return try service.change(.configure(settings)).replying { try config(localReading) }
    }

    private func config(_ reading: Reading) throws(Problem) -> HTTPResponse {
        let state = reading.view.state
        return try reply(
            ClusterConfigDocument(state.settings), from: reading, taggedBy: state.revision)
    }
}

extension ClusterConfigDocument {
    init(_ settings: ClusterSettings) {
        self.init(
            durability: settings.durability.name,
            sync_without_replicas: settings.withoutReplicas.name,
            automatic_failover: settings.failsOver,
            max_lag_ms: settings.lagMax.wholeMilliseconds,
            lease_ms: settings.leaseLength?.wholeMilliseconds,
            replica_migration: settings.migratesReplicas,
            replica_migration_barrier: settings.replicaMigrationBarrier,
            parameters: settings.parameters)
    }
}

extension ClusterConfigChangeDocument {
    var change: SettingsChange {
        get throws(Problem) {
            let lagRange = ClusterSettings.lagMaxRange
            let leaseRange = ClusterSettings.leaseLengthRange
            return SettingsChange(
                durability: try durability?.choice(
                    \ClusterSettings.Durability.name, at: "/durability"),
                withoutReplicas: try sync_without_replicas?.choice(
                    \ClusterSettings.WithoutReplicas.name, at: "/sync_without_replicas"),
                failsOver: automatic_failover, migratesReplicas: replica_migration,
                replicaMigrationBarrier: try replica_migration_barrier?.limited(
                    to: ClusterSettings.replicaMigrationBarrierRange,
                    at: "/replica_migration_barrier"),
                lagMax: (try max_lag_ms?.limited(to: lagRange, at: "/max_lag_ms"))
                    .map { .milliseconds($0) },
                leaseLength: (try lease_ms?.limited(to: leaseRange, at: "/lease_ms"))
                    .map { .milliseconds($0) },
                parameters: parameters ?? [:])
        }
    }
}

extension ClusterSettings.Durability {
    var name: String {
        switch self {
        case .async: "async"
        case .sync: "sync"
        }
    }
}

extension ClusterSettings.WithoutReplicas {
    fileprivate var name: String {
        switch self {
        case .refuse: "refuse"
        case .degrade: "degrade"
        }
    }
}
