// The last minutes of a node's own load, so that the console's charts are filled when it opens.
//
// Each node samples only itself and keeps the samples in memory. That needs no leader and no
// messages, so the cost does not grow with the cluster. The history ends with the process.

import EmberCluster
import Synchronization

/// The usage of a node at an earlier time.
package struct UsageSample: Equatable, Sendable {
    /// The time between two samples.
    static let interval = Duration.seconds(10)
    /// A node keeps this many samples, which span five minutes.
    package static let countLimit = 31

    /// How long ago the sample was taken. It is not a timestamp, because the clocks of nodes and
    /// clients can differ.
    package let ageMilliseconds: Int
    /// The usage at that time, without the list of replicas.
    package let usage: NodeUsage

    package init(ageMilliseconds: Int, usage: NodeUsage) {
        self.ageMilliseconds = ageMilliseconds
        self.usage = usage
    }
}

/// The latest samples of this node.
final class UsageHistory: Sendable {
    private struct Entry: Sendable {
        let time: Instant
        let usage: NodeUsage
    }

    private let entries = Mutex<[Entry]>([])

    func append(_ usage: NodeUsage, at time: Instant) {
        entries.withLock { entries in
            if entries.count == UsageSample.countLimit { entries.removeFirst() }
            entries.append(Entry(time: time, usage: usage))
        }
    }

    /// The oldest sample comes first.
    func samples(at now: Instant) -> [UsageSample] {
        let all = entries.withLock { $0 }
        return all.map { entry in
            let age = max(Duration.zero, entry.time.duration(to: now))
            return UsageSample(ageMilliseconds: Int(age.wholeMilliseconds), usage: entry.usage)
        }
    }
}
