import Foundation
import TestKit

/// Where the program under test and the tools are.
enum Environment {
    /// The `ember-node` of this build. `EMBER_NODE` names another.
    static var node: String {
        get throws {
            let path = Tool.built("ember-node")
            guard FileManager.default.isExecutableFile(atPath: path) else {
                throw TestFailure("no program at \(path); build the package first")
            }
            return path
        }
    }

    /// The Python with the packages of `deploy/lib/python-tools.txt`; `deploy/test` installs it.
    static var python: String {
        get throws {
            let path =
                variables["EMBER_TEST_PYTHON"] ?? Repository.root + "/.build/venv/bin/python3"
            guard FileManager.default.isExecutableFile(atPath: path) else {
                throw TestFailure("no program at \(path); run deploy/test, or set PATH")
            }
            return path
        }
    }

    /// Our own environment without what would change the programs' behaviour: settings of
    /// `ember-node`, of git, and the terminal that `redis-cli` would colour for. Every node that
    /// a child starts inherits the generous timeouts, unless the test has `.defaultTimings`.
    static var forChildren: [String: String] {
        var kept = variables.filter { !$0.key.hasPrefix("EMBER_") && !$0.key.hasPrefix("GIT_") }
        kept["LC_ALL"] = "C.UTF-8"
        kept["TERM"] = "dumb"
        guard !DefaultTimingsTrait.isActive else { return kept }
        kept.merge(GenerousTimeouts.variables) { _, new in new }
        kept.merge(Stalls.variables) { _, new in new }
        return kept
    }

    private static let variables = ProcessInfo.processInfo.environment
}
