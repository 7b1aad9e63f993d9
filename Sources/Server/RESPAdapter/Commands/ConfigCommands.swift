import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization

extension RESPConnection {
    /// Executes a subcommand of `CONFIG`.
    func executeConfig(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        switch id.server {
        case .configGet: configGet(frame, into: &reply)
        case .configHelp: writeHelp(of: "CONFIG", configHelp, into: &reply)
        default: reply.error(text: "ERR \(CommandTable.standard[id].fullName) is not offered")
        }
    }

    /// Subcommands that tools send and that change nothing here. False: there is no such thing.
    func executeUnlistedConfig(_ frame: CommandFrame, into reply: inout ReplyWriter) -> Bool {
        if equalsIgnoringCase(frame[1], "set") {
            configSet(frame, into: &reply)
        } else if equalsIgnoringCase(frame[1], "rewrite"), frame.count == 2 {
            reply.error("ERR The server is running without a config file")
        } else if equalsIgnoringCase(frame[1], "resetstat"), frame.count == 2 {
            server.statistics.reset()
            reply.ok()
        } else {
            return false
        }
        return true
    }

    /// Parameters of Redis that tools and clients ask for, and what they are here. Ordered by name.
    private var parameters: [(name: StaticString, value: String)] {
        let settings = server.settings
        let shared = server.published.view.state.settings
        return [
            ("appendfsync", server.persistence?.status.flushing.rawValue ?? "no"),
            ("appendonly", server.persistence == nil ? "no" : "yes"),
            ("bind", settings.host),
            ("client-query-buffer-limit", "\(settings.heldInputLimit)"),
            (readsWhenDownName, server.published.serving.allowsReadsWhenDown ? "yes" : "no"),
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
    private func configGet(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let patterns = (2..<frame.count).map { frame[$0].map(lowercase) }
        var matcher = GlobMatcher()
        let found = parameters.filter { parameter in
            let name = UnsafeRawBufferPointer(
                start: parameter.name.utf8Start, count: parameter.name.utf8CodeUnitCount)
            return patterns.contains { pattern in
                pattern.withUnsafeBytes { matcher.matches($0, name) }
            }
        }
        if matcher.isExhausted { return GlobMatcher.refuse(into: &reply) }
        reply.map(found.count)
        for parameter in found {
            reply.bulk(parameter.name)
            reply.bulk(text: parameter.value)
        }
    }

    /// `CONFIG SET name value [name value ...]`. Only the ``switches`` can change while the node
    /// runs; the command line sets all others. A value that equals the current one gives OK.
    private func configSet(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard frame.count >= 4, frame.count % 2 == 0 else {
            return reply.error("ERR wrong number of arguments for 'config|set' command")
        }
        let parameters = parameters
        var changes: [() -> Void] = []
        for position in stride(from: 2, to: frame.count, by: 2) {
            guard
                let known = parameters.first(where: { equalsIgnoringCase(frame[position], $0.name) }
                )
            else {
                return reply.error(
                    text: "ERR Unknown option or number of arguments for CONFIG SET - "
                        + "'\(text(frame[position]))'")
            }
            let value = text(frame[position + 1]).lowercased()
            if let change = switches.first(where: {
                equalsIgnoringCase(frame[position], $0.name)
            })?.change {
                guard value == "yes" || value == "no" else {
                    return reply.error(
                        text: "ERR CONFIG SET failed (possibly related to argument "
                            + "'\(known.name)') - argument must be 'yes' or 'no'")
                }
                changes.append { [published = server.published] in change(published, value == "yes")
                }
                continue
            }
            guard value == known.value.lowercased() else {
                let isShared = sharedNames.contains { equalsIgnoringCase(frame[position], $0) }
                return reply.error(
                    text: "ERR CONFIG SET failed (possibly related to argument '\(known.name)') - "
                        + (isShared
                            ? "all nodes share it; change it with PATCH /v1/cluster/config"
                            : "can't be changed while the node runs; restart it with other options")
                )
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

/// The log has these.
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
