import ArgumentParser

struct ContextCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "context", abstract: "Saves the addresses and credentials of clusters.",
        discussion: """
            The current context is used unless an option or environment variable sets the \
            endpoints. Contexts are stored in ~/.config/emberctl/contexts.json, or in \
            EMBER_CONTEXTS_FILE.
            """, subcommands: [Save.self, Use.self, List.self, Delete.self])

    /// A context without its token.
    private struct Entry: Encodable {
        var name: String
        var is_current: Bool
        var has_token: Bool
        var context: Context
    }

    static var names: CompletionKind {
        .custom { _, _, _ in (try? ContextFile.load().contexts.keys.sorted()) ?? [] }
    }

    private static func entries() throws -> [Entry] {
        let file = try ContextFile.load()
        return file.contexts.sorted { $0.key < $1.key }.map { name, saved in
            var context = saved
            context.token = nil
            return Entry(
                name: name, is_current: name == file.current,
                has_token: saved.token != nil || saved.token_file != nil, context: context)
        }
    }

    struct Save: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Creates or updates a context from the global options.",
            discussion: """
                Files are saved as paths, except that '--token-file -' saves the token itself. An \
                empty value removes a setting. The first context becomes the current context.

                The cluster ID is saved on the first successful connection. Run this command again \
                if the cluster was recreated.

                  emberctl context set prod -e db1:7379,db2:7379 --ca-file ca.crt --token-file token
                """)

        @Argument(help: "The context's name.", completion: ContextCommand.names) var name: String
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard !name.isEmpty else { throw ValidationError("The name must not be empty.") }
            guard !options.insecure else {
                throw ValidationError("A context cannot save --insecure. Add it to each command.")
            }
        }

        func run() throws {
            var given = options.given
            if given.token_file == "-" {
                given.token = try Secret.token(in: "-")
                given.token_file = nil
            }
            try ContextFile.update { file in
                var context = given.completed(by: file.contexts[name] ?? Context())
                for path in [\Context.token_file, \.ca_file, \.cert_file, \.key_file] {
                    let value = context[keyPath: path] ?? ""
                    context[keyPath: path] = value.isEmpty ? nil : LocalFile.absolute(value)
                }
                guard context.endpoints?.isEmpty == false else {
                    throw CommandError("a context needs --endpoints", status: .usage)
                }
                context.cluster_id = try context.client(retryTimeout: .zero).identifyCluster()
                if file.contexts.isEmpty { file.current = name }
                file.contexts[name] = context
            }
            let entry = try entries().first { $0.name == name }
            try options.output.print(entry) {
                entry?.is_current == true
                    ? ["Context '\(name)' is saved, and is the current one."]
                    : ["Context '\(name)' is saved.", "  Use it:  emberctl context use \(name)"]
            }
        }
    }

    struct Use: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "use", abstract: "Chooses the current context.")

        @Argument(help: "The context's name.", completion: ContextCommand.names) var name: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            try ContextFile.update { file in
                _ = try file.context(named: name)
                file.current = name
            }
            for variable in ["EMBER_ENDPOINTS", "EMBER_CONTEXT"]
            where Environment.variable(variable) != nil {
                Terminal.note(
                    "\("warning:", .yellow) \(variable) is set and overrides the current context")
            }
            try options.output.print(["current": name]) { ["The current context is '\(name)'."] }
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Lists the contexts, without their tokens.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let all = try entries()
            var table = Table(["CURRENT", "NAME", "ENDPOINTS", "TOKEN", "CA", "CERTIFICATE"])
            for entry in all {
                let context = entry.context
                table.add(plain: [
                    entry.is_current ? "*" : "", entry.name,
                    (context.endpoints ?? []).joined(separator: ","),
                    context.token_file ?? (entry.has_token ? "saved" : "-"), context.ca_file ?? "-",
                    context.cert_file ?? "-",
                ])
            }
            try options.output.print(all) {
                all.isEmpty ? ["No contexts. 'emberctl context set' saves one."] : table.lines
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Deletes a context.")

        @Argument(help: "The context's name.", completion: ContextCommand.names) var name: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            try ContextFile.update { file in
                _ = try file.context(named: name)
                file.contexts[name] = nil
                if file.current == name { file.current = nil }
            }
            try options.output.print(["deleted": name]) { ["Context '\(name)' is deleted."] }
        }
    }
}
