// Manual pages and completion scripts. Both are made from the parser's description of the commands,
// so they cannot differ from `--help`.

import APIDocuments
import ArgumentParser
import EmberCluster
import Glibc
import JSONCoding

struct CompletionCommand: ParsableCommand {
    enum Shell: String, ExpressibleByArgument, CaseIterable {
        case bash, zsh, fish
    }

    static let configuration = CommandConfiguration(
        commandName: "completion",
        abstract: "Prints a shell completion script.",
        discussion: """
            The Debian package installs the scripts for all three shells. To install one manually:

              bash: source <(emberctl completion bash)
              zsh:  emberctl completion zsh >"${fpath[1]}/_emberctl"
              fish: emberctl completion fish | source
            """)

    @Argument(help: "The shell.") var shell: Shell

    func run() {
        let kind: CompletionShell =
            switch shell {
            case .bash: .bash
            case .zsh: .zsh
            case .fish: .fish
            }
        Terminal.write(Emberctl.completionScript(for: kind) + "\n")
    }
}

struct ManualCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "manual", abstract: "(beta) Writes a manual page for each command.",
        discussion: "Read one with 'man -l FILE'.")

    @Argument(
        help: "The output directory. It is created if missing.",
        completion: .directory) var directory: String

    func run() throws {
        try Directory.requireLocal(directory)
        let tool = try JSONReader.read(
            ToolDescription.self, from: Array(Emberctl._dumpHelp().utf8), sizeLimit: .max,
            unknownFields: .ignored)
        try Directory.make(directory, mode: 0o755)
        let pages = ManualPage.pages(of: tool.command)
        for page in pages {
            let path = "\(directory)/\(page.name).1"
            try LocalFile.replace(path, with: page.text)
            chmod(path, 0o644)
        }
        Terminal.print("Wrote \(Format.count(pages.count, "page")) to \(directory).")
    }
}

/// What the parser prints for `--experimental-dump-help`.
private struct ToolDescription: Decodable {
    struct Command: Decodable {
        var commandName: String
        var shouldDisplay: Bool?
        var abstract: String?
        var discussion: String?
        var defaultSubcommand: String?
        var subcommands: [Command]?
        var arguments: [Argument]?
    }

    struct Argument: Decodable {
        struct Name: Decodable {
            var kind: String
            var name: String
        }

        /// `positional`, `option` or `flag`.
        var kind: String
        var shouldDisplay: Bool
        var isOptional: Bool
        var isRepeating: Bool
        var names: [Name]?
        var valueName: String?
        var defaultValue: String?
        var allValues: [String]?
        var abstract: String?
    }

    var command: Command
}

/// The page of one command, in the macros of man(7).
private struct ManualPage {
    let command: ToolDescription.Command
    /// The words of the command, from `emberctl` on.
    let path: [String]
    /// The options of `emberctl` itself, which all commands share.
    let globalOptions: [String]

    /// The page of the command, and those of all below it.
    static func pages(of command: ToolDescription.Command, below parent: Self? = nil) -> [Self] {
        let own = (command.arguments ?? []).compactMap(\.names?.last?.name)
        let page = Self(
            command: command, path: (parent?.path ?? []) + [command.commandName],
            globalOptions: parent?.globalOptions ?? own)
        return [page] + page.subcommands.flatMap { pages(of: $0, below: page) }
    }

    var name: String { path.joined(separator: "-") }

    var text: String {
        let title = Self.escaped(name.uppercased())
        let source = "ember-cluster \(ReleaseVersion.current)"
        let sections: [(title: String, lines: [String])] = [
            ("NAME", [Self.escaped("\(name) - \(command.abstract ?? "")")]),
            ("SYNOPSIS", synopsis),
            ("DESCRIPTION", Self.paragraphs(command.discussion ?? command.abstract ?? "")),
            ("COMMANDS", subcommands.flatMap(entry)),
            ("OPTIONS", arguments.flatMap(Self.entry)),
            ("SEE ALSO", related),
        ]
        let head = [
            ".TH \(title) 1 \"\" \"\(source)\" \"User Commands\"",
            ".nh", ".ad l",
        ]
        let body = sections.filter { !$0.lines.isEmpty }.flatMap { [".SH \($0.title)"] + $0.lines }
        return (head + body).joined(separator: "\n") + "\n"
    }

    private var subcommands: [ToolDescription.Command] {
        (command.subcommands ?? []).filter { $0.shouldDisplay != false && $0.commandName != "help" }
    }

    /// The options that all commands share stand on the first page only.
    private var arguments: [ToolDescription.Argument] {
        (command.arguments ?? []).filter { argument in
            let isGlobal = globalOptions.contains(argument.names?.last?.name ?? "")
            return argument.shouldDisplay && (path.count == 1 || !isGlobal)
        }
    }

    private var synopsis: [String] {
        var words = ["[\\fIoptions\\fR]"]
        for argument in arguments where argument.kind == "positional" || !argument.isOptional {
            let term = Self.term(argument) + (argument.isRepeating ? "..." : "")
            words.append(argument.isOptional ? "[\(term)]" : term)
        }
        if !subcommands.isEmpty { words.append("\\fIcommand\\fR") }
        return [Self.bold(path.joined(separator: " "))] + words
    }

    private func entry(of subcommand: ToolDescription.Command) -> [String] {
        let isDefault = subcommand.commandName == command.defaultSubcommand
        return [
            ".TP", Self.bold("\(name)-\(subcommand.commandName)") + "(1)",
            Self.escaped((subcommand.abstract ?? "") + (isDefault ? " This is the default." : "")),
        ]
    }

    private static func entry(of argument: ToolDescription.Argument) -> [String] {
        let values = argument.allValues.map { "One of \($0.joined(separator: ", "))." }
        let initial =
            argument.kind == "flag" ? nil : argument.defaultValue.map { "Default: \($0)." }
        return [".TP", term(argument)]
            + [argument.abstract, values, initial].compactMap { $0.map(escaped) }
    }

    private var related: [String] {
        guard path.count > 1 else { return [Self.bold("ember-node") + "(1)"] }
        return [Self.bold(path[0]) + "(1) describes the global options and the exit codes."]
    }

    // MARK: roff

    /// Such as `-o, --output format`.
    private static func term(_ argument: ToolDescription.Argument) -> String {
        let names = (argument.names ?? []).map { bold(($0.kind == "long" ? "--" : "-") + $0.name) }
        let value = argument.kind == "flag" ? "" : "\\fI\(escaped(argument.valueName ?? ""))\\fR"
        return [names.joined(separator: ", "), value].filter { !$0.isEmpty }.joined(separator: " ")
    }

    /// An empty line ends a paragraph. An indented line stays a line of its own.
    private static func paragraphs(_ text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false).map {
            $0.isEmpty ? ".PP" : escaped(String($0))
        }
    }

    private static func bold(_ text: String) -> String { "\\fB\(escaped(text))\\fR" }

    private static func escaped(_ text: String) -> String {
        let escapes: [Character: String] = ["\\": "\\e", "-": "\\-", "'": "\\(aq", "~": "\\(ti"]
        // A line that begins with a dot would be a request.
        return (text.hasPrefix(".") ? "\\&" : "") + text.map { escapes[$0] ?? "\($0)" }.joined()
    }
}
