import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization
import TransportSecurity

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

    /// Parameters of Redis that tools and clients ask for, and what they are here. Ordered by name.
    private static func parameters(
        of server: ServerContext
    ) -> [(name: StaticString, value: String)] {
        let settings = server.settings
        let shared = server.published.view.state.settings
        let port = server.port.load(ordering: .relaxed)
        let tlsPort = server.tlsPort.load(ordering: .relaxed)
        let tls = settings.tls?.context.settings ?? TLSSettings()
        let hashes = server.access.gate.table.user(named: User.defaultName)?.passwordHashes ?? []
        return [
            ("appendfsync", server.persistence?.status.flushing.rawValue ?? "no"),
            ("appendonly", server.persistence == nil ? "no" : "yes"),
            ("bind", settings.host),
            ("client-query-buffer-limit", "\(settings.heldInputLimit)"),
            (readsWhenDownName, server.serving.allowsReadsWhenDown ? "yes" : "no"),
            (replicaMigrationName, shared.migratesReplicas ? "yes" : "no"),
            ("cluster-enabled", "yes"),
            (migrationBarrierName, "\(shared.replicaMigrationBarrier)"),
            ("cluster-node-timeout", "\(settings.nodeTimeoutMilliseconds)"),
            (fullCoverageName, server.published.requiresFullCoverage ? "yes" : "no"),
            ("databases", "1"),
            ("io-threads", "\(settings.threads)"),
            (latencyThresholdName, "\(server.latency.milliseconds)"),
            ("latency-tracking", "yes"),
            ("latency-tracking-info-percentiles", "50 99 99.9"),
            ("maxclients", "\(settings.connectionLimit)"),
            ("maxmemory", "\(settings.memoryLimit ?? 0)"),
            ("maxmemory-clients", "\(settings.totalHeldInputLimit)"),
            ("maxmemory-policy", "noeviction"),
            ("port", "\(port == tlsPort ? 0 : port)"),
            ("proto-max-bulk-len", "\(settings.requestLimits.bulkByteLimit)"),
            ("requirepass", hashes.isEmpty ? "" : hiddenPassword),
            ("save", ""),
            (slowLogThresholdName, "\(server.slowLog.microseconds)"),
            (slowLogLimitName, "\(server.slowLog.limit)"),
            ("tcp-backlog", "\(settings.backlog)"),
            ("tcp-keepalive", "300"),
            ("timeout", "0"),
            ("tls-auth-clients", tls.clientAuthentication.rawValue),
            ("tls-auth-clients-user", tls.userField.rawValue),
            ("tls-port", "\(tlsPort)"),
        ]
    }

    /// `CONFIG GET pattern [pattern ...]`
    static func get(_ request: Request, into reply: inout ReplyWriter) {
        let patterns = (2..<request.count).map { request.frame[$0].map(lowercase) }
        var matcher = GlobMatcher()
        let found = parameters(of: request.server).filter { parameter in
            let name = UnsafeRawBufferPointer(
                start: parameter.name.utf8Start, count: parameter.name.utf8CodeUnitCount)
            return patterns.contains { pattern in
                pattern.withUnsafeBytes { matcher.matches($0, name) }
            }
        }
        if matcher.isExhausted { return GlobMatcher.refuse(into: &reply) }
        reply.map(found.count)
        for parameter in found { reply.field(parameter.name, parameter.value) }
    }

    /// `CONFIG SET name value [name value ...]`. Only `requirepass`, the ``switches`` and the
    /// ``numbers`` can change while the node runs. A value that equals the current one gives OK.
    static func set(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count >= 4, request.count % 2 == 0 else { throw request.arityError }
        let parameters = parameters(of: request.server)
        var changes: [@Sendable () -> Void] = []
        var password: [UInt8]?
        var newValues: [String] = []
        for position in stride(from: 2, to: request.count, by: 2) {
            guard let known = parameters.first(where: { request.has($0.name, at: position) }) else {
                throw .line(
                    "ERR Unknown option or number of arguments for CONFIG SET - "
                        + "'\(request.text(at: position))'")
            }
            let value = request.text(at: position + 1).lowercased()
            let failure = "ERR CONFIG SET failed (possibly related to argument '\(known.name)') - "
            if request.has("requirepass", at: position) {
                if value != hiddenPassword { password = Array(request.frame[position + 1]) }
            } else if let change = switches.first(where: { request.has($0.name, at: position) })?
                .change
            {
                guard value == "yes" || value == "no" else {
                    throw .line(failure + "argument must be 'yes' or 'no'")
                }
                changes.append { [server = request.server] in
                    change(server.published, value == "yes")
                }
            } else if let number = numbers.first(where: { request.has($0.name, at: position) }) {
                let value = try number.read(request.frame[position + 1], failure: failure)
                changes.append { [server = request.server] in number.change(server, value) }
            } else if value != known.value.lowercased() {
                let reason =
                    sharedNames.contains { request.has($0, at: position) }
                    ? "all nodes share it; change it with PATCH /v1/cluster/config"
                    : "can't be changed while the node runs; restart it with other options"
                throw .line(failure + reason)
            }
            // A password reaches the audit as a change of its user, without its value.
            if value != known.value.lowercased(), !request.has("requirepass", at: position) {
                newValues.append("\(known.name)=\(value)")
            }
        }
        if !newValues.isEmpty {
            try client.authorize(.operator)
            let summary = ChangeSummary(
                "configure", of: "node:\(request.view.selfID)", newValues.joined(separator: " "))
            changes.append { [service = client.service] in service.recordChange(summary) }
        }
        // All values are changed or none, as in Redis.
        guard let password else {
            for change in changes { change() }
            return reply.ok()
        }
        let commit = ACLCommands.change(
            User.defaultName, by: rules(forPassword: password), on: request.server)
        client.answerLater(
            .ok { [changes] service throws(ClusterError) in
                _ = try await commit.work(service)
                for change in changes { change() }
            })
    }

    /// Whoever sets a password wants to log in with it. Removing it turns no user on.
    private static func rules(forPassword password: [UInt8]) -> [[UInt8]] {
        password.isEmpty
            ? [Array("nopass".utf8)]
            : [Array("resetpass".utf8), Array(">".utf8) + password, Array("on".utf8)]
    }
}

