// `/v1/cluster/config`: the settings that the Raft log holds. The settings of a single node
// are not part of the API.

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
        let settings = try request.json(ClusterConfigChangeDocument.self, nullable: "/parameters/")
            .change
        return try service.change(.configure(settings)).replying { try config(localReading) }
    }

    func setConfig(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let settings = try request.json(ClusterConfigChangeDocument.self).change
        return try await service.replaceSettings(with: settings).replying {
            try config(localReading)
        }
    }

    private func config(_ reading: Reading) throws(Problem) -> HTTPResponse {
        let state = reading.view.state
        let document = ClusterConfigDocument(state.settings, at: state.featureLevel)
        return try reply(document, from: reading, taggedBy: state.revision)
    }
}

extension ClusterConfigChangeDocument {
    var change: SettingsChange {
        get throws(Problem) {
            var change = SettingsChange(parameters: parameters ?? [:])
            for setting in ClusterSetting.byTag {
                guard let value = values[setting.name] else { continue }
                change[setting] = try setting.number(of: value)
            }
            return change
        }
    }
}

extension ClusterSetting {
    /// - Parameter value: Of the type of the setting, as the document has checked.
    fileprivate func number(of value: SettingValue) throws(Problem) -> Int64 {
        if case .number(let number) = value { return try number.limited(to: range, at: "/\(name)") }
        guard let number = range.first(where: { text(of: $0) == value.description }) else {
            let names = range.map(text).joined(separator: ", ")
            throw Problem(fault: "must be one of \(names)", at: "/\(name)")
        }
        return number
    }
}
