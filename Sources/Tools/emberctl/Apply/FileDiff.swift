// Compares a file with a cluster, without a request. Only the nodes know passwords, and the normal
// forms of rules and parameters. So `FilePlan` lets them judge each change that is found here.

import APIDocuments
import EmberCluster

/// One request that brings a resource to what the file says.
struct ResourceChange {
    struct Field: Equatable {
        /// Inside the resource.
        var path: FileValue.Path
        /// Nil if the cluster has or shows none.
        var old: FileValue?
        var new: FileValue
        /// The local files and variables that the value was read from.
        var sources: [String] = []
    }

    /// Of the resource in the file.
    var path: FileValue.Path
    /// Such as "create the user shop".
    var title: String
    var method: String
    var fields: [Field] = []
    /// Nil for a request that has only the ``fields``, or no body.
    var body: FileValue?
    /// Further lines of the plan.
    var notes: [String] = []

    /// Without a condition.
    var request: APIRequest {
        get throws {
            let target =
                switch path[0] {
                case "spec": SpecCommand.path
                case "settings": ConfigCommand.path
                case "users": UserCommand.path(path[1])
                case "backup_schedules": ScheduleCommand.path(of: path[1])
                default: FunctionCommand.path(of: path[1])
                }
            guard method != "DELETE" else { return APIRequest(method, target) }
            let patch = fields.reduce(into: FileValue.object([:])) { $0[$1.path] = $1.new }
            return try APIRequest(method, target, json: body ?? patch)
        }
    }

    var lines: [StyledText] {
        [StyledText(title)] + (fields.flatMap(\.lines) + notes).map { "  \($0)" }
    }
}

extension ResourceChange.Field {
    /// Whether the values may be equal although their texts differ.
    var needsDryRun: Bool { ["passwords", "rules", "parameters"].contains(path[0]) }

    fileprivate var lines: [String] { [text] + sources.map { "  from \($0)" } }

    /// It shows neither a password nor a whole library.
    private var text: String {
        if path == ["passwords"] {
            return "passwords: set to \(Format.count(new.items.count, "secret"))"
        }
        if path == ["code"], let code = new.text?.utf8 {
            guard let former = old?.text?.utf8 else { return "code: \(Format.bytes(code.count))" }
            let common = zip(code, former).prefix { $0 == $1 }
            return """
                code: first difference at line \(common.count { $0.0 == UInt8(ascii: "\n") } + 1)
                """
        }
        let before = old.map { YAMLWriter.inline($0) + " -> " } ?? ""
        return "\(path.joined(separator: ".")): \(before)\(YAMLWriter.inline(new))"
    }
}

/// The changes that a file may need.
struct FileDiff {
    /// Those of `PUT /v1/users/{name}`, but for the passwords, which an export cannot name.
    private static let userDefaults = FileValue.object([
        "role": .text("none"), "is_enabled": .flag(true), "needs_password": .flag(true),
        "rules": .list([]),
    ])

    private static let scheduleDefaults = FileValue.object([
        "keep_count": .number(7), "keep_ms": .number(0),
    ])

    /// In the order in which they are made. The settings come first, because their condition is
    /// about the whole topology, which a new spec changes at once.
    private(set) var changes: [ResourceChange] = []
    private(set) var warnings: [String] = []
    private let file: ClusterFile
    private let cluster: ClusterContents
    private let prunes: Bool

    /// - Parameter prunes: What the file leaves out is deleted, or gets its default.
    init(from cluster: ClusterContents, to file: ClusterFile, prunes: Bool) throws {
        self.file = file
        self.cluster = cluster
        self.prunes = prunes
        try compareSettings()
        compareLibraries()
        compareUsers()
        try compareSchedules()
        try compareSpec()
    }

    /// A blocker if the caller could not undo this change.
    func lockout(by change: ResourceChange) -> BlockerDocument? {
        guard let caller = cluster.caller, change.path == ["users", caller.user] else { return nil }
        let locksOut = change.fields.contains { field in
            field.path == ["role"] || field.path == ["is_enabled"]
                || field.path == ["needs_password"] && caller.credential == "none"
        }
        guard locksOut else { return nil }
        let message =
            """
            changing your own user \(caller.user) would lock you out; apply the file with another \
            admin's token
            """
        return BlockerDocument(code: "locks_out", subject: "user:\(caller.user)", message: message)
    }

    /// Whether the blocker is about a function whose library is deleted before.
    func lifts(_ blocker: BlockerDocument) -> Bool {
        let deleted = changes.filter { $0.method == "DELETE" && $0.path[0] == "functions" }
        return deleted.flatMap { cluster.libraries[$0.path[1]]?.functions ?? [] }
            .contains { blocker.subject.lowercased() == "function:\($0.name.lowercased())" }
    }

    // MARK: Resources

