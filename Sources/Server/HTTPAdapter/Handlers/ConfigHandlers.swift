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

    func updateConfig(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let isDryRun = try request.query("dry_run").flag("dry_run")
        let settings = try request.json(ClusterConfigChangeDocument.self).change
        return try await change(
            .topology, by: request, isDryRun: isDryRun,
            plan: { view throws(ClusterError) in
                try ClusterService.planSettings(settings, in: view)
            },
            make: { condition throws(ClusterError) in
                try await service.configure(settings, expecting: condition)
            }, reply: config)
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
            replica_migration: settings.migratesReplicas,
            replica_migration_barrier: settings.replicaMigrationBarrier)
    }
}

extension ClusterConfigChangeDocument {
    fileprivate var change: SettingsChange {
        get throws(Problem) {
            SettingsChange(
                durability: try choice(
                    durability, ClusterSettings.Durability.allCases, \.name, at: "/durability"),
                withoutReplicas: try choice(
                    sync_without_replicas, ClusterSettings.WithoutReplicas.allCases, \.name,
                    at: "/sync_without_replicas"),
                failsOver: automatic_failover, migratesReplicas: replica_migration,
                replicaMigrationBarrier: try limited(
                    replica_migration_barrier, to: ClusterSettings.replicaMigrationBarrierRange,
                    at: "/replica_migration_barrier"),
                lagMax: try limited(
                    max_lag_ms, to: ClusterSettings.lagMaxRange, at: "/max_lag_ms"
                ).map { .milliseconds($0) })
        }
    }

    private func limited<Value: Comparable>(
        _ value: Value?, to range: ClosedRange<Value>, at pointer: String
    ) throws(Problem) -> Value? {
        guard let value, !range.contains(value) else { return value }
        throw Problem(
            fault: "must be from \(range.lowerBound) to \(range.upperBound)", at: pointer)
    }

    /// Nil when the setting stays as it is.
    private func choice<Value>(
        _ text: String?, _ values: [Value], _ name: (Value) -> String, at pointer: String
    ) throws(Problem) -> Value? {
        guard let text else { return nil }
        guard let value = values.first(where: { name($0) == text }) else {
            let names = values.map(name).joined(separator: ", ")
            throw Problem(fault: "must be one of \(names)", at: pointer)
        }
        return value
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
