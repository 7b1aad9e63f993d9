import APIDocuments
import ArgumentParser

struct PasswordCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "password", abstract: "(beta) Manages the single passwords of a user.",
        discussion: """
            To rotate a password, add the new one, switch the clients to it, and remove the old \
            one when the list shows no connections for it.
            """,
        subcommands: [List.self, Add.self, Remove.self])

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "(beta) Lists a user's passwords, oldest first, with their connections.")

        @Argument(help: "The user's name.") var name: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let list: PasswordListDocument = try options.client().get(PasswordCommand.path(name))
            let silent = list.unreported_node_ids
            try options.output.print(list) {
                var table = Table(["ID", "CONNECTIONS"])
                for password in list.passwords {
                    let count = password.connection_count ?? 0
                    table.add(["\(password.id)", "\(silent.isEmpty ? "" : "at least ")\(count)"])
                }
                return list.passwords.isEmpty ? ["The user \(name) has no passwords."] : table.lines
            }
            guard !silent.isEmpty else { return }
            Terminal.note(
                """
                \("warning:", .yellow) the counts omit these nodes, which did not respond or run \
                an older version: \(silent.map(Format.id).joined(separator: ", "))
                """)
        }
    }

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "(beta) Adds a password, and keeps the user's other passwords.")

        @Argument(help: "The user's name.") var name: String
        @Option(
            help: ArgumentHelp(
                "A file with the password, or - for standard input.", valueName: "file"),
            completion: .file())
        var passwordFile: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let body = PasswordRequestDocument(password: try Secret.password(in: passwordFile))
            var addition = Change(try APIRequest("POST", PasswordCommand.path(name), json: body))
            addition.describe = { _, _ in ["add a password to the user \(name)"] }
            // A script needs the id also if the user has the password already.
            addition.unplannedSteps = ["keep the password, which the user \(name) already has"]
            let reply = try addition.apply(with: options.client(), change, output: options.output)
            guard let added = try reply?.decode(PasswordDocument.self) else { return }
            try options.output.print(added) { ["The user \(name) has the password \(added.id)."] }
            warnOfPendingNodes(added.pending_node_ids ?? [])
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "(beta) Removes passwords, and closes the connections that use them.",
            discussion: """
                The last password cannot be removed. To lock a user out, disable it. The \
                connections of the user 'default' stay open, as in Redis.
                """)

        @Argument(help: "The user's name.") var name: String
        @Argument(help: "The ID of the password, as 'list' shows it.") var id: String?
        @Option(help: ArgumentHelp("Removes all passwords except this one.", valueName: "id"))
        var allExcept: String?
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard let given = id ?? allExcept, id == nil || allExcept == nil else {
                throw ValidationError("Specify either the ID of a password or --all-except.")
            }
            // A password in the place of its id must not get into a URL, and so into logs.
            guard given.count == 16, given.allSatisfy(\.isHexDigit) else {
                throw ValidationError(
                    "An ID has 16 hexadecimal digits; see 'emberctl user password list'.")
            }
        }

        func run() throws {
            let path = PasswordCommand.path(name)
            let named = id ?? allExcept ?? ""
            let what = id == nil ? "all passwords except \(named)" : "the password \(named)"
            var removal = Change(
                id == nil
                    ? APIRequest("DELETE", path, query: ["keep": named])
                    : APIRequest("DELETE", "\(path)/\(named)"))
            removal.describe = { _, _ in ["remove \(what) from the user \(name)"] }
            removal.amend = { plan in
                guard name == "default", !plan.steps.isEmpty else { return }
                plan.warnings.append(
                    """
                    the connections of the user 'default' stay open, whichever password they \
                    used; to close them, run 'emberctl clients close --user default'
                    """)
            }
            try removal.revoke(
                saying: "Removed \(what) from the user \(name).", with: options.client(), change,
                output: options.output)
        }
    }

    static func path(_ name: String) -> String { UserCommand.path(name) + "/passwords" }
}
