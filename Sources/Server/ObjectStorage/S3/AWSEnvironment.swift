// The variables and the shared files that all tools of AWS read. See "AWS SDKs and Tools Reference
// Guide", "Shared config and credentials files".

import Glibc
import HostSystem
import KeyArchive

struct AWSEnvironment: Sendable {
    private let variables: [String: String]

    init(_ variables: [String: String]) { self.variables = variables }

    /// Nil also for a variable that is empty.
    subscript(name: String) -> String? {
        variables[name].map(\.trimmed).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// The server of a service such as `S3`, if a variable names one.
    func endpoint(of service: String) throws(ArchiveError) -> ServerURL? {
        let own = "AWS_ENDPOINT_URL_\(service)"
        return try url(self[own] == nil ? "AWS_ENDPOINT_URL" : own)
    }

    func url(_ name: String) throws(ArchiveError) -> ServerURL? {
        guard let text = self[name] else { return nil }
        guard let url = ServerURL(text) else {
            throw .refused("\(name) must be a URL such as https://HOST:PORT")
        }
        return url
    }

    /// The settings of the chosen profile, as the files have them now.
    func profile() throws(ArchiveError) -> [String: String] {
        let name = self["AWS_PROFILE"] ?? "default"
        let config = Self.section(
            ["profile \(name)"] + (name == "default" ? [name] : []),
            of: try sharedFile("AWS_CONFIG_FILE", or: "config"))
        let credentials = Self.section(
            [name], of: try sharedFile("AWS_SHARED_CREDENTIALS_FILE", or: "credentials"))
        if name != "default", config.isEmpty, credentials.isEmpty {
            throw .unavailable("AWS profile '\(name)' not found; check AWS_PROFILE")
        }
        return config.merging(credentials) { $1 }
    }

    /// The text of a file of credentials. Its mode is decided by the platform that writes it.
    static func read(_ file: String) throws(ArchiveError) -> String {
        do { return try SecretFile.contents(of: file, mustBePrivate: false) } catch {
            throw .unavailable("cannot read credentials: \(error)")
        }
    }

    private func sharedFile(_ variable: String, or name: String) throws(ArchiveError) -> String {
        guard let file = self[variable] ?? self["HOME"].map({ "\($0)/.aws/\(name)" }),
            file != "/dev/null", access(file, F_OK) == 0
        else { return "" }
        return try Self.read(file)
    }

    private static func section(_ titles: [String], of text: String) -> [String: String] {
        var values: [String: String] = [:]
        var isInside = false
        for line in text.split(whereSeparator: \.isNewline).map(\.trimmed) {
            if line.first == "[" {
                isInside = titles.contains(line.dropFirst().prefix { $0 != "]" }.trimmed)
            } else if isInside, case let pair = line.split(separator: "=", maxSplits: 1),
                pair.count == 2
            {
                // A comment has a name that nobody asks for.
                values[pair[0].trimmed.lowercased()] = pair[1].trimmed
            }
        }
        return values
    }
}
