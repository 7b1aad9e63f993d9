import AccessControl
import ClusterService
import EmberCluster
package import Keyspace
import Synchronization

/// The counters of one RESP server. They never fall, as Prometheus expects. `CONFIG RESETSTAT`
/// keeps their values as a baseline, which `INFO` subtracts.
///
/// Any thread may use it.
final class ServerStatistics: Sendable {
    /// The values at the last `CONFIG RESETSTAT`.
    struct Baseline {
        var totals = RESPServerTotals()
        var commands: [CommandID: CommandStatistics] = [:]
        var fullSyncs = 0
        var partialSyncs = 0
    }

    /// For each second, between the last two samples.
    struct Rates {
        var commands = 0.0
        var inputBytes = 0.0
        var outputBytes = 0.0
    }

    private struct Samples {
        var peakBytes = 0
        var last: (counts: [UInt64], at: Instant)?
        var rates = Rates()
    }

    /// A loop over the table itself would copy each row.
    private static let commandIDs = ServerCommand.table.all.map(\.id)

    let connectionsReceived = Atomic<UInt64>(0)
    let connectionsRejected = Atomic<UInt64>(0)
    /// Connections in a blocking command.
    let blockedClients = Atomic<Int>(0)
    /// Connections that `CLIENT PAUSE` holds back.
    let pausedClients = Atomic<Int>(0)
    var waitingClients: Int {
        blockedClients.load(ordering: .relaxed) + pausedClients.load(ordering: .relaxed)
    }
    private let threads = Mutex<[ThreadCounters]>([])
    private let probes = Mutex<[LatencyProbe]>([])
    private let errors = Mutex(ErrorCounts())
    private let denials = Mutex<[AccessLog.Refusal.Reason: UInt64]>([:])
    private let lastReset = Mutex(Baseline())
    private let samples = Mutex(Samples())

    deinit { for thread in allThreads { thread.deallocate() } }

    private var allThreads: [ThreadCounters] { threads.withLock { $0 } }

    // MARK: Counting

    /// Counters for one more I/O thread. They are valid as long as this object is.
    func addThread() -> ThreadCounters {
        let counters = ThreadCounters(commandCount: ServerCommand.table.all.count)
        threads.withLock { $0.append(counters) }
        return counters
    }

    /// The probe of one more I/O thread.
    func addProbe() -> LatencyProbe {
        let probe = LatencyProbe()
        probes.withLock { $0.append(probe) }
        return probe
    }

    func countError(code: String) { errors.withLock { $0.count(code) } }

    func countDenial(_ reason: AccessLog.Refusal.Reason) {
        denials.withLock { $0[reason, default: 0] += 1 }
    }

    /// To be called about once a second, for the rates and the peak of the memory.
    func sample(_ keyspace: NodeKeyspace, at now: Instant) {
        _ = peakBytes(including: keyspace.bytesUsed())
        let threads = allThreads
        keyspace.watchTraffic(at: now) { slot in threads.reduce(0) { $0 &+ $1[slot] } }
        let counts = [sum(.commands), sum(.inputBytes), sum(.outputBytes)]
        samples.withLock { samples in
            if let last = samples.last, last.at < now {
                let seconds = last.at.duration(to: now) / .seconds(1)
                let rates = zip(counts, last.counts).map { Double($0 - $1) / seconds }
                samples.rates = Rates(
                    commands: rates[0], inputBytes: rates[1], outputBytes: rates[2])
            }
            samples.last = (counts, now)
        }
    }

    /// `CONFIG RESETSTAT`
    func reset(_ server: ServerContext) {
        let replication = server.service.replicas.status
        let baseline = Baseline(
            totals: totals(of: server.keyspace),
            commands: Dictionary(uniqueKeysWithValues: commands.map { ($0.id, $0) }),
            fullSyncs: replication?.fullSyncs ?? 0, partialSyncs: replication?.partialSyncs ?? 0)
        lastReset.withLock { $0 = baseline }
    }

    // MARK: Reading

    /// Read it before the counters, so that it is never above them.
    var baseline: Baseline { lastReset.withLock { $0 } }

    var rates: Rates { samples.withLock { $0.rates } }

    /// The highest memory of the keys that was seen so far, with this reading.
    func peakBytes(including used: Int) -> Int {
        samples.withLock { samples in
            samples.peakBytes = max(samples.peakBytes, used)
            return samples.peakBytes
        }
    }

    func recentMax(_ buffer: ThreadCounters.Buffer, at now: Instant) -> Int {
        allThreads.map { $0.recentMax(buffer, at: now) }.max() ?? 0
    }

    /// The error replies with this first word since the start.
    func errorCount(_ code: String) -> UInt64 { errors.withLock { $0.byCode[code] ?? 0 } }

    func totals(of keyspace: NodeKeyspace) -> RESPServerTotals {
        RESPServerTotals(
            connectionsReceived: connectionsReceived.load(ordering: .relaxed),
            connectionsRejected: connectionsRejected.load(ordering: .relaxed),
            commands: sum(.commands), errors: errors.withLock { $0 }, reads: sum(.reads),
            writes: sum(.writes), inputBytes: sum(.inputBytes), outputBytes: sum(.outputBytes),
            interruptedExpiryCycles: sum(.interruptedExpiryCycles),
            denials: denials.withLock { $0 },
            keyspace: keyspace.counters())
    }

