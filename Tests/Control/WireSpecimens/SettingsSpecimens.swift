import EmberCluster

extension Draw {
    mutating func settings() -> ClusterSettings {
        var settings = ClusterSettings()
        for setting in ClusterSetting.all {
            settings.set(setting, to: .random(in: setting.range, using: &generator))
        }
        settings.revision = counter()
        if bool() { settings.parameters = ["maxmemory": "\(counter())", "other": ""] }
        settings.formerLease = optional {
            FormerLease(length: $0.leaseLength(), revision: $0.counter())
        }
        if bool() { settings.raisedLease = leaseLength() }
        return settings
    }

    mutating func leaseLength() -> Duration {
        .milliseconds(Int64.random(in: ClusterSettings.leaseLengthRange, using: &generator))
    }

    mutating func settingsChange() -> SettingsChange {
        var change = SettingsChange()
        if bool() { change.parameters = ["maxmemory": "\(counter())", "other": nil] }
        for setting in ClusterSetting.all where bool() {
            change[setting] = Int64.random(in: setting.range, using: &generator)
        }
        return change
    }
}
