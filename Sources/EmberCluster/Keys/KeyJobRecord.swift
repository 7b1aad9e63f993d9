/// The findings of a key job in some slots. Results of different slots add up.
package struct KeyJobResult: Hashable, Sendable {
    package var visitedCount: UInt64 = 0
    package var matchedCount: UInt64 = 0
    /// Keys that the job has deleted, or whose expiry it has set.
    package var changedCount: UInt64 = 0
    /// Memory of the keys that have matched.
    package var memoryBytes: UInt64 = 0
    /// The names of the first keys that have matched.
    package var samples: [[UInt8]] = []
    /// Nil unless the job analyzes keys.
    package var analysis: KeyAnalysis?

    /// So many names show whether a pattern means the right keys.
    package static let sampleLimit = 10
    /// Longer names are cut one byte later, because the log keeps them.
    package static let sampleByteLimit = 256
    /// Counts stop here, so that no sum overflows.
    package static let countLimit: UInt64 = 1 << 60

    package init() {}

    package mutating func merge(_ other: KeyJobResult) {
        visitedCount = min(visitedCount + other.visitedCount, Self.countLimit)
        matchedCount = min(matchedCount + other.matchedCount, Self.countLimit)
        changedCount = min(changedCount + other.changedCount, Self.countLimit)
        memoryBytes = min(memoryBytes + other.memoryBytes, Self.countLimit)
        for name in other.samples where samples.count < Self.sampleLimit && !samples.contains(name)
        {
            samples.append(name)
        }
        guard let more = other.analysis else { return }
        if analysis == nil { analysis = more } else { analysis?.merge(more) }
    }
}

/// The present state of a key job, beside its order.
package struct KeyJobRecord: Identifiable, Hashable, Sendable {
    package let id: JobID
    /// No primary has finished these slots yet, or its work may have been lost.
    package var pending = SlotSet.all
    package var rateLimit: UInt64
    package var isPaused = false
    package var result = KeyJobResult()
    /// False when the log has dropped the samples and the analysis. It keeps the counts.
    package var keepsNames = true

    package init(of id: JobID, rateLimit: UInt64) {
        self.id = id
        self.rateLimit = rateLimit
    }
}

/// The progress that a primary has made with a key job since its last report.
public struct KeyJobReport: Hashable, Sendable {
    package let shard: ShardID
    /// ``Shard/primarySince`` of the primary.
    package let primarySince: Revision
    /// The primary has visited all keys of these slots. Its disk and its replicas in sync have the
    /// changes.
    package var slots: SlotSet
    package let result: KeyJobResult

    package init(by shard: ShardID, since: Revision, _ slots: SlotSet, _ result: KeyJobResult) {
        self.shard = shard
        primarySince = since
        self.slots = slots
        self.result = result
    }
}

/// A change of a key job.
public enum KeyJobStep: Hashable, Sendable {
    /// A primary has made progress.
    case report(KeyJobReport)
    /// Sets the keys that each primary visits per second; 0 removes the limit.
    case limit(keysPerSecond: UInt64)
    /// True pauses the job, false resumes it.
    case pause(Bool)
}

/// The keys that a dry run has found in the time that it had.
package struct KeyJobPreview: Hashable, Sendable {
    /// All keys of these slots were visited. The result may have some keys of other slots.
    package var slots: SlotSet
    package var result: KeyJobResult

    package init(_ slots: SlotSet = SlotSet(), _ result: KeyJobResult = KeyJobResult()) {
        self.slots = slots
        self.result = result
    }

    /// Ignores the other one if both have a slot, which has moved meanwhile.
    package mutating func merge(_ other: KeyJobPreview) {
        guard slots.intersection(other.slots).isEmpty else { return }
        slots = slots.union(other.slots)
        result.merge(other.result)
    }
}
