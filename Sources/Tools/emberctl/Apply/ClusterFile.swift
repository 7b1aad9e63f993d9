import APIDocuments
import EmberCluster
import HostSystem

/// The file of `apply` and `diff`, with the secrets and the code that it names.
struct ClusterFile {
    /// An export has the code of all libraries.
    private static let byteLimit = 16 << 20

    /// Each resource in it is a body for the API: it has passwords and code, not their sources.
    private(set) var root = FileValue.null
    /// The files and variables that a value was read from. A plan names them, because a file from
    /// somebody else could send any of them to the cluster.
    private(set) var sources: [FileValue.Path: [String]] = [:]
    /// For each user, the passwords that emberctl 0.8.0 read from its sources and that the file no
    /// longer gives it.
    private(set) var formerPasswords: [FileValue.Path: [String]] = [:]
    private let path: String
    private var lines: [FileValue.Path: Int] = [:]

    /// The path `-` is standard input.
    init(reading path: String) throws {
        try self.init(try LocalFile.read(path, byteLimit: Self.byteLimit), at: path)
    }

    /// - Parameter path: Other files are found from its directory.
    init(
        _ text: String, at path: String, variables: (String) -> String? = Environment.exactVariable
    ) throws {
        self.path = path
        var reader = SchemaReader()
        do {
            root = try reader.read(try YAMLNode.parse(text), as: .root)
        } catch {
            throw CommandError(
                "\(location(error.line)): \(error.message)",
                hint: Self.noBreakSpace(in: text, near: error.line) ?? error.hint, status: .usage)
        }
        lines = reader.lines
        for name in names(in: "users") { try completeUser(at: ["users", name], variables) }
        for name in names(in: "functions") { try completeLibrary(at: ["functions", name]) }
    }

    /// The names of the users, the libraries or the schedules, sorted.
    func names(in section: String) -> [String] { root[[section]]?.members.keys.sorted() ?? [] }

    /// An error with the line of the value, or of the nearest one around it that the file has.
    func error(at path: FileValue.Path, _ message: String, hint: String? = nil) -> CommandError {
        let line = path.indices.reversed().lazy.compactMap { lines[Array(path[...$0])] }.first
        let name = path.map { $0.excerpt() }.joined(separator: ".")
        return CommandError(
            "\(location(line ?? 1)): \(name): \(message)", hint: hint,
            status: .usage)
    }

    /// A node's refusal of the resource at this path, with the line that it is about.
    func locating(_ refusal: CommandError, at path: FileValue.Path) -> CommandError {
        guard let problem = refusal.problem, [400, 413, 422].contains(problem.status) else {
            return refusal
        }
        guard let fault = problem.errors?.first else {
            var located = refusal
            located.message = error(at: path, refusal.message).message
            return located
        }
        let keys = (fault.pointer ?? "").split(separator: "/").map(String.init)
        return error(at: path + keys, fault.message)
    }

    // MARK: Steps

    private func location(_ line: Int) -> String { "\(path == "-" ? "<stdin>" : path):\(line)" }

    /// Text that was copied from a web page has such spaces. YAML takes them for letters, and may
    /// notice that only in the next line.
    private static func noBreakSpace(in text: String, near line: Int) -> String? {
        let near = Array(zip(1..., TextFile.lines(of: text).prefix(line)).suffix(2))
        return near.first { $1.prefix { $0 != "#" }.contains("\u{A0}") }.map { number, _ in
            "line \(number) contains a no-break space (U+00A0); replace it with a plain space"
        }
    }

    private mutating func completeUser(
        at user: FileValue.Path, _ variables: (String) -> String?
    ) throws {
        // A node may take the role from `default` when a change names none. No plan would show it.
        if user.last == User.defaultName, root[user + ["role"]] == nil {
            throw error(
                at: user, "needs a role, because unauthenticated clients act as this user",
                hint: """
                    add 'role: none', or specify the role that unauthenticated clients should \
                    have
                    """)
        }
        guard let sources = root[user + ["passwords"]]?.items else { return }
        let passwords = try sources.enumerated().map { index, source in
            try password(from: source, at: user + ["passwords", "\(index)"], variables)
        }
        root[user + ["passwords"]] = .list(passwords.map { .text($0.current) })
        formerPasswords[user] = passwords.map(\.former).filter { former in
            !passwords.contains { $0.current.hasSameBytes(as: former) }
        }
        self.sources[user + ["passwords"]] = sources.map(Self.name(ofSource:))
        // Passwords end `nopass`, as in Redis.
        root[user + ["needs_password"]] = root[user + ["needs_password"]] ?? .flag(true)
    }

    /// 0.8.0 takes the whole value of a variable, and the first line of a file with its mark.
    private func password(
        from source: FileValue, at path: FileValue.Path, _ variables: (String) -> String?
    ) throws -> (current: String, former: String) {
        let text: String
        let former: String
        if let name = source[["env"]]?.text {
            guard let value = variables(name) else {
                throw error(
                    at: path, "the variable \(name) is not set, or is empty",
                    hint: """
                        set the variable, or omit 'passwords' to keep the user's current passwords
                        """)
            }
            text = value
            former = value
        } else {
            text = try content(of: source, at: path, LocalFile.readWithMark)
            former = String(text.split(whereSeparator: \.isNewline).first ?? "")
        }
        do {
            let current = try Secret.parse(
                text, as: .password, from: Self.name(ofSource: source),
                isVariable: source[["env"]] != nil)
            return (current, former)
        } catch let failure as CommandError {
            throw error(at: path, failure.message, hint: failure.hint)
        }
    }

    private mutating func completeLibrary(at path: FileValue.Path) throws {
        guard let library = root[path], library.members.count == 1 else {
            throw error(
                at: path, "needs either 'file' or 'code'", hint: "write, for example, 'file: a.lua'"
            )
        }
        guard library[["code"]] == nil else { return }
        let code = try content(of: library, at: path + ["file"], LocalFile.luaCode)
        // Even a dry run would send the content to a node.
        guard code.prefix(5).lowercased() == "#!lua" else {
            throw error(
                at: path + ["file"], "the file is not a function library",
                hint: "a library begins with '#!lua name=NAME'")
        }
        root[path] = .object(["code": .text(code)])
        sources[path + ["code"]] = [Self.name(ofSource: library)]
    }

    private static func name(ofSource source: FileValue) -> String {
        if let variable = source[["env"]]?.text { return "the variable \(variable)" }
        return "the file \(source[["file"]]?.text ?? "")"
    }

    /// Reads the file that the member `file` names.
    private func content(
        of source: FileValue, at location: FileValue.Path, _ read: (String) throws -> String
    ) throws -> String {
        let name = source[["file"]]?.text ?? ""
        let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "./"
        do {
            return try read(name.hasPrefix("/") ? name : directory + name)
        } catch let failure as CommandError {
            throw error(
                at: location, failure.message,
                hint: ShellPath.problem(with: name)
                    ?? "relative paths are resolved from the directory of the YAML file")
        }
    }
}
