import APIDocuments
import EmberCluster
import Foundation
import TestKit
import Testing

@testable import ember_node

/// The reference of the settings is made from the table of `ember-node`, from `openapi.json` and
/// from the defaults of `ClusterSettings`. `EMBER_REWRITE=1` writes it instead of comparing it.
@Suite struct SettingsReferenceTests {
    private static let path = "deploy/docs/reference/settings.md"

    @Test func `the reference of the settings is current`() throws {
        let nodeTables = Setting.groups.map { nodeTable($0.title, $0.rows) }
        let parts = [Self.head] + nodeTables + [Self.clusterHead, try clusterTable()]
        try Repository.requireCurrent(Self.path, is: parts.joined(separator: "\n\n") + "\n")
    }

    @Test func `the configuration file and the manual page of the package are current`() throws {
        try Repository.requireCurrent(
            PackagedSettings.configurationPath, is: PackagedSettings.configuration)
        let page = try String(
            contentsOf: Repository.url(PackagedSettings.manualPath), encoding: .utf8)
        let current = try #require(PackagedSettings.manual(page))
        try Repository.requireCurrent(PackagedSettings.manualPath, is: current)
    }

    @Test func `the configuration file sets nothing, and its defaults can be uncommented`() throws {
        let file = NSTemporaryDirectory() + "/ember-\(UUID().uuidString).conf"
        defer { try? FileManager.default.removeItem(atPath: file) }
        func read(_ text: String) throws -> SettingSources {
            try text.write(toFile: file, atomically: true, encoding: .utf8)
            return SettingSources(
                arguments: ["--config", file, "--data-dir", "d"], environment: [])
        }
        let shipped = try read(PackagedSettings.configuration)
        #expect(shipped.problems == [])
        #expect(Array(shipped.values.keys) == ["data-dir"])
        let uncommented = try read(
            PackagedSettings.configuration.replacing(#/\n#(?=[a-z-]+ = \S)/#, with: "\n"))
        #expect(uncommented.values["lease-ms"] != nil)
        #expect(uncommented.values["port"] == nil)
        // A setting such as cluster-secret-phase may be given only beside another one.
        let problems = SettingsReader(uncommented).problems
        #expect(problems.filter { !$0.contains(": requires --") } == [])
    }

    private static let head = """
        # Settings

        <!-- Generated: EMBER_REWRITE=1 deploy/test --filter SettingsReferenceTests -->

        [Node settings](#node-settings) apply to one node and are read at startup.
        [Cluster settings](#cluster-settings) apply to all nodes and can be changed at runtime.

        ## Node settings

        You can configure a node in three places, in this order of precedence:

        | place | example |
        |---|---|
        | the command line | `--port 7001` or `--port=7001` |
        | the environment | `EMBER_PORT=7001` |
        | the file that `--config` or `EMBER_CONFIG` names | `port = 7001` |

        In the file, `#` begins a comment, and a value with a space or a `#` needs quotes.
        Save the file as UTF-8, with any line ends. A `redis.conf` needs to be
        [translated](../from-redis.md#translate-your-configuration).
        Write paths in full, because the node refuses a path that begins with `~` or `$`.
        Whitespace around the value of a variable is ignored.
        Sizes, durations and Booleans take [the common spellings](values.md).
        If a setting is invalid, the node prints the errors and exits with status 64.
        An unknown environment variable only causes a warning.
        `ember-node --help` also lists the options that are not settings, such as `--repair-keys`.
        """

    private static let clusterHead = """
        ## Cluster settings

        `GET /v1/cluster/config` returns these settings. `PATCH /v1/cluster/config` changes the
        settings in its JSON body on all nodes, without a restart.
        They are stored in the Raft log, so they persist across restarts.
        """

    private func nodeTable(_ title: String, _ settings: [Setting]) -> String {
        let rows = settings.map { setting in
            [
                "`--\(setting.name)`", "`\(setting.variable)`", "`\(setting.name)`",
                "`\(setting.unit)`", setting.defaultText ?? "none: it must be set",
                setting.limits ?? "", setting.help,
            ]
        }
        let columns = ["flag", "variable", "file key", "type", "default", "limits", "meaning"]
        return "### \(title)\n\n" + table(columns, rows)
    }

    private func clusterTable() throws -> String {
        let data = try Data(contentsOf: Repository.url("openapi/openapi.json"))
        let contract: Any? = try JSONSerialization.jsonObject(with: data)
        let found = ["components", "schemas", "ClusterConfigChange", "properties"]
            .reduce(contract) { ($0 as? [String: Any])?[$1] }
        let properties = try #require(found as? [String: [String: Any]])
        let names = ClusterSetting.all.map(\.name) + ["parameters"]
        #expect(Set(names + ["object"]) == Set(properties.keys))
        let founded = SettingsChange(founding: .sync).changed(ClusterSettings())
        let defaults = ClusterConfigDocument(founded, at: .highest).values
        let rows = try names.map { name -> [String] in
            let schema = try #require(properties[name])
            var limits = (schema["x-extensible-enum"] as? [String] ?? []).joined(separator: " or ")
            if let minimum = schema["minimum"], let maximum = schema["maximum"] {
                limits = "\(minimum) to \(maximum)"
            }
            switch ClusterSetting.all.first(where: { $0.name == name })?.form {
            case .choice(let choices): #expect(limits == choices.joined(separator: " or "))
            case .number(let range): #expect(limits == "\(range.lowerBound) to \(range.upperBound)")
            case .flag, nil: #expect(limits.isEmpty)
            }
            let type = try #require(schema["type"] as? String)
            let meaning = try #require(schema["description"] as? String)
            var value = defaults[name]?.description ?? "empty"
            if name == "lease_ms" { value = "`--lease-ms` of the founder" }
            if name == "durability" { value = "`--durability` of the founder: \(value)" }
            return ["`\(name)`", type, value, limits, meaning]
        }
        return table(["field", "type", "default", "limits", "meaning"], rows)
    }

    private func table(_ columns: [String], _ rows: [[String]]) -> String {
        ([columns, columns.map { _ in "---" }] + rows).map { cells in
            "| " + cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
        }.joined(separator: "\n")
    }
}
