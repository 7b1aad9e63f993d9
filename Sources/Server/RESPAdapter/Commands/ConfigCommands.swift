import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization

/// The subcommands of `CONFIG`.
enum ConfigCommands {
    static func help(_: Request, into reply: inout ReplyWriter) {
        writeHelp(of: "CONFIG", configHelp, into: &reply)
    }

    static func resetStatistics(_ request: Request, into reply: inout ReplyWriter) {
        request.server.statistics.reset(request.server)
        request.server.keyspace.partitions.resetLongestHold()
        reply.ok()
    }

    /// `CONFIG GET pattern [pattern ...]`
    static func get(_ request: Request, into reply: inout ReplyWriter) {
        let patterns = (2..<request.count).map { request.frame[$0].map(lowercase) }
        var matcher = GlobMatcher()
        let names = ConfigParameter.all.flatMap { parameter in
            parameter.names.map { (name: $0, parameter: parameter) }
        }
        let found = names.filter { name, _ in
            let bytes = UnsafeRawBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
            return patterns.contains { pattern in
                pattern.withUnsafeBytes { matcher.matches($0, bytes) }
            }
        }
        if matcher.isExhausted { return GlobMatcher.refuse(into: &reply) }
        reply.map(found.count)
        for (name, parameter) in found { reply.field(name, parameter.value(request.server)) }
    }

    /// `CONFIG SET name value [name value ...]`. All values are changed or none, as in Redis. A
    /// parameter that cannot change accepts the value that it has.
    static func set(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count % 2 == 0 else { throw .syntax }
        let server = request.server
        var changes: [Change] = []
        var password: [UInt8]?
        for position in stride(from: 2, to: request.count, by: 2) {
            let name = request.text(at: position)
            guard let parameter = ConfigParameter.named(request.frame[position]) else {
                throw .line("ERR Unknown option or number of arguments for CONFIG SET - '\(name)'")
            }
            if case .password = parameter.kind {
                let isHidden = request.text(at: position + 1) == ConfigParameter.hiddenPassword
                if !isHidden { password = Array(request.frame[position + 1]) }
            } else {
                changes.append(try change(of: parameter, at: position, of: request))
            }
        }
        // A password reaches the audit as a change of its user, without its value.
        let news = changes.filter { $0.value != $0.parameter.value(server).lowercased() }
        if !news.isEmpty { try client.authorize(.operator) }
        let summary = ChangeSummary(
            "configure", of: "node:\(request.view.selfID)",
            news.map { "\($0.parameter.names[0])=\($0.value)" }.joined(separator: " "))
        let apply: @Sendable () -> Void = { [changes, service = client.service] in
            guard !news.isEmpty else { return }
            server.configChanges.withLock { _ in for change in changes { change.apply(server) } }
            service.recordChange(summary)
        }
        guard let password else {
            apply()
            return reply.ok()
        }
        let commit = ACLCommands.change(
            User.defaultName, by: rules(forPassword: password), on: server)
        client.answerLater(
            .ok { service throws(ClusterError) in
                _ = try await commit.work(service)
                apply()
            })
    }

    private struct Change: Sendable {
        let parameter: ConfigParameter
        /// As `CONFIG GET` will show it, in lower case.
        let value: String
        var apply: @Sendable (ServerContext) -> Void = { _ in }
    }

    /// Checks the value behind the name at `position`.
    private static func change(
        of parameter: ConfigParameter, at position: Int, of request: Request
    ) throws(CommandError) -> Change {
        let (name, text) = (request.text(at: position), request.text(at: position + 1).lowercased())
        func failure(_ reason: String) -> CommandError {
            .line("ERR CONFIG SET failed (possibly related to argument '\(name)') - \(reason)")
        }
        switch parameter.kind {
        case .flag(let set):
            guard text == "yes" || text == "no" else {
                throw failure("argument must be 'yes' or 'no'")
            }
            return Change(parameter: parameter, value: text) { set($0, text == "yes") }
        case .number(let range, let isMemory, let set):
            let plain = parseDecimal(request.frame[position + 1]).map { Int($0) }
            guard let number = isMemory ? byteCount(of: text) : plain else {
                throw failure(
                    isMemory
                        ? "argument must be a memory value"
                        : "argument couldn't be parsed into an integer")
            }
            guard range.contains(number) else {
                throw failure(
                    "argument must be between \(range.lowerBound) and \(range.upperBound) inclusive"
                )
            }
            return Change(parameter: parameter, value: "\(number)") { set($0, number) }
        case .fixed, .shared, .password:
            if text == parameter.value(request.server).lowercased() {
                return Change(parameter: parameter, value: text)
            }
            guard case .shared = parameter.kind else {
                throw failure("can't be changed while the node runs; restart it with other options")
            }
            throw failure("all nodes share it; change it with PATCH /v1/cluster/config")
        }
    }

    /// Reads a number with one of Redis' units: `1k` is 1,000 bytes, and `1kb` is 1,024.
    private static func byteCount(of text: String) -> Int? {
        let units = [
            "": 1, "b": 1, "k": 1_000, "kb": 1 << 10, "m": 1_000_000, "mb": 1 << 20,
            "g": 1_000_000_000, "gb": 1 << 30,
        ]
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        guard let number = Int(digits), let unit = units[String(text[digits.endIndex...])] else {
            return nil
        }
        let (count, overflows) = number.multipliedReportingOverflow(by: unit)
        return overflows ? nil : count
    }

    /// Whoever sets a password wants to log in with it. Removing it turns no user on.
    private static func rules(forPassword password: [UInt8]) -> [[UInt8]] {
        password.isEmpty
            ? [Array("nopass".utf8)]
            : [Array("resetpass".utf8), Array(">".utf8) + password, Array("on".utf8)]
    }
}

private func lowercase(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }

private let configHelp = [
    "GET pattern [pattern ...]", "    Parameters and their values.",
    "SET name value [name value ...]",
    "    Changes maxmemory, the limits of encodings, cluster-require-full-coverage,",
    "    cluster-allow-reads-when-down, slowlog-* or latency-monitor-threshold until the node",
    "    restarts, or requirepass on all nodes. Any other parameter must have this value already.",
    "RESETSTAT", "    Starts the totals of INFO again.",
    "REWRITE", "    Refused: settings come from the command line.",
]