    /// The commands that were used since the start, in the order of their table.
    var commands: [CommandStatistics] { commands(among: Self.commandIDs) }

    private func commands(among ids: [CommandID]) -> [CommandStatistics] {
        let threads = allThreads
        return ids.compactMap { id in
            func sum(_ field: ThreadCounters.Field) -> UInt64 {
                threads.reduce(0) { $0 &+ $1[id, field] }
            }
            let calls = sum(.calls)
            let rejected = sum(.rejected)
            guard calls > 0 || rejected > 0 else { return nil }
            var command = CommandStatistics(
                id: id, calls: calls, nanoseconds: sum(.nanoseconds), rejected: rejected,
                failed: sum(.failed))
            for thread in threads { thread.addHistogram(of: id, to: &command.histogram) }
            return command
        }
    }

    /// The same since the last `CONFIG RESETSTAT`.
    var commandsSinceReset: [CommandStatistics] { commandsSinceReset(among: Self.commandIDs) }

    func commandsSinceReset(among ids: [CommandID]) -> [CommandStatistics] {
        let before = baseline.commands
        return commands(among: ids)
            .map { command in before[command.id].map(command.subtracting) ?? command }
            .filter { $0.calls > 0 || $0.rejected > 0 }
    }

    /// The samples of all threads; see ``LatencyProbe/read(at:)``.
    func latencySamples(at now: Instant) -> (finished: LatencySamples, waiting: LatencySamples) {
        var sum = (finished: LatencySamples(), waiting: LatencySamples())
        for probe in probes.withLock({ $0 }) {
            let (finished, waiting) = probe.read(at: now)
            sum.finished.add(finished)
            sum.waiting.add(waiting)
        }
        return sum
    }

    /// Leaves out the processor times.
    func latencyReading(at now: Instant) -> (reading: LatencyReading, waiting: LatencySamples) {
        let (finished, waiting) = latencySamples(at: now)
        var reading = LatencyReading(at: now, samples: finished)
        reading.diskWriteNanoseconds = sum(.diskWriteNanoseconds)
        reading.lockWaitNanoseconds = sum(.lockWaitNanoseconds)
        for thread in allThreads {
            for id in Self.commandIDs where thread[id, .calls] > 0 {
                reading.commands[id, default: .init()].count += thread[id, .calls]
                reading.commands[id]?.nanoseconds &+= thread[id, .nanoseconds]
                reading.commands[id]?.nanoseconds &-= thread[id, .lateNanoseconds]
            }
        }
        return (reading, waiting)
    }

    private func sum(_ total: ThreadCounters.Total) -> UInt64 {
        allThreads.reduce(0) { $0 + $1[total] }
    }
}

/// Totals since the start.
package struct RESPServerTotals: Hashable, Sendable {
    package var connectionsReceived: UInt64 = 0
    /// Connections above the limit.
    package var connectionsRejected: UInt64 = 0
    /// Requests that were answered.
    package var commands: UInt64 = 0
    /// Error replies by their first word, also those inside the reply of `EXEC`.
    package var errors = ErrorCounts()
    /// Reads from sockets, and batches of replies.
    var reads: UInt64 = 0
    var writes: UInt64 = 0
    /// Bytes of requests, as they came.
    package var inputBytes: UInt64 = 0
    /// Bytes of replies, also of those that could not be written.
    package var outputBytes: UInt64 = 0
    /// Cycles of expiry whose time was over before their work.
    var interruptedExpiryCycles: UInt64 = 0
    /// Requests and logins that access control has refused.
    var denials: [AccessLog.Refusal.Reason: UInt64] = [:]
    package var keyspace = KeyspaceCounters()

    package var errorReplies: UInt64 { errors.total }
}

/// The calls of one command.
package struct CommandStatistics: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case read
        case write
        case other
    }

    let id: CommandID
    /// Executions, also those that failed.
    package fileprivate(set) var calls: UInt64
    package fileprivate(set) var nanoseconds: UInt64
    /// Requests that got an error and were not executed.
    package fileprivate(set) var rejected: UInt64
    /// Executions that ended with an error.
    package fileprivate(set) var failed: UInt64
    package fileprivate(set) var histogram = LatencyHistogram()

    /// Such as `get` or `cluster|nodes`.
    package var name: String { ServerCommand.table[id].fullName }

    package var kind: Kind {
        id.isWrite ? .write : ServerCommand.table[id].flags.contains(.readOnly) ? .read : .other
    }

    fileprivate func subtracting(_ earlier: CommandStatistics) -> CommandStatistics {
        var rest = self
        rest.calls -= earlier.calls
        rest.nanoseconds &-= earlier.nanoseconds
        rest.rejected -= earlier.rejected
        rest.failed -= earlier.failed
        rest.histogram.counts = zip(histogram.counts, earlier.histogram.counts).map { $0 - $1 }
        return rest
    }
}
