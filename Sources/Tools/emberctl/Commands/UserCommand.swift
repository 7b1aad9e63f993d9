import APIDocuments
import ArgumentParser

struct UserCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "user", abstract: "Manages the users of the Redis port and the HTTP API.",
        discussion: """
            A user's role controls cluster administration. Its rules control access to commands \
            and keys, as in a Redis ACL. Users require a cluster secret on the nodes.
            """,
        subcommands: [
            List.self, Show.self, Create.self, Update.self, Delete.self, PasswordCommand.self,
        ],
        defaultSubcommand: List.self)

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Lists the users.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let users = try options.client().list("/v1/users", \UserListDocument.users)
            try options.output.print(users) {
                var table = Table(["NAME", "ROLE", "STATE", "PASSWORDS", "RULES"])
                for user in users { table.add(user.fields.map(\.value)) }
                return table.lines
            }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Shows one user.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let user: UserDocument = try options.client().get(UserCommand.path(name))
            try options.output.print(user) { Table.fields(user.fields) }
        }
    }

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Creates a user.",
            discussion:
                "By default the user has no role and no rules, and cannot log in with a password.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var fields: UserOptions
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let document = try fields.document()
            try refuseExistingUser(client)
            var creation = Change(try APIRequest("PUT", UserCommand.path(name), json: document))
            creation.describe = { _, _ in ["create the user \(name)"] + document.lines }
            creation.bind = { request, _ in
                try refuseExistingUser(client)
                request.headers["If-Match"] = "\"0\""
            }
            let reply = try creation.apply(with: client, change, output: options.output)
            try UserCommand.report(reply, "Created the user \(name).", options.output)
        }

        /// `PUT` would replace it.
        private func refuseExistingUser(_ client: APIClient) throws {
            do {
                try client.send(APIRequest("GET", UserCommand.path(name)))
            } catch let error as CommandError where error.code == .notFound {
                return
            }
            throw CommandError(
                "user '\(name)' already exists", hint: "change it with 'emberctl user update'")
        }
    }

    struct Update: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update",
            abstract: "Changes a user.",
            discussion:
                "Omitted fields are left unchanged. Connections that lose access are closed.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var fields: UserOptions
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let document = try fields.document()
            guard !document.lines.isEmpty else {
                throw CommandError(
                    "nothing to change; specify an option such as --role or --disable",
                    status: .usage)
            }
            var update = Change(try APIRequest("PATCH", UserCommand.path(name), json: document))
            update.describe = { _, _ in ["change the user \(name)"] + document.lines }
            update.amend = { $0.warnIfUncounted() }
            let reply = try update.apply(with: options.client(), change, output: options.output)
            try UserCommand.report(reply, "Changed the user \(name).", options.output)
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Deletes a user with its tokens, and closes its connections.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let tokens = try client.list(
                "/v1/tokens", \TokenListDocument.tokens, query: ["user": name])
            var deletion = Change(APIRequest("DELETE", UserCommand.path(name)))
            deletion.describe = { _, _ in
                ["delete the user \(name)"] + tokens.map { "revoke its token \($0.name)" }
            }
            deletion.amend = { $0.warnIfUncounted() }
            try deletion.revoke(
                saying: "Deleted the user \(name).", with: client, change, output: options.output)
        }
    }

    static func path(_ name: String) -> String { "/v1/users/" + APIRequest.escape(name) }

    /// Prints the user that a change has left. Without a reply, nothing was changed.
    private static func report(_ reply: APIResponse?, _ done: StyledText, _ output: OutputFormat)
        throws
    {
        guard let result = try reply?.decode(UserDocument.self) else { return }
        try output.print(result) { [done] }
        warnOfPendingNodes(result.pending_node_ids ?? [])
    }
}

struct WhoamiCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "whoami", abstract: "Shows the user and the role of your credentials.")

    @OptionGroup var options: GlobalOptions

    func run() throws {
        let identity: IdentityDocument = try options.client().get("/v1/whoami")
        let token = identity.token_name.map { " \($0)" } ?? ""
        try options.output.print(identity) {
            Table.fields([
                ("User", "\(identity.user)"), ("Role", "\(identity.role)"),
                ("Credential", "\(Format.words(identity.credential))\(token)"),
                ("Expires", "\(identity.expires_at ?? "never")"),
            ])
        }
    }
}

