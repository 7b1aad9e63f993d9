// Reads the file that `--config` names. It checks the syntax and the names; `SettingsReader` checks
// the values.

import EmberCluster
import HostSystem

/// The settings of a configuration file, and the problems of its lines.
struct ConfigurationFile {
    /// Why the file as a whole is of no use. The message may have several lines.
    struct Refusal: Error {
        let message: String
    }

    private(set) var values: [String: SettingSources.Value] = [:]
    private(set) var problems: [String] = []
    private let table = Setting.all

    init(reading path: String) throws(Refusal) {
        let text: String
        do { text = try TextFile.read(path) } catch {
            throw Refusal(message: error.description.escapingControls)
        }
        try self.init(text, at: path)
    }

    init(_ text: String, at path: String) throws(Refusal) {
        let lines = zip(1..., TextFile.lines(of: text)).compactMap { number, text in
            ConfigurationLine(text).map { (number: number, line: $0) }
        }
        if let message = redisMessage(for: lines.map(\.line), at: path) {
            throw Refusal(message: message)
        }
        // Only the first problems are printed, and each costs a search for similar names.
        for (number, line) in lines where problems.count <= ErrorLimits.listLength {
            read(line, origin: "\(path) line \(number)")
        }
    }

    private mutating func read(_ line: ConfigurationLine, origin: String) {
        if let stray = line.strayCharacter { return problems.append("\(origin): \(stray)") }
        guard isOurs(line.name) else { return problems.append("\(origin): \(unknown(line.name))") }
        guard let text = line.value else {
            return problems.append(
                "\(origin): expected '\(line.name) = value'; quote a value that contains spaces")
        }
        values[line.name] = SettingSources.Value(text: text, origin: origin)
    }

    private func isOurs(_ name: String) -> Bool { table.contains { $0.name == name } }

    private func unknown(_ name: String) -> String {
        if name.isEmpty { return "expected the name of a setting before '='" }
        if let counterpart = RedisCounterpart(of: name) {
            return "'\(name.excerpt())' is a setting of Redis; \(counterpart.advice)"
        }
        let guess = table.first { $0.variable == name }?.name ?? table.map(\.name).closest(to: name)
        return "unknown setting '\(name.excerpt())'"
            + (guess.map { "; did you mean '\($0)'?" } ?? "")
    }

    // MARK: Files of Redis

    /// One message in place of an error for each line; nil unless the file was written for Redis.
    /// It has only names from our tables, because a value may be a password.
    private func redisMessage(for lines: [ConfigurationLine], at path: String) -> String? {
        let names = lines.filter { !$0.hasEqualsSign }.map { $0.name.lowercased() }
        var seen = Set<String>()
        // Redis has some two hundred settings, so the first names are enough to recognize its file.
        let foreign = names.filter { seen.insert($0).inserted }.prefix(512).compactMap { name in
            isOurs(name) ? nil : RedisCounterpart(of: name).map { (name: name, counterpart: $0) }
        }
        let isSentinel = seen.contains("sentinel")
        // One or two stray names in a file of ours are better served by a hint for their lines.
        guard foreign.count > lines.count(where: \.hasEqualsSign), foreign.count > 1 || isSentinel
        else { return nil }
        var message = [
            """
            \(path.escapingControls) is a configuration file of \
            \(isSentinel ? "Sentinel" : "Redis or Valkey"), which a node cannot use; write a new \
            file with these counterparts of its settings:
            """
        ]
        var listed: Set<RedisCounterpart> = [.unneeded, .parameter]
        for (_, counterpart) in foreign where listed.insert(counterpart).inserted {
            let group = foreign.filter { $0.counterpart == counterpart }.map(\.name)
            message.append("  \(group.joined(separator: ", ")): \(counterpart.advice)")
        }
        let parameters = foreign.filter { $0.counterpart == .parameter }.map(\.name)
        if !parameters.isEmpty {
            message.append("  \(parameters.joined(separator: ", ")): use 'emberctl config set'")
        }
        // The port of a sentinel is not the port for Redis clients.
        let shared = table.map(\.name).filter { seen.contains($0) && !(isSentinel && $0 == "port") }
        if isSentinel, seen.contains("port") { message.append("  port: use 'sentinel-port'") }
        if !shared.isEmpty { message.append("  \(shared.joined(separator: ", ")): the same name") }
        message.append(
            """
            Leave out the other settings. See "Translate your configuration" in from-redis.md of \
            the manual, and ember-node --help.
            """)
        return message.joined(separator: "\n")
    }
}
