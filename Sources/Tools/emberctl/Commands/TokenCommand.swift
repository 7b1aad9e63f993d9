import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem

struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Creates, lists and revokes API tokens.",
        subcommands: [List.self, Create.self, Delete.self], defaultSubcommand: List.self)

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Lists the tokens, without their secrets.")

        @Option(help: ArgumentHelp("Filters by user.", valueName: "name"))
        var user: String?
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let tokens = try options.client().list(
                "/v1/tokens", \TokenListDocument.tokens, query: user.map { ["user": $0] } ?? [:])
            try options.output.print(tokens) {
                var table = Table(["NAME", "USER", "ROLE", "CREATED", "BY", "EXPIRES"])
                for token in tokens {
                    table.add([
                        "\(token.name)", "\(token.user)", "\(token.role)", "\(token.created_at)",
                        "\(token.created_by)",
                        token.is_expired ? "\("expired", .red)" : "\(token.expires_at ?? "never")",
                    ])
                }
                return tokens.isEmpty ? ["There are no tokens."] : table.lines
            }
        }
    }

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Creates a token for a user.",
            discussion: "The token's secret is shown only once. The cluster stores only its hash.")

        @Argument(help: "The token's name.") var name: String

        @Option(help: ArgumentHelp("The user that the token authenticates as.", valueName: "name"))
        var user: String

        @Option(
            help: "Restricts the token to a lower role than the user's.",
            completion: .list(["viewer", "operator", "admin"]))
        var role: String?

        @Option(help: ArgumentHelp("The token's lifetime, such as 30d.", valueName: "duration"))
        var expiresIn: TimeSpan?

        @Option(
            help: ArgumentHelp(
                "Writes the secret to this file, with mode 600, and does not show it.",
                valueName: "file"), completion: .file())
        var secretFile: String?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let request = TokenRequestDocument(
                name: name, user: user, role: role, expires_at: expiresIn?.timeFromNow)
            var creation = Change(try APIRequest("POST", "/v1/tokens", json: request))
            let limit = role.map { ", with the role \($0)" } ?? ""
            let expiry = expiresIn.map { ", valid for \(DurationText.string($0.duration))" } ?? ""
            var lines: [StyledText] = ["create the token \(name) for \(user)\(limit)\(expiry)"]
            if let secretFile, try LocalFile.checkReplaceable(secretFile) {
                lines.append("replace the file \(secretFile)")
            }
            creation.describe = { [lines] _, _ in lines }
            let reply = try creation.apply(with: options.client(), change, output: options.output)
            guard let result = try reply?.decode(TokenDocument.self) else { return }
            defer { warnOfPendingNodes(result.pending_node_ids ?? []) }
            try deliver(result)
        }

        private func deliver(_ result: TokenDocument) throws {
            guard let secret = result.secret else {
                throw CommandError(
                    "the token was created, but the response with its secret was lost",
                    hint: "run 'emberctl token delete \(name)', and create it again")
            }
            func show() throws {
                try options.output.print(result) {
                    ["Created the token \(name). Its secret is not shown again:", "\(secret)"]
                }
            }
            guard let secretFile else { return try show() }
            do {
                try LocalFile.replace(secretFile, with: secret + "\n")
            } catch {
                // This is the only copy of the secret.
                try show()
                throw error
            }
            var saved = result
            saved.secret = nil
            try options.output.print(saved) {
                ["Created the token \(name). Its secret is in \(secretFile)."]
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Revokes a token, and closes the connections that use it.")

        @Argument(help: "The token's name.") var name: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            var deletion = Change(APIRequest("DELETE", "/v1/tokens/" + APIRequest.escape(name)))
            deletion.describe = { _, _ in ["revoke the token \(name)"] }
            deletion.amend = { $0.warnIfUncounted() }
            try deletion.revoke(
                saying: "Revoked the token \(name).", with: options.client(), change,
                output: options.output)
        }
    }
}

extension TimeSpan {
    /// The moment that lies so far ahead, in RFC 3339.
    var timeFromNow: String {
        RFC3339.string(milliseconds: NodeClock.wallMilliseconds() + Int64(duration.milliseconds))
    }
}