/// The fields of a user. No password stands on the command line, where others could read it.
struct UserOptions: ParsableArguments {
    @Option(
        help: "The role: none, viewer, operator or admin.",
        completion: .list(["none", "viewer", "operator", "admin"]))
    var role: String?

    @Option(
        help: "The complete ACL rules for keys and commands, such as '~app:* +get +@handshake'.")
    var rules: String?

    @Option(
        help: ArgumentHelp(
            """
            A file with a password, or - for standard input. May be repeated. Replaces all \
            existing passwords; to keep them, use 'emberctl user password add'.
            """,
            valueName: "file"), completion: .file())
    var passwordFile: [String] = []

    @Flag(help: "Accepts any password, like nopass in Redis.")
    var anyPassword = false

    @Flag(help: "Enables the user, so that it can authenticate with its passwords and tokens.")
    var enable = false

    @Flag(help: "Disables the user, so that its passwords and tokens are rejected.")
    var disable = false

    func validate() throws {
        if enable, disable { throw ValidationError("--enable cannot be combined with --disable.") }
        if anyPassword, !passwordFile.isEmpty {
            throw ValidationError("--any-password cannot be combined with --password-file.")
        }
    }

    func document() throws -> UserRequestDocument {
        var document = UserRequestDocument()
        document.role = role
        document.rules = rules.map(Self.split)
        if enable || disable { document.is_enabled = enable }
        if anyPassword || !passwordFile.isEmpty {
            document.needs_password = !anyPassword
            document.passwords = try passwordFile.map(Secret.password)
        }
        return document
    }

    /// Splits at spaces. A selector, such as `(~a:* +get)`, stays one rule.
    static func split(_ text: String) -> [String] {
        var rules: [String] = []
        for word in text.split(whereSeparator: \.isWhitespace) {
            if let last = rules.last, last.hasPrefix("("), !last.hasSuffix(")") {
                rules[rules.count - 1] += " " + word
            } else {
                rules.append(String(word))
            }
        }
        return rules
    }
}

/// A node that is cut off goes by the users and tokens that it knew before.
///
/// - Parameter note: The consequence, for other changes than those of credentials.
func warnOfPendingNodes(_ ids: [String], _ note: String? = nil) {
    guard !ids.isEmpty else { return }
    let names = ids.map(Format.id).joined(separator: ", ")
    Terminal.note(
        """
        \("warning:", .yellow) \(Format.count(ids.count, "node")) did not confirm the change: \
        \(names)
        """)
    let usual = "These nodes accept the old credentials until they reconnect to the cluster."
    Terminal.note("  \(note ?? usual)")
}

extension DryRunDocument {
    /// For a change of a user or token, whose plan would otherwise seem to close no connection.
    mutating func warnIfUncounted() {
        guard closed_connections == nil, !steps.isEmpty, blockers.isEmpty else { return }
        warnings.append(
            "the node runs an older version, which does not count the connections that would close")
    }
}

extension UserDocument {
    fileprivate var fields: [(name: String, value: StyledText)] {
        [
            ("Name", "\(name)"), ("Role", "\(role)"),
            ("State", is_enabled ? "enabled" : "\("disabled", .yellow)"),
            ("Passwords", needs_password ? "\(password_count)" : "\("any", .yellow)"),
            ("Rules", "\(rules.isEmpty ? "-" : rules.joined(separator: " "))"),
        ]
    }
}

extension UserRequestDocument {
    /// What the request sets, for a plan. It counts the passwords.
    fileprivate var lines: [StyledText] {
        let fields: [(name: String, value: String?)] = [
            ("role", role), ("state", is_enabled.map { $0 ? "enabled" : "disabled" }),
            ("passwords", needs_password == false ? "any" : passwords.map { "\($0.count)" }),
            ("rules", rules.map { $0.isEmpty ? "-" : $0.joined(separator: " ") }),
        ]
        return fields.compactMap { name, value in
            value.map { text -> StyledText in "  \(name): \(text)" }
        }
    }
}
