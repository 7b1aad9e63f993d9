import EmberCluster

extension Draw {
    mutating func settings() -> ClusterSettings {
        var settings = ClusterSettings()
        settings.durability = ClusterSettings.Durability.allCases.randomElement(using: &generator)!
        settings.withoutReplicas =
            ClusterSettings.WithoutReplicas.allCases.randomElement(using: &generator)!
        settings.revision = counter()
        settings.failsOver = bool()
        settings.migratesReplicas = bool()
        settings.replicaMigrationBarrier = .random(
            in: ClusterSettings.replicaMigrationBarrierRange, using: &generator)
        settings.lagMax = .milliseconds(
            Int64.random(in: ClusterSettings.lagMaxRange, using: &generator))
        if bool() { settings.parameters = ["maxmemory": "\(counter())", "other": ""] }
        guard bool() else { return settings }
        settings.leaseLength = leaseLength()
        settings.formerLease = optional {
            FormerLease(length: $0.leaseLength(), revision: $0.counter())
        }
        return settings
    }

    mutating func leaseLength() -> Duration {
        .milliseconds(Int64.random(in: ClusterSettings.leaseLengthRange, using: &generator))
    }

    mutating func settingsChange() -> SettingsChange {
        let settings = settings()
        return SettingsChange(
            durability: bool() ? settings.durability : nil,
            withoutReplicas: bool() ? settings.withoutReplicas : nil,
            failsOver: bool() ? settings.failsOver : nil,
            migratesReplicas: bool() ? settings.migratesReplicas : nil,
            replicaMigrationBarrier: bool() ? settings.replicaMigrationBarrier : nil,
            lagMax: bool() ? settings.lagMax : nil, leaseLength: settings.leaseLength,
            parameters: bool() ? ["maxmemory": "\(counter())", "other": nil] : [:])
    }
}
