import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Logging
import Synchronization

/// Publishes the latency of the last seconds, and logs when the node becomes slow (see
/// "Health is what clients experience" in RESPAdapter/DESIGN.md).
///
/// It runs on no I/O thread and locks no partition, so it also works while those are stuck.
struct LatencyWatch {
    private static let interval = Duration.seconds(1)
    /// A lower 99th percentile needs no explanation, unless it is above the cluster's threshold.
    private static let explainedLatencyMin = Duration.milliseconds(10)

    private let server: ServerContext
    /// They span the window. The oldest comes first.
    private var readings: [LatencyReading] = []
    private var judge = SlownessJudge()
    private var slowness: NodeLatency.Slowness?
    private var explainedAt = Instant.zero

    init(_ server: ServerContext) { self.server = server }

    /// Checks until the task is cancelled.
    static func run(_ server: ServerContext) async {
        var watch = LatencyWatch(server)
        repeat {
            watch.check(at: NodeClock.now())
        } while (try? await Ticker.shared.sleep(upTo: interval)) != nil
    }

    mutating func check(at now: Instant) {
        var (reading, waiting) = server.statistics.latencyReading(at: now)
        reading.processorTimes = server.serving.threads.processorTimes
        let previous = readings.last ?? reading
        readings.append(reading)
        while readings.count > 2, readings[1].at.duration(to: now) >= NodeLatency.window {
            readings.removeFirst()
        }
        let threshold = server.published.view.state.settings.slowLatency
        let wasSlow = judge.isSlow
        let isProlonged = addInterval(previous, reading, waiting, by: threshold)
        let window = LatencyWindow(from: readings[0], to: reading, waiting: waiting)
        let p99 = window.percentile(permille: 990)
        let isNews =
            judge.isSlow
            ? isProlonged && replacesExplanation(p99, at: now) : needsExplanation(p99, threshold)
        if isNews {
            explainedAt = now
            let causes = window.causes { server.workloads(during: window.length, until: now) }
            slowness = NodeLatency.Slowness(p99: p99, causes: causes)
        } else if !judge.isSlow {
            slowness = nil
        }
        publish(window)
        if judge.isSlow != wasSlow { logChange(threshold) }
    }

    /// When the culprit has just stopped, a much smaller stall would blame an innocent client.
    private func replacesExplanation(_ p99: Duration, at now: Instant) -> Bool {
        p99 >= (slowness?.p99 ?? .zero) / 2
            || explainedAt.duration(to: now) >= SlownessJudge.recoveryTimes.lowerBound
    }

    private func needsExplanation(_ p99: Duration, _ threshold: Duration) -> Bool {
        p99 >= Self.explainedLatencyMin || threshold > .zero && p99 > threshold
    }

    /// - Returns: Whether the time since the previous reading has begun or prolonged the slowness.
    private mutating func addInterval(
        _ previous: LatencyReading, _ reading: LatencyReading, _ waiting: LatencySamples,
        by threshold: Duration
    ) -> Bool {
        guard threshold > .zero else {
            judge = SlownessJudge()
            return false
        }
        let samples = reading.samples.since(previous.samples)
        let length = previous.at.duration(to: reading.at)
        // Probes that still wait are counted when they finish. Until then, those of this interval
        // stand in for them.
        let stuckCount = Double(waiting.histogram.count(above: threshold))
        let slowCount =
            Double(samples.pipelined.count(above: threshold))
            + min(stuckCount, length / LatencySamples.interval)
        let view = server.published.view
        return judge.add(
            SlownessJudge.Interval(
                end: reading.at, sampleCount: samples.count(during: length), slowCount: slowCount,
                isPrimary: view.state.role(of: view.selfID) != .replica))
    }

    private func publish(_ window: LatencyWindow) {
        var latency = NodeLatency()
        latency.median = window.percentile(permille: 500)
        latency.p99 = window.percentile(permille: 990)
        latency.longest = window.percentile(permille: 1_000)
        latency.isSlow = judge.isSlow
        latency.threads = window.threads
        latency.commands = Array(window.commands.prefix(NodeLatency.commandLimit))
        latency.slowness = slowness
        server.published.latency = latency
    }

    private func logChange(_ threshold: Duration) {
        guard judge.isSlow, let slowness else {
            return server.logger.notice("this node is no longer slow for its clients")
        }
        // The log is read by people who may not read keys.
        let reader = Principal(name: "log", role: .operator)
        let causes = slowness.causes.map { $0.description(for: reader) }
        server.logger.warning(
            "this node is slow: more than 1 % of the requests wait longer than slow_latency_ms",
            metadata: [
                "p99_ms": "\(slowness.p99.wholeMilliseconds)",
                "slow_latency_ms": "\(threshold.wholeMilliseconds)",
                "causes": "\(causes.joined(separator: "; "))",
            ])
    }
}
