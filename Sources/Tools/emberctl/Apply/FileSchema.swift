import EmberCluster

/// The keys and the types of the file. They are those of the API, whose nodes check the values.
indirect enum FileSchema: Sendable {
    case flag
    case number
    /// A number of milliseconds, or a duration with units.
    case milliseconds
    case text
    /// The value of a Redis parameter. The nodes parse it, so a Boolean needs no quotes.
    case parameter
    /// It is read as the nodes store it, so that an unchanged schedule shows no difference.
    case cron
    /// `env: NAME` or `file: PATH`, in place of the secret itself.
    case secret
    case nullable(FileSchema)
    case list(FileSchema)
    /// A mapping with some of these keys. An export has this order.
    case fields([(key: String, schema: FileSchema)])
    /// A mapping whose keys are names, such as those of users.
    case named(FileSchema)

    static let root = fields([
        ("spec", spec), ("settings", settings), ("users", named(user)),
        ("functions", named(fields([("file", text), ("code", text)]))),
        (
            "backup_schedules",
            named(fields([("cron", cron), ("keep_count", number), ("keep_ms", milliseconds)]))
        ),
    ])

    private static let spec = fields([
        ("shards", nullable(number)), ("replicas_per_shard", number), ("failure_domain", text),
        ("preferred_zones", list(text)), ("repair_wait_ms", milliseconds),
        ("hold_ms", milliseconds),
        (
            "balance",
            fields([("measure", text), ("threshold_percent", number), ("window_ms", milliseconds)])
        ),
        ("modes", fields([("shape", text), ("primaries", text), ("load", text)])),
    ])

    private static let settings = fields(
        ClusterSetting.all.map { ($0.name, FileSchema($0)) }
            + [("parameters", named(nullable(parameter)))])

    private static let user = fields([
        ("role", text), ("is_enabled", flag), ("needs_password", flag),
        ("passwords", list(secret)), ("rules", list(text)),
    ])

    private init(_ setting: ClusterSetting) {
        switch setting.form {
        case .flag: self = .flag
        case .choice: self = .text
        case .number: self = setting.name.hasSuffix("_ms") ? .milliseconds : .number
        }
    }

    /// The flag that YAML 1.1 makes of a word without quotes; nil if it makes none.
    static func flag(of word: String) -> Bool? {
        word.allSatisfy(\.isLetter) ? try? BooleanText.value(word) : nil
    }

    /// Whether a word without quotes is null.
    static func isNull(_ word: String) -> Bool { ["", "~", "null"].contains(word.lowercased()) }
}

/// Checks YAML against a schema. Its errors show no value, because one might be a secret.
struct SchemaReader {
    /// The position of each value.
    private(set) var lines: [FileValue.Path: Int] = [:]

    mutating func read(
        _ node: YAMLNode, as schema: FileSchema, at path: FileValue.Path = []
    ) throws(FileError) -> FileValue {
        switch (schema, node.content) {
        case (.nullable, .scalar(let word, true)) where FileSchema.isNull(word): return .null
        case (.nullable(let inner), _): return try read(node, as: inner, at: path)
        case (.flag, .scalar(let word, _)):
            if let flag = try? BooleanText.value(word) { return .flag(flag) }
        case (.milliseconds, .scalar(let word, _)):
            // As for a number, because some readers take 010 for 8.
            if let number = Int64(word), String(number) != word { break }
            do { return .number(try DurationText.count(word, of: .milliseconds)) } catch {
                throw Self.fault("must be a duration", at: path, node.line, hint: "\(error)")
            }
        case (.parameter, .scalar(let text, _)): return .text(text)
        case (.cron, _):
            return .text(CronLine.normalized(try read(node, as: .text, at: path).text ?? ""))
        case (.number, .scalar(let word, true)):
            // Some readers take 010 for 8.
            if let number = Int64(word), String(number) == word { return .number(number) }
        case (.text, .scalar(let word, true)) where FileSchema.flag(of: word) != nil:
            throw Self.fault(
                "is \(word), which YAML reads as true or false", at: path, node.line,
                hint: "write \"\(word)\", in quotes")
        case (.text, .scalar(let text, let isPlain)) where !isPlain || !FileSchema.isNull(text):
            return .text(text)
        case (.secret, .mapping(let entries))
        where entries.count == 1 && ["env", "file"].contains(entries[0].key):
            return try read(node, as: .named(.text), at: path)
        case (.list(let inner), .sequence(let nodes)):
            var items: [FileValue] = []
            for (index, item) in nodes.enumerated() {
                lines[path + ["\(index)"]] = item.line
                items.append(try read(item, as: inner, at: path + ["\(index)"]))
            }
            return .list(items)
        case (.fields, .mapping(let entries)), (.named, .mapping(let entries)):
            var members: [String: FileValue] = [:]
            for (key, line, value) in entries {
                let inner = try Self.schema(of: key, in: schema, at: path, line)
                lines[path + [key]] = line
                members[key] = try read(value, as: inner, at: path + [key])
            }
            return .object(members)
        case (.fields, .scalar("", true)) where !path.isEmpty, (.named, .scalar("", true)):
            return .object([:])
        default: break
        }
        let (message, hint) = schema.expectation
        throw Self.fault(message, at: path, node.line, hint: hint)
    }

    private static func schema(
        of key: String, in parent: FileSchema, at path: FileValue.Path, _ line: Int
    ) throws(FileError) -> FileSchema {
        var keys: [String] = []
        if case .named(let inner) = parent {
            guard key.isEmpty else { return inner }
            throw fault("has an empty name", at: path, line, hint: "write a name before the ':'")
        }
        if case .fields(let fields) = parent {
            if let field = fields.first(where: { $0.key == key }) { return field.schema }
            keys = fields.map(\.key)
        }
        let hint =
            keys.closest(to: key).map { "did you mean '\($0)'?" }
            ?? "valid names: \(keys.joined(separator: ", "))"
        throw fault("contains the unknown key '\(key.excerpt())'", at: path, line, hint: hint)
    }

    private static func fault(
        _ message: String, at path: FileValue.Path, _ line: Int, hint: String
    ) -> FileError {
        let name = path.isEmpty ? "the file" : path.map { $0.excerpt() }.joined(separator: ".")
        return FileError(line: line, message: "\(name) \(message)", hint: hint)
    }
}

extension FileSchema {
    fileprivate var expectation: (message: String, hint: String) {
        switch self {
        case .flag: ("must be true or false", "write true or false")
        case .number: ("must be a whole number", "write digits only, without quotes or a unit")
        case .milliseconds:
            ("must be a duration", "write milliseconds without leading zeros, or add a unit")
        case .text, .parameter, .cron: ("must be a string", "put the text in quotes")
        case .secret:
            (
                """
                must not contain the password itself, only the name of an environment variable \
                or file that holds it
                """,
                "write 'env: VARIABLE' or 'file: PATH'"
            )
        case .nullable(let inner): inner.expectation
        case .list: ("must be a list", #"write ["a", "b"], or [] for none"#)
        case .fields, .named: ("must be a mapping", "write a line 'key: value' for each entry")
        }
    }
}
