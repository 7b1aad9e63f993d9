import APIDocuments
import ArgumentParser
import EmberCluster

/// The nodes know the names and the limits of the settings. So this also shows and changes those of
/// a later release.
struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "(beta) Shows and changes the settings of the whole cluster.",
        subcommands: [Show.self, Set.self, Unset.self], defaultSubcommand: Show.self)

    static let path = "/v1/cluster/config"

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "(beta) Shows all cluster settings, or the value of a single setting.")

        @Argument(help: "The name of a setting.") var name: String?
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let settings: [String: SettingValue] = try options.client().get(ConfigCommand.path)
            if let name {
                let value = try settings.flattened.value(of: name.lowercased())
                return try options.output.print(value) { ["\(value)"] }
            }
            try options.output.print(settings) {
                Table.fields(
                    settings.flattened.sorted { $0.key < $1.key }.map { ($0.key, "\($0.value)") })
            }
        }
    }

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "(beta) Changes settings on all nodes at once.")

        @Argument(
            help: ArgumentHelp(
                """
                The settings or Redis parameters to change, such as durability=sync or \
                maxmemory=4gb.
                """,
                valueName: "name=value"))
        var assignments: [String]
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            try ConfigCommand.update(try parsedAssignments(), change, options)
        }

        private func parsedAssignments() throws -> [String: String?] {
            var wanted: [String: String?] = [:]
            for text in assignments {
                let parts = text.split(
                    separator: "=", maxSplits: 1, omittingEmptySubsequences: false
                ).map(String.init)
                guard parts.count == 2 else {
                    throw CommandError(
                        "'\(text)' is not NAME=VALUE", hint: "write, for example, durability=sync",
                        status: .usage)
                }
                guard wanted.updateValue(parts[1], forKey: parts[0].lowercased()) == nil else {
                    throw CommandError("\(parts[0]) is specified twice", status: .usage)
                }
            }
            return wanted
        }
    }

    struct Unset: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "unset",
            abstract: """
                (beta) Removes cluster-wide Redis parameters, so that each node uses its own \
                value.
                """)

        @Argument(
            help: ArgumentHelp(
                "The parameters to remove, such as maxmemory.", valueName: "name"))
        var names: [String]
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            var wanted: [String: String?] = [:]
            for name in names { wanted.updateValue(nil, forKey: name.lowercased()) }
            try ConfigCommand.update(wanted, change, options)
        }
    }

    private static func shown(_ value: String?) -> String {
        value == "" ? "''" : value ?? "unset"
    }

    /// Reads the text as the type of the setting's present value. So a choice stays a string even
    /// if it looks like a number, as in voters=5.
    static func value(
        _ text: String, of name: String, like present: SettingValue?
    ) throws -> SettingValue {
        do throws(ValueError) {
            switch present {
            case .flag?: return .flag(try BooleanText.value(text))
            case .number? where name.hasSuffix("_ms"):
                return .number(try DurationText.count(text, of: .milliseconds))
            case .number?:
                guard let number = Int64(text) else { throw ValueError("write a whole number") }
                return .number(number)
            case .text?, .parameters?, nil: return .text(text)
            }
        } catch {
            throw CommandError(
                "'\(text.excerpt())' is not a valid value for \(name)", hint: "\(error)",
                status: .usage)
        }
    }

    /// - Parameter wanted: A nil value removes a parameter.
    private static func update(
        _ wanted: [String: String?], _ change: ChangeOptions, _ options: GlobalOptions
    ) throws {
        let client = try options.client()
        let present: [String: SettingValue] = try client.get(path)
        var body: [String: SettingValue] = [:]
        var parameters: [String: String?] = [:]
        var steps: [StyledText] = []
        for (name, text) in wanted.sorted(by: { $0.key < $1.key }) {
            // The names of Redis have no underscore. The nodes refuse those that they do not know.
            if present.keys.closest(to: name) != nil || name.contains("_") {
                _ = try present.flattened.value(of: name)
                guard let text else {
                    throw CommandError(
                        "\(name) cannot be unset",
                        hint: "change it with 'emberctl config set \(name)=VALUE'", status: .usage)
                }
                body[name] = try value(text, of: name, like: present[name])
            } else {
                parameters.updateValue(text, forKey: name)
            }
            let old = present.flattened[name]?.description
            let new = body[name]?.description ?? text
            guard old != new else { continue }
            steps.append("change \(name) from \(shown(old)) to \(shown(new))")
        }
        if !parameters.isEmpty { body["parameters"] = .parameters(parameters) }
        var update = Change(try APIRequest("PATCH", path, json: body))
        update.describe = { [steps] _, _ in steps }
        guard let reply = try update.apply(with: client, change, output: options.output)
        else { return }
        try options.output.print(reply.decode([String: SettingValue].self)) {
            ["Changed \(Format.count(steps.count, "setting"))."]
        }
    }
}

extension [String: SettingValue] {
    /// The settings, with each parameter of Redis as one of them.
    fileprivate var flattened: Self {
        var all = self
        all["object"] = nil
        guard case .parameters(let parameters)? = all.removeValue(forKey: "parameters") else {
            return all
        }
        for (name, text) in parameters { all[name] = text.map(SettingValue.text) }
        return all
    }

    fileprivate func value(of name: String) throws -> SettingValue {
        if let value = self[name] { return value }
        let remark =
            name.contains("_")
            ? "Redis parameters use dashes, as in maxmemory-policy."
            : "Without a cluster-wide value, each node uses its own value; see CONFIG GET."
        throw CommandError(
            "the cluster has no setting '\(name)'", details: [remark],
            hint: keys.sorted().closest(to: name).map { "did you mean '\($0)'?" }
                ?? "valid names: \(keys.sorted().joined(separator: ", "))", status: .usage)
    }
}
