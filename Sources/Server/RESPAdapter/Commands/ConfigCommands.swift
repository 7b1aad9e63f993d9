import ClusterEngine
import ClusterService
import DataPath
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
        request.server.statistics.reset()
        reply.ok()
    }

    /// Parameters of Redis that tools and clients ask for, and what they are here. Ordered by name.
    private static func parameters(
        of server: ServerContext
    ) -> [(name: StaticString, value: String)] {
        let settings = server.settings
        let shared = server.published.view.state.settings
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
            ("maxclients", "\(settings.connectionLimit)"),
            ("maxmemory", "\(settings.memoryLimit ?? 0)"),
            ("maxmemory-clients", "\(settings.totalHeldInputLimit)"),
            ("maxmemory-policy", "noeviction"),
            ("port", "\(server.port.load(ordering: .relaxed))"),
            ("proto-max-bulk-len", "\(settings.requestLimits.bulkByteLimit)"),
            ("requirepass", ""),
            ("save", ""),
            ("tcp-backlog", "\(settings.backlog)"),
            ("tcp-keepalive", "300"),
            ("timeout", "0"),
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

    /// `CONFIG SET name value [name value ...]`. Only the ``switches`` can change while the node
    /// runs; the command line sets all others. A value that equals the current one gives OK.
    static func set(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count >= 4, request.count % 2 == 0 else { throw request.arityError }
        let parameters = parameters(of: request.server)
        var changes: [() -> Void] = []
        for position in stride(from: 2, to: request.count, by: 2) {
            guard let known = parameters.first(where: { request.has($0.name, at: position) }) else {
                throw .line(
                    "ERR Unknown option or number of arguments for CONFIG SET - "
                        + "'\(request.text(at: position))'")
            }
            let value = request.text(at: position + 1).lowercased()
            let failure = "ERR CONFIG SET failed (possibly related to argument '\(known.name)') - "
            if let change = switches.first(where: { request.has($0.name, at: position) })?.change {
                guard value == "yes" || value == "no" else {
                    throw .line(failure + "argument must be 'yes' or 'no'")
                }
                changes.append { change(request.server.published, value == "yes") }
            } else if value != known.value.lowercased() {
                let reason =
                    sharedNames.contains { request.has($0, at: position) }
                    ? "all nodes share it; change it with PATCH /v1/cluster/config"
                    : "can't be changed while the node runs; restart it with other options"
                throw .line(failure + reason)
            }
        }
        // All values are changed or none, as in Redis.
        for change in changes { change() }
        reply.ok()
    }
}

private let fullCoverageName: StaticString = "cluster-require-full-coverage"
private let readsWhenDownName: StaticString = "cluster-allow-reads-when-down"
private let replicaMigrationName: StaticString = "cluster-allow-replica-migration"
private let migrationBarrierName: StaticString = "cluster-migration-barrier"

/// Settings of the whole cluster, which only the log changes.
private let sharedNames = [replicaMigrationName, migrationBarrierName]

/// The parameters that can change while the node runs.
private let switches: [(name: StaticString, change: @Sendable (PublishedState, Bool) -> Void)] = [
    (readsWhenDownName, { $0.serving.allowsReadsWhenDown = $1 }),
    (fullCoverageName, { $0.requireFullCoverage($1) }),
]

private func lowercase(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }

private let configHelp = [
    "GET pattern [pattern ...]", "    Parameters and their values.",
    "SET name value",
    "    Changes cluster-require-full-coverage or cluster-allow-reads-when-down until the node",
    "    restarts. Any other parameter must have this value already.",
    "RESETSTAT", "    Starts the totals of INFO again.",
    "REWRITE", "    Refused: settings come from the command line.",
]
