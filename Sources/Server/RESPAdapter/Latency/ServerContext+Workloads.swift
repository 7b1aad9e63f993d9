import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization

extension ServerContext {
    /// A finding shows so many bytes of a name.
    private static let nameByteLimit = 128
    /// A client floods the node if so many bytes of its requests wait for their turn. That is
    /// several thousand commands.
    private static let floodByteCount = 256 << 10

    /// The scripts, keys and clients with the most execution time, in descending order. Scripts and
    /// keys are known only from the command log, so their fast and small commands do not count.
    func workloads(during time: Duration, until now: Instant) -> [Workload] {
        let threshold = published.view.state.settings.slowLatency
        var causes = registry.busiestGroups(limit: 3, at: now).map {
            LatencyCause(.client, Self.name(of: $0.key), share: $0.usage.timeShare)
        }
        var evident = floods(at: now)
        for kind in CommandLog.Kind.allCases {
            let logged = loggedShares(of: kind, during: time, until: now)
            causes += Self.scriptsAndKeys(of: logged)
            evident += Self.scriptsAndKeys(
                of: logged.filter { threshold > .zero && $0.command.duration > threshold })
        }
        // A running script is in no log and in no counter yet.
        for script in scripts.slow.all {
            guard let command = script.logged else { continue }
            let share = min(1, script.startedAt.duration(to: now) / time)
            let host = command.clientAddress.split(separator: ":", omittingEmptySubsequences: false)
                .dropLast().joined(separator: ":")
            let client = ClientGroup.Key(host: host, name: command.clientName, user: command.user)
            causes += Self.totals(.script, of: [(command, share)], by: \.script)
            causes.append(LatencyCause(.client, Self.name(of: client), share: share))
        }
        let workloads =
            causes.map { Workload(cause: $0) }
            + evident.map { Workload(cause: $0, isEvident: true) }
        // One command can be in several logs, so a name can come twice. Its largest share is first.
        return workloads.sorted {
            ($1.cause.share, $0.cause.name) < ($0.cause.share, $1.cause.name)
        }
    }

    /// The clients whose pipelines queue up.
    private func floods(at now: Instant) -> [LatencyCause] {
        let waiting = registry.clients.filter { $0.awaitsTurn.load(ordering: .relaxed) }
        return Dictionary(grouping: waiting, by: \.groupKey).compactMap { key, connections in
            let byteCount = connections.reduce(0) {
                $0 + $1.inputByteCount.load(ordering: .relaxed)
            }
            guard byteCount >= Self.floodByteCount else { return nil }
            let nanoseconds = connections.reduce(0) {
                $0 + $1.meter.recent.sum(at: now).nanoseconds
            }
            let share = Double(nanoseconds) / 1e9 / RecentLoad.seconds(at: now)
            return LatencyCause(.pipelines, Self.name(of: key), share: share)
        }
    }

    private static func scriptsAndKeys(of shares: [(command: LoggedCommand, share: Double)])
        -> [LatencyCause]
    {
        totals(.script, of: shares, by: \.script)
            + totals(.key, of: shares) { $0.key.map(printable) }
    }

    /// The recent commands of one log, each with its share of the time that the log covers.
    private func loggedShares(of kind: CommandLog.Kind, during time: Duration, until now: Instant)
        -> [(command: LoggedCommand, share: Double)]
    {
        let log = published.commandLog
        // The log can be made very long, and its end is a good enough sample.
        let limit = min(log.limit(of: kind), 128)
        let recent = log.latest(limit, of: kind).map(\.entry)
            .filter { $0.endedAt.duration(to: now) <= time }
        guard let oldest = recent.last else { return [] }
        let sinceOldest = oldest.endedAt.duration(to: now) + oldest.command.duration
        let covered = recent.count < limit ? time : max(sinceOldest, .milliseconds(1))
        return recent.filter { !$0.hasWaited }.map { ($0.command, $0.command.duration / covered) }
    }

    private static func totals(
        _ kind: LatencyCause.Kind, of shares: [(command: LoggedCommand, share: Double)],
        by name: (LoggedCommand) -> String?
    ) -> [LatencyCause] {
        let named = shares.compactMap { command, share in name(command).map { ($0, share) } }
        return Dictionary(named, uniquingKeysWith: +).map { LatencyCause(kind, $0, share: $1) }
    }

    private static func name(of client: ClientGroup.Key) -> String {
        let name = client.name.isEmpty ? "" : "name \(printable(Array(client.name.utf8))), "
        return "\(client.host) (\(name)user \(printable(Array(client.user.utf8))))"
    }

    /// The name goes to terminals, so other bytes than printable ASCII become escapes.
    private static func printable(_ name: [UInt8]) -> String {
        var text: [UInt8] = []
        for byte in name.prefix(nameByteLimit) { appendEscaped(byte, to: &text) }
        return String(decoding: text, as: UTF8.self) + (name.count > nameByteLimit ? "..." : "")
    }
}