/// Only the hash of `requirepass` is kept. A tool that writes this back changes nothing.
private let hiddenPassword = "(redacted)"

private let fullCoverageName: StaticString = "cluster-require-full-coverage"
private let readsWhenDownName: StaticString = "cluster-allow-reads-when-down"
private let replicaMigrationName: StaticString = "cluster-allow-replica-migration"
private let migrationBarrierName: StaticString = "cluster-migration-barrier"
private let latencyThresholdName: StaticString = "latency-monitor-threshold"
private let slowLogThresholdName: StaticString = "slowlog-log-slower-than"
private let slowLogLimitName: StaticString = "slowlog-max-len"

/// Settings of the whole cluster, which only the log changes.
private let sharedNames = [replicaMigrationName, migrationBarrierName]

/// The parameters that can change while the node runs.
private let switches: [(name: StaticString, change: @Sendable (PublishedState, Bool) -> Void)] = [
    (readsWhenDownName, { $0.serving.allowsReadsWhenDown = $1 }),
    (fullCoverageName, { $0.requireFullCoverage($1) }),
]

/// A number that can change while the node runs.
private struct NumberParameter: Sendable {
    let name: StaticString
    let range: ClosedRange<Int>
    let change: @Sendable (ServerContext, Int) -> Void

    /// - Parameter failure: The beginning of an error line.
    func read(_ text: UnsafeRawBufferPointer, failure: String) throws(CommandError) -> Int {
        guard let value = parseDecimal(text).map({ Int($0) }) else {
            throw .line(failure + "argument couldn't be parsed into an integer")
        }
        guard range.contains(value) else {
            let (lowest, highest) = (range.lowerBound, range.upperBound)
            throw .line(failure + "argument must be between \(lowest) and \(highest) inclusive")
        }
        return value
    }
}

private let numbers = [
    NumberParameter(name: latencyThresholdName, range: 0...Int.max) {
        $0.latency.milliseconds = $1
    },
    NumberParameter(name: slowLogThresholdName, range: -1...Int.max) {
        $0.slowLog.microseconds = $1
    },
    NumberParameter(name: slowLogLimitName, range: 0...RESPServerSettings.slowLogLimitMax) {
        $0.slowLog.limit = $1
    },
]

private func lowercase(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }

private let configHelp = [
    "GET pattern [pattern ...]", "    Parameters and their values.",
    "SET name value",
    "    Changes cluster-require-full-coverage, cluster-allow-reads-when-down,",
    "    slowlog-log-slower-than, slowlog-max-len or latency-monitor-threshold until the node",
    "    restarts, or requirepass on all nodes. Any other parameter must have this value already.",
    "RESETSTAT", "    Starts the totals of INFO again.",
    "REWRITE", "    Refused: settings come from the command line.",
]
