/// The node settings in `Tests/timeouts.env`, under which a busy machine causes no failover.
package enum GenerousTimeouts {
    /// The values by the names of their environment variables.
    package static let variables: [String: String] = {
        guard let text = try? Repository.text(of: "Tests/timeouts.env") else {
            preconditionFailure("\(Repository.root) has no Tests/timeouts.env")
        }
        var variables: [String: String] = [:]
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            let parts = line.split(separator: "=")
            precondition(parts.count == 2, "Tests/timeouts.env has the line '\(line)'")
            variables[String(parts[0])] = String(parts[1])
        }
        return variables
    }()

    /// The value of one variable, for a node that runs inside the test's own process.
    package static func duration(_ name: String) -> Duration {
        guard let milliseconds = Int(variables[name] ?? "") else {
            preconditionFailure("Tests/timeouts.env has no number for \(name)")
        }
        return .milliseconds(milliseconds)
    }
}
