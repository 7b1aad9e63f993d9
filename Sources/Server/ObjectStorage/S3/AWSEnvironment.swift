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

    /// The end of an error about a connection. It is empty unless a variable names a proxy. The
    /// value is not shown, because it may have a password.
    var proxyNote: String {
        let name = LocationOptions.proxyVariables.first { self[$0] != nil }
        return name.map { "; the proxy in \($0) was not used, so allow direct connections" } ?? ""
    }

    /// The chosen profile, as the files have it now.
    func profile() throws(ArchiveError) -> AWSProfile {
        let variable = self["AWS_PROFILE"] == nil ? "AWS_DEFAULT_PROFILE" : "AWS_PROFILE"
        let name = self[variable] ?? "default"
        let profile = AWSProfile(
            name, config: try sharedFile("AWS_CONFIG_FILE", or: "config"),
            credentials: try sharedFile("AWS_SHARED_CREDENTIALS_FILE", or: "credentials"))
        guard profile != nil || name == "default" else {
            throw .unavailable("AWS profile '\(name)' not found; check \(variable)")
        }
        return profile ?? AWSProfile()
    }

    /// The key or token in a variable; nil if the variable is not set, or empty.
    func secret(_ name: String) throws(ArchiveError) -> String? {
        try Self.secret(self[name], from: name)
    }

    /// The token in a file.
    static func token(in file: String) throws(ArchiveError) -> String {
        try secret(read(file), from: file) ?? ""
    }

    /// Applies the rule for secrets. Other servers than those of AWS allow keys with spaces.
    static func secret(_ text: String?, from source: String) throws(ArchiveError) -> String? {
        guard let text else { return nil }
        do { return try SecretText.value(text, of: .secret) } catch {
            throw .unavailable("cannot read credentials: \(source): \(error)")
        }
    }

    /// The text of a file of credentials. Its mode is decided by the platform that writes it.
    private static func read(
        _ file: String, byteLimit: Int = SecretFile.defaultByteLimit
    ) throws(ArchiveError) -> String {
        do {
            return try SecretFile.contents(of: file, mustBePrivate: false, byteLimit: byteLimit)
        } catch {
            throw .unavailable("cannot read credentials: \(error)")
        }
    }

    /// A file that does not exist has no sections.
    private func sharedFile(_ variable: String, or name: String) throws(ArchiveError) -> AWSFile {
        var path = self[variable] ?? "~/.aws/\(name)"
        if path.hasPrefix("~/"), let home = self["HOME"] { path = home + path.dropFirst() }
        // The home of a service may be out of reach. That is an error only for a named file.
        let isNamed = self[variable] != nil
        if path != "/dev/null", access(path, F_OK) == 0 || (errno != ENOENT && isNamed) {
            return try AWSFile(Self.read(path, byteLimit: TextFile.defaultByteLimit), at: path)
        }
        // The AWS CLI would expand such a path, and might find a file.
        guard self[variable] == nil || !(path.hasPrefix("~") || path.contains("$")) else {
            throw .unavailable("\(variable) must be a path without variables or '~'")
        }
        return try AWSFile("", at: path)
    }
}