    private mutating func compareSettings() throws {
        let path = ["settings"]
        guard let present = cluster.root[path] else { return }
        let named = file.root[path] ?? .object([:])
        guard prunes else { return add("change the settings", "PATCH", path, named) }
        var wanted = try FileValue(encoding: ClusterConfigDocument(ClusterSettings(), at: .highest))
        for setting in ClusterSetting.all where !setting.isResettable {
            wanted[[setting.name]] = present[[setting.name]]
        }
        for name in (present[["parameters"]]?.members ?? [:]).keys {
            wanted[["parameters", name]] = .null
        }
        // A parameter may have two names. The node knows which of them the file leaves out.
        add("change the settings", "PUT", path, wanted.merging(named), body: named)
    }

    private mutating func compareLibraries() {
        // A function may move from one of these to another library.
        for name in omitted(from: "functions") {
            delete("delete the library \(name)", ["functions", name])
        }
        for name in file.names(in: "functions") {
            let path = ["functions", name]
            guard let wanted = file.root[path] else { continue }
            let verb = cluster.root[path] == nil ? "load" : "replace"
            add("\(verb) the library \(name)", "PUT", path, wanted, body: wanted)
        }
    }

    private mutating func compareUsers() {
        for name in file.names(in: "users") {
            let path = ["users", name]
            guard let named = file.root[path] else { continue }
            guard cluster.root[path] != nil else {
                add("create the user \(name)", "PUT", path, named, body: named)
                continue
            }
            var defaults = prunes ? Self.userDefaults : .object([:])
            if name == cluster.caller?.user {
                for key in ["role", "needs_password"] { defaults[[key]] = nil }
            }
            // The body has the role even if that stays: `default` could lose it otherwise.
            let wanted = defaults.merging(named)
            add("change the user \(name)", "PATCH", path, wanted, body: wanted)
        }
        for name in omitted(from: "users") where name != User.defaultName {
            guard name != cluster.caller?.user else {
                warnings.append(
                    """
                    the user \(name) is not in the file, but is kept because you are authenticated \
                    as that user
                    """)
                continue
            }
            let tokens = cluster.tokens.filter { $0.user == name }
            delete(
                "delete the user \(name)", ["users", name],
                notes: tokens.map { "revoke its token \($0.name)" })
        }
    }

    private mutating func compareSchedules() throws {
        let section = "backup_schedules"
        for name in omitted(from: section) {
            delete("delete the schedule \(name); its backups are kept", [section, name])
        }
        for name in file.names(in: section) {
            let path = [section, name]
            guard let named = file.root[path] else { continue }
            let present = cluster.root[path]
            guard named[["cron"]] != nil || present != nil && !prunes else {
                throw file.error(at: path, "needs cron", hint: "add this required field")
            }
            let wanted = ((prunes ? nil : present) ?? Self.scheduleDefaults).merging(named)
            let verb = present == nil ? "create" : "change"
            add("\(verb) the schedule \(name)", "PUT", path, wanted, body: wanted)
        }
    }

    private mutating func compareSpec() throws {
        let path = ["spec"]
        let present = cluster.root[path]
        guard let named = file.root[path] else {
            guard prunes, present != nil else { return }
            return delete("delete the spec; dead nodes will no longer be replaced", path)
        }
        guard named[["replicas_per_shard"]] != nil || present != nil && !prunes else {
            throw file.error(
                at: path, "needs replicas_per_shard", hint: "add this required field")
        }
        guard let present else { return add("set the spec", "PUT", path, named, body: named) }
        let defaults = SpecDocument(ClusterSpec(shardCount: nil, replicasPerShard: 0))
        let wanted = try (prunes ? FileValue(encoding: defaults) : present).merging(named)
        add("change the spec", "PATCH", path, wanted)
    }

    // MARK: Steps

    /// The users, libraries or schedules to prune, sorted.
    private func omitted(from section: String) -> [String] {
        let names = prunes ? cluster.root[[section]]?.members.keys.sorted() : nil
        return (names ?? []).filter { file.root[[section, $0]] == nil }
    }

    /// Adds nothing if the resource exists and has the wanted fields.
    private mutating func add(
        _ title: String, _ method: String, _ path: FileValue.Path, _ wanted: FileValue,
        body: FileValue? = nil
    ) {
        let present = cluster.root[path]
        let fields = wanted.leaves
            .map { leaf in
                ResourceChange.Field(
                    path: leaf.path, old: present?[leaf.path], new: leaf.value,
                    sources: file.sources[path + leaf.path] ?? [])
            }
            .filter { $0.old ?? .null != $0.new }
        guard present == nil || !fields.isEmpty else { return }
        changes.append(
            ResourceChange(path: path, title: title, method: method, fields: fields, body: body))
    }

    private mutating func delete(_ title: String, _ path: FileValue.Path, notes: [String] = []) {
        changes.append(ResourceChange(path: path, title: title, method: "DELETE", notes: notes))
    }
}
