import ArgumentParser

/// The nodes know the names and the limits of the settings. So this also shows and changes those of
/// a later release.
struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Shows and changes the settings of the whole cluster.",
        subcommands: [Show.self, Set.self], defaultSubcommand: Show.self)

    private static let path = "/v1/cluster/config"

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Shows all settings, or the value of one.")

        @Argument(help: "The name of a setting.") var name: String?
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let settings: [String: SettingValue] = try options.client().get(ConfigCommand.path)
            if let name {
                let value = try settings.value(of: name)
                return try options.output.print(value) { ["\(value)"] }
            }
            try options.output.print(settings) {
                Table.fields(settings.sorted { $0.key < $1.key }.map { ($0.key, "\($0.value)") })
            }
        }
    }

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Changes settings, at once on all nodes.")

        @Argument(help: ArgumentHelp("Such as durability=sync.", valueName: "name=value"))
        var assignments: [String]
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let (wanted, client) = (try parsedAssignments(), try options.client())
            let present: [String: SettingValue] = try client.get(ConfigCommand.path)
            let steps = try wanted.sorted { $0.key < $1.key }.compactMap {
                name, value -> StyledText? in
                let old = try present.value(of: name)
                return old == value ? nil : "change \(name) from \(old) to \(value)"
            }
            var update = Change(try APIRequest("PATCH", ConfigCommand.path, json: wanted))
            update.describe = { _, _ in steps }
            guard let reply = try update.apply(with: client, change, output: options.output)
            else { return }
            try options.output.print(reply.decode([String: SettingValue].self)) {
                ["Changed \(Format.count(steps.count, "setting"))."]
            }
        }

        private func parsedAssignments() throws -> [String: SettingValue] {
            var wanted: [String: SettingValue] = [:]
            for text in assignments {
                let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
                guard parts.count == 2 else {
                    throw CommandError(
                        "'\(text)' is not NAME=VALUE", hint: "write, for example, durability=sync",
                        status: .usage)
                }
                guard wanted.updateValue(SettingValue(parts[1]), forKey: parts[0]) == nil else {
                    throw CommandError("\(parts[0]) is named twice", status: .usage)
                }
            }
            return wanted
        }
    }
}

/// The value of a setting, with its type in JSON.
private enum SettingValue: Codable, Equatable, CustomStringConvertible {
    case flag(Bool)
    case number(Int64)
    case text(String)

    init(_ text: String) {
        self = Bool(text).map(Self.flag) ?? Int64(text).map(Self.number) ?? .text(text)
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if let flag = try? container.decode(Bool.self) {
            self = .flag(flag)
        } else if let number = try? container.decode(Int64.self) {
            self = .number(number)
        } else {
            self = .text(try container.decode(String.self))
        }
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .flag(let flag): try container.encode(flag)
        case .number(let number): try container.encode(number)
        case .text(let text): try container.encode(text)
        }
    }

    var description: String {
        switch self {
        case .flag(let flag): "\(flag)"
        case .number(let number): "\(number)"
        case .text(let text): text
        }
    }
}

extension [String: SettingValue] {
    fileprivate func value(of name: String) throws -> SettingValue {
        guard let value = self[name] else {
            throw CommandError(
                "there is no setting '\(name)'",
                hint: "there are: \(keys.sorted().joined(separator: ", "))", status: .usage)
        }
        return value
    }
}
