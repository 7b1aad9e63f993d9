// Collects the texts of settings from the command line, the environment and a file. It checks the
// syntax and the names; `SettingsReader` checks the values.

import EmberCluster
import Glibc
import HostSystem
import ObjectStorage

/// Texts by the name of their setting, with where each came from. The command line beats the
/// environment, which beats the file.
struct SettingSources {
    struct Value {
        let text: String
        /// `--port`, `EMBER_PORT`, or `node.conf line 3`.
        let origin: String
    }

    private(set) var values: [String: Value] = [:]
    /// Every problem found, each one sentence.
    private(set) var problems: [String] = []
    private(set) var warnings: [String] = []
    private(set) var wantsHelp = false
    private(set) var wantsVersion = false
    private(set) var wantsForcedConfiguration = false
    private(set) var wantsKeyRepair = false
    /// The value of `--export-set-aside`.
    private(set) var exportedEntry: String?
    /// The variables that the tools of AWS read.
    private(set) var awsVariables: [String: String] = [:]
    private(set) var configFile: String?
    /// Why the configuration file as a whole is of no use.
    private var fileRefusal: String?
    private let table = Setting.all

    /// - Parameters:
    ///   - arguments: Without the program's name.
    ///   - environment: `NAME=value`.
    init(arguments: [String], environment: [String]) {
        let commandLine = parse(arguments)
        let fromEnvironment = parse(environment: environment)
        for entry in environment {
            let name = String(entry.prefix { $0 != "=" })
            guard LocationOptions.reads(variable: name) else { continue }
            awsVariables[name] = String(entry.dropFirst(name.count + 1))
        }
        if let configFile { read(file: configFile) }
        values.merge(fromEnvironment) { $1 }
        values.merge(commandLine) { $1 }
    }

    // MARK: Command line

