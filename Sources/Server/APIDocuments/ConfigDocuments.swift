// The settings of the whole cluster. Their members are the rows of `ClusterSetting.all`.

package import EmberCluster

/// The settings of the whole cluster.
public struct ClusterConfigDocument: Codable, Hashable, Sendable {
    /// By their names in JSON. A setting is missing below its feature level.
    public var values: [String: SettingValue]
    /// Parameters of `CONFIG SET` that hold for all nodes.
    public var parameters: [String: String]?

    package init(_ settings: ClusterSettings, at level: FeatureLevel) {
        values = [:]
        for setting in ClusterSetting.all where setting.level <= level {
            values[setting.name] = settings[setting].map { SettingValue($0, of: setting) }
        }
        parameters = settings.parameters
    }

    /// Requires the settings that every node has. It has no `lease_ms` before its first entry.
    public init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: Member.self)
        values = try members.settings { $0.level == .oldest && ClusterSettings()[$0] != nil }
        parameters = try members.decodeIfPresent([String: String].self, forKey: .parameters)
    }

    /// Writes the settings as members of one object, with `parameters` last.
    public func encode(to encoder: any Encoder) throws {
        try encoder.encode(values, parameters, object: "cluster_config")
    }
}

/// Request: other settings. What is left out stays as it is.
public struct ClusterConfigChangeDocument: Codable, Hashable, Sendable {
    /// By their names in JSON.
    public var values: [String: SettingValue]
    /// Parameters of `CONFIG SET` for all nodes. A nil value removes one.
    public var parameters: [String: String?]?

    /// The body of `PATCH /v1/cluster/config`. Names that this version does not know are left out.
    public init(_ values: [String: SettingValue] = [:], parameters: [String: String?]? = nil) {
        self.values = values
        self.parameters = parameters
    }

    /// Checks the types of the values, and not their ranges.
    public init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: Member.self)
        _ = try members.decodeIfPresent(String.self, forKey: .object)
        values = try members.settings { _ in false }
        parameters = try members.decodeIfPresent([String: String?].self, forKey: .parameters)
    }

    /// Writes the settings as members of one object, with `parameters` last.
    public func encode(to encoder: any Encoder) throws {
        try encoder.encode(values, parameters)
    }
}

/// The value of a setting, with its type in JSON.
public enum SettingValue: Codable, Hashable, Sendable, CustomStringConvertible {
    case flag(Bool)
    case number(Int64)
    case text(String)
    case parameters([String: String?])

    fileprivate init(_ value: Int64, of setting: ClusterSetting) {
        switch setting.form {
        case .flag: self = .flag(value != 0)
        case .choice: self = .text(setting.text(of: value))
        case .number: self = .number(value)
        }
    }

    /// Takes any of the types, so it also reads the settings of a later release.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if let flag = try? container.decode(Bool.self) {
            self = .flag(flag)
        } else if let number = try? container.decode(Int64.self) {
            self = .number(number)
        } else if let text = try? container.decode(String.self) {
            self = .text(text)
        } else {
            self = .parameters(try container.decode([String: String?].self))
        }
    }

    /// Writes the bare value.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .flag(let flag): try container.encode(flag)
        case .number(let number): try container.encode(number)
        case .text(let text): try container.encode(text)
        case .parameters(let parameters): try container.encode(parameters)
        }
    }

    /// Without quotes. For parameters, their names.
    public var description: String {
        switch self {
        case .flag(let flag): "\(flag)"
        case .number(let number): "\(number)"
        case .text(let text): text
        case .parameters(let parameters): parameters.keys.sorted().joined(separator: ", ")
        }
    }
}

/// The name of a setting, `parameters` or `object`. A strict reader refuses all other names.
private struct Member: CodingKey {
    static let parameters = Member("parameters")
    static let object = Member("object")

    let stringValue: String
    var intValue: Int? { nil }

    init(_ name: String) { stringValue = name }

    init?(stringValue name: String) {
        let isSetting = ClusterSetting.all.contains { $0.name == name }
        let others = [Self.parameters.stringValue, Self.object.stringValue]
        guard isSetting || others.contains(name) else { return nil }
        self.init(name)
    }

    init?(intValue: Int) { nil }
}

extension KeyedDecodingContainer<Member> {
    fileprivate func settings(
        requiring isRequired: (ClusterSetting) -> Bool
    ) throws -> [String: SettingValue] {
        var values: [String: SettingValue] = [:]
        for setting in ClusterSetting.all {
            let key = Member(setting.name)
            guard try isRequired(setting) || contains(key) && !decodeNil(forKey: key) else {
                continue
            }
            values[setting.name] =
                switch setting.form {
                case .flag: .flag(try decode(Bool.self, forKey: key))
                case .choice: .text(try decode(String.self, forKey: key))
                case .number: .number(try decode(Int64.self, forKey: key))
                }
        }
        return values
    }
}

extension Encoder {
    fileprivate func encode(
        _ values: [String: SettingValue], _ parameters: (some Encodable)?, object: String? = nil
    ) throws {
        var members = container(keyedBy: Member.self)
        try members.encodeIfPresent(object, forKey: .object)
        for setting in ClusterSetting.all {
            try members.encodeIfPresent(values[setting.name], forKey: Member(setting.name))
        }
        try members.encodeIfPresent(parameters, forKey: .parameters)
    }
}
