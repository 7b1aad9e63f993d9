import ClusterService
import EmberCluster
import Keyspace

/// The counters of a server at one moment. They never fall.
struct LatencyReading: Sendable {
    struct Executions: Sendable {
        var count: UInt64 = 0
        var nanoseconds: UInt64 = 0
    }

    let at: Instant
    var samples = LatencySamples()
    var commands: [CommandID: Executions] = [:]
    var processorTimes: [(name: String, time: Duration)] = []
    /// The time in which I/O threads have written to the append-only log.
    var diskWriteNanoseconds: UInt64 = 0
    /// The time in which they have waited for partitions.
    var lockWaitNanoseconds: UInt64 = 0
}

/// A script, a key or a client that may be the cause of stalls.
struct Workload {
    let cause: LatencyCause
    /// Whether it is named however small its share is. Beside a larger culprit it gets little time,
    /// but it would make the node slow by itself too.
    var isEvident = false
}

/// What has happened between two readings. Shares are parts of its ``length``.
struct LatencyWindow {
    /// A wait is a cause from this part of all waiting time on.
    private static let waitPartMin = 0.1

    let length: Duration
    let samples: LatencySamples
    /// The one with the most execution time comes first.
    let commands: [NodeLatency.Command]
    let threads: [NodeLatency.Thread]
    private let diskWriteShare: Double
    private let lockWaitShare: Double

    /// - Parameter waiting: The probes that still wait for their threads.
    init(from start: LatencyReading, to end: LatencyReading, waiting: LatencySamples) {
        let length = max(start.at.duration(to: end.at), .milliseconds(1))
        self.length = length
        var samples = end.samples.since(start.samples)
        samples.add(waiting)
        self.samples = samples
        commands = end.commands.compactMap { id, total in
            let before = start.commands[id] ?? LatencyReading.Executions()
            guard total.count > before.count else { return nil }
            // A reading may have found a late call in only one of its two counters.
            let nanoseconds = max(0, Int64(bitPattern: total.nanoseconds &- before.nanoseconds))
            return NodeLatency.Command(
                ServerCommand.table[id].fullName,
                callsPerSecond: Double(total.count - before.count) / (length / .seconds(1)),
                timeShare: .nanoseconds(nanoseconds) / length)
        }.sorted { ($1.timeShare, $0.name) < ($0.timeShare, $1.name) }
        threads = end.processorTimes.map { name, time in
            let before = start.processorTimes.first { $0.name == name }?.time ?? .zero
            return NodeLatency.Thread(name, busy: min(1, max(0, (time - before) / length)))
        }
        diskWriteShare =
            .nanoseconds(end.diskWriteNanoseconds &- start.diskWriteNanoseconds) / length
        lockWaitShare = .nanoseconds(end.lockWaitNanoseconds &- start.lockWaitNanoseconds) / length
    }

    /// Zero without samples.
    func percentile(permille: UInt64) -> Duration {
        let histogram = samples.histogram
        return histogram.total == 0 ? .zero : .nanoseconds(histogram.percentile(permille: permille))
    }

    /// Explains the samples. The kind of wait that has cost the most time comes first.
    ///
    /// - Parameter workloads: The scripts, keys and clients with the most execution time.
    func causes(workloads: () -> [Workload]) -> [LatencyCause] {
        let waits = LatencySamples.Wait.allCases
            .filter { samples.sum(of: $0) > samples.sum * Self.waitPartMin }
            .sorted { samples.sum(of: $0) > samples.sum(of: $1) }
        var causes: [LatencyCause] = []
        for wait in waits {
            let share = samples.share(of: wait, during: length)
            switch wait {
            case .thread: causes += causesOfStalls(taking: share, workloads())
            case .disk: causes.append(LatencyCause(.disk, share: share))
            case .handshake: causes.append(LatencyCause(.network, share: share))
            case .replica: causes.append(LatencyCause(.replica, share: share))
            case .lease: causes.append(LatencyCause(.lease, share: share))
            case .pause: causes.append(LatencyCause(.pause, share: share))
            case .login: causes.append(LatencyCause(.login, share: share))
            }
        }
        return causes.distinct
    }

    /// - Parameter stalled: The share in which the threads were late.
    private func causesOfStalls(taking stalled: Double, _ workloads: [Workload]) -> [LatencyCause] {
        let executions = commands.map {
            Workload(cause: LatencyCause(.command, $0.name, share: $0.timeShare))
        }
        // What takes a small part of the stalls is as likely to be their victim as their cause.
        let suspects = (executions + workloads)
            .filter { $0.isEvident || $0.cause.share >= stalled / 20 }.map(\.cause).distinct
        var named = [LatencyCause.Kind.script, .command, .key, .client].flatMap { kind in
            suspects.filter { $0.kind == kind }.prefix(3)
        }
        let clients = Set(named.filter { $0.kind == .client }.map(\.name))
        named += suspects.filter { $0.kind == .pipelines && !clients.contains($0.name) }.prefix(1)
        if diskWriteShare > stalled / 4 {
            return [LatencyCause(.disk, share: diskWriteShare)] + named
        }
        let isExplained = suspects.contains { $0.share >= stalled / 4 }
        if !isExplained, lockWaitShare > stalled / 2 {
            return [LatencyCause(.background, share: stalled)] + named
        }
        let busy = threads.reduce(0) { $0 + $1.busy }
        if busy < stalled / 2 { return named + [LatencyCause(.cpu, share: stalled - busy)] }
        return isExplained ? named : named + [LatencyCause(.network, share: stalled)]
    }
}

extension [LatencyCause] {
    /// The first cause of each kind and name.
    var distinct: [LatencyCause] {
        var seen: [LatencyCause.Kind: Set<String>] = [:]
        return filter { seen[$0.kind, default: []].insert($0.name).inserted }
    }
}