    private mutating func parse(_ arguments: [String]) -> [String: Value] {
        var found: [String: Value] = [:]
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            switch argument {
            case "--help", "-h": wantsHelp = true
            case "--force-new-configuration": wantsForcedConfiguration = true
            case "--repair-keys": wantsKeyRepair = true
            case "--version": wantsVersion = true
            default:
                guard let (name, text) = option(argument, &rest) else { continue }
                if name == "config" {
                    configFile = text
                } else if name == "export-set-aside" {
                    exportedEntry = text
                } else {
                    found[name] = Value(text: Self.unquoted(text), origin: "--\(name)")
                }
            }
        }
        return found
    }

    /// Reads `--name=value`, or `--name` and the next argument. Nil after a problem.
    private mutating func option(
        _ argument: String, _ rest: inout ArraySlice<String>
    ) -> (name: String, text: String)? {
        guard argument.hasPrefix("--") else {
            // Redis takes its configuration file as the first argument.
            let hint =
                argument.hasSuffix(".conf")
                ? "name a configuration file with --config" : "options start with --"
            problems.append("'\(argument)' is not an option; \(hint)")
            return nil
        }
        let parts = argument.dropFirst(2).split(
            separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = String(parts[0])
        guard
            ["config", "export-set-aside"].contains(name)
                || table.contains(where: { $0.name == name })
        else {
            problems.append("unknown option --\(name.excerpt()); \(hint(forOption: name))")
            // Its value, if it has one, is not another problem.
            if parts.count == 1, rest.first?.hasPrefix("--") == false { rest.removeFirst() }
            return nil
        }
        guard let text = parts.count == 2 ? String(parts[1]) : rest.popFirst() else {
            problems.append("--\(name) requires a value")
            return nil
        }
        return (name, text)
    }

    private func hint(forOption name: String) -> String {
        let counterpart = RedisCounterpart(of: name)
        if case .setting(let ours) = counterpart { return "did you mean --\(ours)?" }
        if let counterpart { return "it is a setting of Redis; \(counterpart.advice)" }
        return table.map(\.name).closest(to: name).map { "did you mean --\($0)?" }
            ?? "see ember-node --help"
    }

    // MARK: Environment

    /// `emberctl` reads these. They may be set where a node runs.
    private static let clientVariables: Set<String> = [
        "EMBER_ENDPOINTS", "EMBER_TOKEN", "EMBER_TOKEN_FILE", "EMBER_CA_FILE", "EMBER_CERT_FILE",
        "EMBER_KEY_FILE", "EMBER_CONTEXT", "EMBER_CONTEXTS_FILE",
    ]

    private mutating func parse(environment: [String]) -> [String: Value] {
        var found: [String: Value] = [:]
        var serviceLinks: [String] = []
        // The first name of an environment file may still have the file's byte-order mark.
        for line in environment.map({ $0.drop { $0 == "\u{FEFF}" } })
        where line.hasPrefix("EMBER_") {
            let parts = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            let raw = parts.count == 2 ? String(parts[1]) : ""
            let text = Self.trimmed(raw)
            if Self.isServiceLink(name, text) {
                serviceLinks.append(name)
            } else if name == "EMBER_CONFIG" {
                configFile = configFile ?? Self.unquoted(text)
            } else if let setting = table.first(where: { $0.variable == name }) {
                found[setting.name] = Value(text: Self.unquoted(text), origin: name)
                if setting.name == "data-dir", raw != text { checkUnused(directory: raw, name) }
            } else if !Self.clientVariables.contains(name) {
                // Other programs may use variables with this prefix, so this is only a warning.
                warnings.append("unknown environment variable \(name); see ember-node --help")
            }
        }
        if let first = serviceLinks.first {
            let others = serviceLinks.count > 1 ? " and \(serviceLinks.count - 1) more" : ""
            warnings.append(
                """
                ignored the environment variable \(first)\(others): Kubernetes sets such variables \
                for a Service of that name; to disable them, set 'enableServiceLinks: false' in \
                the pod spec
                """)
        }
        return found
    }

    /// Docker keeps the CR of an environment file that was saved on Windows, and a space at the end
    /// of a line. A value that needs such a space can have quotes.
    private static func trimmed(_ text: String) -> String {
        let start = text.drop(while: \.isWhitespace)
        return String(start.dropLast(start.reversed().prefix(while: \.isWhitespace).count))
    }

    /// Release 0.8.0 did not trim the variable. Its data must not be left behind in silence.
    private mutating func checkUnused(directory: String, _ variable: String) {
        guard access(directory, F_OK) == 0 else { return }
        problems.append(
            """
            \(variable): the directory '\(directory)' exists, with whitespace around its name; \
            rename it to '\(Self.unquoted(Self.trimmed(directory)))'
            """)
    }

    /// Whether Kubernetes created the variable for a service whose name begins with `ember`:
    /// `EMBER_PORT=tcp://10.0.0.1:6379`, `EMBER_PORT_6379_TCP_ADDR`, `EMBER_SERVICE_HOST`.
    private static func isServiceLink(_ name: String, _ text: String) -> Bool {
        if ["tcp://", "udp://", "sctp://"].contains(where: text.hasPrefix) { return true }
        let words = name.split(separator: "_")
        return zip(words, words.dropFirst()).contains { word, next in
            word == "SERVICE" && (next == "HOST" || next == "PORT")
                || word == "PORT" && next.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        }
    }

    /// The value without its quotes. No shell removes them in a configuration file, or in the
    /// environment files of Docker and systemd.
    private static func unquoted(_ text: String) -> String {
        guard text.count >= 2, let quote = text.first, quote == "\"" || quote == "'",
            text.last == quote
        else { return text }
        return String(text.dropFirst().dropLast())
    }

    // MARK: File

    private mutating func read(file path: String) {
        if let problem = ShellPath.problem(with: path) {
            return refuseFile("--config: \(problem.escapingControls)")
        }
        do {
            let file = try ConfigurationFile(reading: path)
            values = file.values
            problems += file.problems
        } catch {
            refuseFile(error.message)
        }
    }

    private mutating func refuseFile(_ message: String) {
        fileRefusal = message
        problems.append(message)
    }

    /// What to print for the problems that the sources and the reader have found.
    func messages(for problems: [String]) -> [String] {
        // Without the file, other problems are only consequences, such as a missing data directory.
        if let fileRefusal { return [fileRefusal] }
        let shown = problems.prefix(ErrorLimits.listLength).map(\.escapingControls)
        let more =
            shown.count < problems.count ? ["there are more errors; correct these first"] : []
        return shown + more
    }
}
