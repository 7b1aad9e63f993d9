/// Describes one field of ``ClusterSettings``: its name, its range, and who may change it.
///
/// The wire format, the checks, the documents of the API, the audit, `CONFIG GET` and the restore
/// of a backup follow from the rows. They see every value as a number, as the log holds it.
package struct ClusterSetting: Sendable {
    /// What the number of a setting means.
    package enum Form: Sendable {
        /// 1 for true, 0 for false.
        case flag
        /// The position of one of these names.
        case choice([String])
        case number(ClosedRange<Int64>)
    }

    /// A field of ``ClusterSettings``, read and written as a number.
    struct Field: Sendable {
        typealias Path<Value> = WritableKeyPath<ClusterSettings, Value> & Sendable

        let path: any PartialKeyPath<ClusterSettings> & Sendable
        let form: Form
        let get: @Sendable (ClusterSettings) -> Int64?
        let set: @Sendable (inout ClusterSettings, Int64) -> Void
    }

    /// The setting's number in the log. The tag 7 is reserved for ``ClusterSettings/parameters``.
    package let tag: UInt8
    /// The setting's name in JSON and in the audit.
    package let name: String
    /// The lowest role that may change it. There is no default, so that each new row must decide.
    package let role: AccessRole
    /// The setting's name in `CONFIG GET`; nil if Redis has no such parameter.
    package let redisName: StaticString?
    /// The feature level (format version) that the cluster needs for this setting.
    package let level: FeatureLevel
    /// The values that need a higher level than the setting itself.
    private let valueLevels: [Int64: FeatureLevel]
    /// Whether a restore takes it over from a backup.
    package let isRestored: Bool
    /// Whether the setting returns to its default when a request replaces all settings and omits
    /// this one.
    package let isResettable: Bool
    fileprivate let field: Field

    /// All settings, ordered by their tags as in a log entry.
    package static let byTag = all.sorted { $0.tag < $1.tag }

    init(
        _ tag: UInt8, _ name: String, _ field: Field, role: AccessRole,
        valueLevels: [Int64: FeatureLevel] = [:], redis redisName: StaticString? = nil,
        level: FeatureLevel = .oldest, isRestored: Bool = true, isResettable: Bool = true
    ) {
        self.tag = tag
        self.name = name
        self.field = field
        self.role = role
        self.redisName = redisName
        self.level = level
        self.valueLevels = valueLevels
        self.isRestored = isRestored
        self.isResettable = isResettable
    }

    /// What its number means.
    package var form: Form { field.form }

    /// The numbers that it may have.
    package var range: ClosedRange<Int64> {
        switch form {
        case .flag: 0...1
        case .choice(let names): 0...Int64(names.count - 1)
        case .number(let range): range
        }
    }

    /// The feature level that the cluster needs for this value.
    package func level(of value: Int64) -> FeatureLevel { valueLevels[value] ?? level }

    /// A number of ``range`` for people: `true`, `sync` or `1500`.
    package func text(of value: Int64) -> String {
        switch form {
        case .flag: "\(value != 0)"
        case .choice(let names): names[Int(value)]
        case .number: "\(value)"
        }
    }
}

extension ClusterSetting.Field {
    static func flag(_ path: any Path<Bool>) -> Self {
        Self(path, .flag, get: { $0 ? 1 : 0 }, set: { $0 != 0 })
    }

    /// A field with an enum value. The descriptions of the cases are their names in the API. Their
    /// raw values count from 0.
    static func choice<Choice: CaseIterable & RawRepresentable<UInt8> & Sendable>(
        _ path: any Path<Choice>
    ) -> Self {
        let cases = Array(Choice.allCases)
        let names = cases.map { "\($0)" }
        return Self(path, .choice(names), get: { Int64($0.rawValue) }, set: { cases[Int($0)] })
    }

    static func number(_ path: any Path<Int>, _ range: ClosedRange<Int64>) -> Self {
        Self(path, .number(range), get: { Int64($0) }, set: { Int($0) })
    }

    static func milliseconds(_ path: any Path<Duration>, _ range: ClosedRange<Int64>) -> Self {
        Self(path, .number(range), get: { $0.wholeMilliseconds }, set: { .milliseconds($0) })
    }

    static func milliseconds(_ path: any Path<Duration?>, _ range: ClosedRange<Int64>) -> Self {
        Self(path, .number(range), get: { $0?.wholeMilliseconds }, set: { .milliseconds($0) })
    }

