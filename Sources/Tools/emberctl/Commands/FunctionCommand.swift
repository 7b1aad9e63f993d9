import APIDocuments
import ArgumentParser
import Glibc

struct FunctionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "function", abstract: "(beta) Loads, shows and deletes function libraries.",
        subcommands: [List.self, Show.self, Load.self, Delete.self],
        defaultSubcommand: List.self)

    static func path(of name: String) -> String {
        "/v1/function_libraries/" + APIRequest.escape(name)
    }

    private static let pendingNote =
        "The listed nodes use the old function libraries until they receive the change."

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "(beta) Lists the libraries and their functions.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let libraries = try options.client().list(
                "/v1/function_libraries", \LibraryListDocument.libraries)
            try options.output.print(libraries) {
                var table = Table(["LIBRARY", "FUNCTION", "FLAGS", "DESCRIPTION"])
                for library in libraries {
                    for function in library.functions {
                        table.add(plain: [
                            library.name, function.name, function.flags.joined(separator: ","),
                            function.description ?? "",
                        ])
                    }
                }
                return libraries.isEmpty ? ["There are no libraries."] : table.lines
            }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "(beta) Prints the code of a library.")

        @Argument(help: "The library's name.") var name: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let library: LibraryDocument = try options.client().get(FunctionCommand.path(of: name))
            guard options.output == .table else { return try options.output.print(library) { [] } }
            // A pipe or a file may end on a terminal too.
            let code = library.code ?? ""
            let shown = StyledText.escaped(code: code)
            let isOpen = Terminal.isInteractive(STDOUT_FILENO) && shown.last?.isNewline != true
            Terminal.write(isOpen ? shown + "\n" : shown)
            guard shown != code else { return }
            Terminal.note(
                "Control characters are shown as escapes. With '-o json' you get the exact code.")
        }
    }

    struct Load: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "load",
            abstract: "(beta) Loads or replaces a library on all nodes.")

        @Argument(
            help: "The Lua file, or - for standard input. It begins with '#!lua name=NAME'.",
            completion: .file(extensions: ["lua"]))
        var file: String

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let code = try LocalFile.luaCode(in: file)
            let name = try Self.name(in: code)
            let body = LibraryRequestDocument(code: code)
            var load = Change(try APIRequest("PUT", FunctionCommand.path(of: name), json: body))
            load.describe = { plan, _ in
                ["\(plan.based_on_revision == 0 ? "load" : "replace") the library \(name)"]
            }
            load.whenEmpty = "The library \(name) is unchanged."
            let reply = try load.apply(with: options.client(), change, output: options.output)
            guard let result = try reply?.decode(LibraryDocument.self) else { return }
            let count = Format.count(result.functions.count, "function")
            try options.output.print(result) { ["Loaded the library \(name), with \(count)."] }
            warnOfPendingNodes(result.pending_node_ids ?? [], FunctionCommand.pendingNote)
        }

        /// The node checks the rest of the first line.
        static func name(in code: String) throws -> String {
            let words = code.prefix { !$0.isNewline }.split(whereSeparator: \.isWhitespace)
            let option = words.first { $0.lowercased().hasPrefix("name=") }
            let name = option.map { String($0.dropFirst(5).filter { $0 != "\"" && $0 != "'" }) }
            guard code.hasPrefix("#!"), let name, !name.isEmpty else {
                throw CommandError(
                    "the code does not declare a library name",
                    hint: "begin the file with the line '#!lua name=NAME'",
                    status: .usage)
            }
            return name
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "(beta) Deletes a library on all nodes.")

        @Argument(help: "The library's name.") var name: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            var deletion = Change(APIRequest("DELETE", FunctionCommand.path(of: name)))
            deletion.describe = { _, _ in ["delete the library \(name)"] }
            try deletion.revoke(
                saying: "Deleted the library \(name).", pendingNote: FunctionCommand.pendingNote,
                with: options.client(), change, output: options.output)
        }
    }
}
