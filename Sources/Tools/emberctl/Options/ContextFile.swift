import Glibc
import HostSystem
import JSONCoding

/// The saved contexts of a user. The file can hold tokens, so only its owner may read it.
struct ContextFile: Codable, Hashable, Sendable {
    /// The context that applies when nothing else names a cluster.
    var current: String?
    var contexts: [String: Context] = [:]

    /// Nil for a user without a home.
    static var path: String? {
        let folder =
            Environment.variable("XDG_CONFIG_HOME")
            ?? Environment.variable("HOME").map { $0 + "/.config" }
        return Environment.variable("EMBER_CONTEXTS_FILE")
            ?? folder.map { $0 + "/emberctl/contexts.json" }
    }

    /// It is empty if there is no file.
    static func load() throws -> ContextFile {
        guard let path else { return ContextFile() }
        try Directory.requireExpanded(path)
        // After `sudo -u`, the home may be out of reach. That is an error only for a named file.
        let isNamed = Environment.variable("EMBER_CONTEXTS_FILE") != nil
        guard access(path, F_OK) == 0 || (errno != ENOENT && isNamed) else { return ContextFile() }
        let text = try LocalFile.read(path)
        do {
            return try JSONReader.read(Self.self, from: Array(text.utf8), unknownFields: .ignored)
        } catch {
            throw CommandError(
                "\(path) is damaged: \(error)", hint: "correct the file, or remove it",
                status: .usage)
        }
    }

    /// Changes the file. Two programs that do so at once take turns.
    static func update(_ change: (inout ContextFile) throws -> Void) throws {
        guard let path else {
            throw CommandError(
                "cannot determine the path of the contexts file",
                hint: "set HOME or EMBER_CONTEXTS_FILE",
                status: .usage)
        }
        try Directory.requireExpanded(path)
        Directory.makeParents(of: path, mode: 0o700)
        let lock = open(path + ".lock", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw LocalFile.error("write", path) }
        defer { close(lock) }
        guard lockf(lock, F_LOCK, 0) == 0 else { throw LocalFile.error("lock", path) }
        var file = try load()
        try change(&file)
        try LocalFile.replace(path, with: JSONText.indented(JSONWriter.write(file).array) + "\n")
    }

    /// Saves the cluster's id in the contexts that are equal to this one.
    static func pin(_ context: Context, to clusterID: String) throws {
        try update { file in
            for (name, saved) in file.contexts where saved == context {
                file.contexts[name]?.cluster_id = clusterID
            }
        }
    }

    func context(named name: String) throws -> Context {
        guard let context = contexts[name] else {
            let names = contexts.keys.sorted().joined(separator: ", ")
            throw CommandError(
                "there is no context '\(name)'",
                hint: names.isEmpty
                    ? "save one with 'emberctl context set'" : "available contexts: \(names)",
                status: .usage)
        }
        return context
    }
}