    private init<Value>(
        _ path: any Path<Value>, _ form: ClusterSetting.Form,
        get: @escaping @Sendable (Value) -> Int64?, set: @escaping @Sendable (Int64) -> Value
    ) {
        self.path = path
        self.form = form
        self.get = { get($0[keyPath: path]) }
        self.set = { $0[keyPath: path] = set($1) }
    }
}

extension ClusterSettings {
    /// The value of the setting as a number; nil if it has no value.
    package subscript(setting: ClusterSetting) -> Int64? { setting.field.get(self) }

    /// Sets the setting to a value, which must be within its range.
    package mutating func set(_ setting: ClusterSetting, to value: Int64) {
        setting.field.set(&self, value)
    }
}

/// The settings that a change names. All others stay as they are.
public struct SettingsChange: Hashable, Sendable {
    /// The Redis `CONFIG SET` parameters to change, by name. A nil value removes the parameter.
    public var parameters: [String: String?]
    /// The new values, by the tags of their settings.
    private var values: [UInt8: Int64] = [:]

    /// Creates a change of these parameters; by default an empty change.
    public init(parameters: [String: String?] = [:]) {
        self.parameters = parameters
    }

    /// A change of one setting, such as `SettingsChange(\.durability, .sync)`.
    public init<Value>(_ field: WritableKeyPath<ClusterSettings, Value>, _ value: Value) {
        self.init()
        set(field, to: value)
    }

    /// Adds a setting to the change. Durations count in whole milliseconds.
    ///
    /// ``ClusterCommand/configure(_:)`` is refused if a value is out of its range.
    public mutating func set<Value>(
        _ field: WritableKeyPath<ClusterSettings, Value>, to value: Value
    ) {
        let setting = ClusterSetting.all.first { $0.field.path as AnyKeyPath == field }
        guard let setting else { preconditionFailure("\(field) is no setting") }
        var settings = ClusterSettings()
        settings[keyPath: field] = value
        self[setting] = settings[setting]
    }

    /// The new value of the setting; nil if the change leaves it as it is.
    package subscript(setting: ClusterSetting) -> Int64? {
        get { values[setting.tag] }
        set { values[setting.tag] = newValue }
    }

    /// Each setting that this change sets, and its new value, in the order of
    /// ``ClusterSetting/all``.
    package var assignments: [(setting: ClusterSetting, value: Int64)] {
        ClusterSetting.all.compactMap { setting in self[setting].map { (setting, $0) } }
    }

    /// The feature level (format version) that the cluster needs for all settings in this change.
    var level: FeatureLevel { assignments.map { $0.setting.level(of: $0.value) }.max() ?? .oldest }

    /// The lowest role that may change all settings and parameters that it names.
    package var requiredRole: AccessRole {
        // These two parameters need a higher role, because they can make a cache evict all its
        // keys.
        let evicts = parameters.keys.contains { $0 == "maxmemory" || $0 == "maxmemory-policy" }
        return evicts ? .admin : assignments.map(\.setting.role).max() ?? .operator
    }

    /// The settings after the change. Their revision stays.
    public func changed(_ settings: ClusterSettings) -> ClusterSettings {
        var settings = settings
        for (setting, value) in assignments { settings.set(setting, to: value) }
        for (name, value) in parameters { settings.parameters[name] = value }
        return settings
    }
}

extension ClusterState {
    mutating func configure(_ change: SettingsChange, _ index: Revision) -> ApplyOutcome {
        guard change.level <= featureLevel else { return .refused(.needs(change.level)) }
        var changed = change.changed(settings)
        guard change.assignments.allSatisfy({ $0.setting.range.contains($0.value) }),
            changed.hasValidParameters
        else { return .refused(.wrongSettings) }
        if let refusal = refusal(ofKeyspaceIn: changed) { return .refused(refusal) }
        guard changed != settings else { return .unchanged }
        changed.noteLeases(of: settings, at: index)
        settings = changed
        settings.revision = index
        // Advance the revision, because nodes outside the Raft group only fetch the state when it
        // changes.
        revision = index
        return .changed
    }
}

extension ClusterSettings {
    fileprivate var hasValidParameters: Bool {
        parameters.count <= Self.parameterLimit
            && parameters.allSatisfy {
                max($0.utf8.count, $1.utf8.count) <= Self.parameterByteLimit
            }
    }
}

extension ClusterError {
    fileprivate static let wrongSettings = ClusterError.invalidArgument(
        pointer: "", message: "a cluster setting is out of range")
}
