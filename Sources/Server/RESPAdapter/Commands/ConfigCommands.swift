import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization

/// The subcommands of `CONFIG`.
enum ConfigCommands {
    /// All names in the order of the reply, each with the position of its parameter.
    private static let names = ConfigParameter.all.enumerated().flatMap { index, parameter in
        parameter.names.map { (name: $0, parameter: index) }
    }

    static func resetStatistics(_ request: Request, into reply: inout ReplyWriter) {
        request.server.statistics.reset(request.server)
        request.server.keyspace.partitions.resetLongestHold()
        reply.ok()
    }

    /// `CONFIG GET pattern [pattern ...]`
    static func get(_ request: Request, into reply: inout ReplyWriter) {
        var matcher = GlobMatcher()
        var isFound = [Bool](repeating: false, count: names.count)
        for position in 2..<request.count {
            let pattern = request.frame[position]
            if pattern.contains(where: isSpecial) {
                mark(&isFound, matching: pattern.map(\.lowercased), by: &matcher)
            } else if let index = names.firstIndex(where: { equalsIgnoringCase(pattern, $0.name) })
            {
                isFound[index] = true
            }
        }
        if matcher.isExhausted { return GlobMatcher.refuse(into: &reply) }
        reply.map(isFound.count { $0 })
        for index in isFound.indices where isFound[index] {
            let (name, parameter) = names[index]
            reply.field(name, ConfigParameter.all[parameter].value(request.server))
        }
    }

    private static func isSpecial(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "*", "?", "[", "\\": true
        default: false
        }
    }

    /// Sets the flags of the ``names`` that match.
    private static func mark(
        _ isFound: inout [Bool], matching pattern: [UInt8], by matcher: inout GlobMatcher
    ) {
        for index in names.indices where !isFound[index] {
            let name = names[index].name
            let bytes = UnsafeRawBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
            isFound[index] = pattern.withUnsafeBytes { matcher.matches($0, bytes) }
        }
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
        var named: Set<String> = []
        for position in stride(from: 2, to: request.count, by: 2) {
            let name = request.text(at: position)
            guard let parameter = ConfigParameter.named(request.frame[position]) else {
                throw .line("ERR Unknown option or number of arguments for CONFIG SET - '\(name)'")
            }
            guard named.insert("\(parameter.names[0])").inserted else {
                throw failure(of: name, "duplicate parameter")
            }
            if case .password = parameter.kind {
                let isHidden = request.text(at: position + 1) == ConfigParameter.hiddenPassword
                if !isHidden { password = Array(request.frame[position + 1]) }
            } else {
                changes.append(try change(of: parameter, at: position, of: request))
            }
        }
        changes.sort {
            $0.parameter.rank(of: $0.value, on: server)
                < $1.parameter.rank(of: $1.value, on: server)
        }
        // A password reaches the audit as a change of its user, without its value.
        let news = changes.filter { $0.value != $0.parameter.value(server) }
        if !news.isEmpty { try client.authorize(.operator) }
        let summary = ChangeSummary(
            "configure", of: "node:\(request.view.selfID)",
            news.map { "\($0.parameter.names[0])=\($0.value)" }.joined(separator: " "))
        let apply: @Sendable () -> Void = { [changes, service = client.service] in
            guard !news.isEmpty else { return }
            server.parameters.change(server) { for change in changes { change.apply(server) } }
            service.recordChange(summary)
        }
        guard let password else {
            apply()
            client.thread.evictSoon()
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
        /// As `CONFIG GET` will show it.
        let value: String
        var apply: @Sendable (ServerContext) -> Void = { _ in }
    }

    /// Checks the value behind the name at `position`.
    private static func change(
        of parameter: ConfigParameter, at position: Int, of request: Request
    ) throws(CommandError) -> Change {
        let name = request.text(at: position)
        let text = request.text(at: position + 1)
        switch parameter.kind {
        case .variable(let parse, let set):
            do throws(ParameterError) {
                let value = try parse(text)
                if let reason = parameter.blocker(request.server, value) {
                    throw ParameterError(reason)
                }
                return Change(parameter: parameter, value: value) { set($0, value) }
            } catch {
                throw failure(of: name, error.reason)
            }
        case .fixed, .shared, .password:
            let value = parameter.value(request.server)
            if text.lowercased() == value.lowercased() {
                return Change(parameter: parameter, value: value)
            }
            guard case .shared = parameter.kind else {
                throw failure(
                    of: name,
                    "can't set immutable config; restart the node with different options")
            }
            throw failure(
                of: name,
                "this setting is cluster-wide; change it with PATCH /v1/cluster/config")
        }
    }

    private static func failure(of name: String, _ reason: String) -> CommandError {
        .line("ERR CONFIG SET failed (possibly related to argument '\(name)') - \(reason)")
    }

    /// Whoever sets a password wants to log in with it. Removing it turns no user on.
    private static func rules(forPassword password: [UInt8]) -> [[UInt8]] {
        password.isEmpty
            ? [Array("nopass".utf8)]
            : [Array("resetpass".utf8), Array(">".utf8) + password, Array("on".utf8)]
    }
}

let configHelp = [
    "GET pattern [pattern ...]", "    Returns the matching parameters and their values.",
    "SET name value [name value ...]",
    "    Changes parameters like maxmemory on this node until it restarts, or requirepass on all",
    "    nodes. An immutable parameter accepts only its current value. 'emberctl config set'",
    "    changes parameters permanently on all nodes.",
    "RESETSTAT", "    Resets the counters that INFO shows.",
    "REWRITE", "    Not supported: use 'emberctl config set' to make a change permanent.",
]
