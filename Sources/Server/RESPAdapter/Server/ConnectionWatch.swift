// The check `connections`. It runs in a task of its own and reads only counters, because the I/O
// threads of a node that has too many clients are often busy.

import ClusterService
import EmberCluster
import HostSystem
import Logging
import Synchronization

/// Decides whether a node counts as refusing clients. A full node has room whenever one client
/// leaves, so the state ends only after some time without trouble.
struct ConnectionWatch {
    enum Cause: Equatable {
        case limit
        case descriptors
    }

    struct Sample: Equatable {
        /// Whether the next client would be refused.
        var isFull = false
        /// Both are totals since the start.
        var refusals: UInt64 = 0
        var failedAccepts: UInt64 = 0
    }

    /// What the log should say.
    enum Event: Equatable {
        case refusing(Cause)
        case recovered
    }

    /// The time between two warnings about the same incident.
    static let warningInterval = Duration.seconds(60)

    private let memory: Duration
    private var last = Sample()
    /// Nil while the check passes.
    private var incident: (seenAt: Instant, warnedAt: Instant)?
    /// The trouble in the last sample. It may be nil while the check still fails.
    private(set) var cause: Cause?

    /// - Parameter memory: See ``RESPServerSettings/refusalMemory``.
    init(memory: Duration) { self.memory = memory }

    var isFailing: Bool { incident != nil }

    mutating func observe(_ sample: Sample, at now: Instant) -> Event? {
        let former = exchange(&last, with: sample)
        let isAtLimit = sample.isFull || sample.refusals > former.refusals
        cause =
            sample.failedAccepts > former.failedAccepts ? .descriptors : isAtLimit ? .limit : nil
        guard let cause else {
            guard let incident, incident.seenAt.duration(to: now) >= memory else { return nil }
            self.incident = nil
            return .recovered
        }
        if let warnedAt = incident?.warnedAt, warnedAt.duration(to: now) < Self.warningInterval {
            incident = (now, warnedAt)
            return nil
        }
        incident = (now, now)
        return .refusing(cause)
    }
}

extension ServerContext {
    private static let watchInterval = Duration.seconds(1)

    /// Runs until the task is cancelled.
    func watchConnections() async {
        var watch = ConnectionWatch(memory: settings.refusalMemory)
        repeat {
            followOpenFileLimit()
            let limit = connectionLimit.inForce
            // A new client takes the place of one that has not logged in.
            let sample = ConnectionWatch.Sample(
                isFull: registry.count - access.unauthenticatedCount >= limit,
                refusals: statistics.connectionsRejected.load(ordering: .relaxed),
                failedAccepts: connectionLimit.failedAccepts.load(ordering: .relaxed))
            let event = watch.observe(sample, at: NodeClock.now())
            let message = text(of: watch, limit: limit)
            published.report(HostCondition(.connections, isWell: !watch.isFailing, message))
            let fields: Logger.Metadata = [
                "clients": "\(registry.count)", "max_clients": "\(limit)",
                "rejected_total": "\(sample.refusals)",
            ]
            switch event {
            case .refusing: logger.error("\(message)", metadata: fields)
            case .recovered: logger.notice("the node accepts new clients again", metadata: fields)
            case nil: break
            }
        } while (try? await Ticker.shared.sleep(upTo: Self.watchInterval)) != nil
    }

    /// An operator may change the limit of the running process with `prlimit`.
    private func followOpenFileLimit() {
        guard connectionLimit.update() else { return }
        logger.notice(
            "maxclients has changed with the open file limit",
            metadata: ["max_clients": "\(connectionLimit.inForce)"])
        // The node may now agree with the cluster's value, or differ from it.
        parameters.change(self) {}
    }

    private func text(of watch: ConnectionWatch, limit: Int) -> String {
        switch watch.cause {
        case nil where watch.isFailing: "new clients were refused a few seconds ago"
        case nil: "the node accepts new clients"
        case .descriptors:
            """
            new clients cannot connect, because the node or its machine has no file descriptors \
            left; raise the open file limit
            """
        case .limit where limit >= connectionLimit.capacity():
            """
            new clients are refused, because the node has reached the \(limit) connections that \
            its open file limit allows
            """
        case .limit:
            "new clients are refused, because the node has reached maxclients (\(limit))"
        }
    }
}
