import EmberCluster

/// The service and the redundancy that a cluster has had under lasting faults. No slot moves in
/// such a run. Times are in nanoseconds.
struct ServiceRecord {
    struct ShardRecord {
        let id: ShardID
        let slots: SlotSet
        /// When a ``WriteProbe`` last got an acknowledgement.
        fileprivate(set) var servedAt: Int64
        fileprivate var pastOutages: [Range<Int64>] = []
        /// The most copies in sync during the last seconds of the run.
        var copyCount = 0

        func isServed(at time: Int64) -> Bool { time - servedAt <= ServiceRecord.clientTimeout }

        /// An outage begins when a client would give up.
        func outages(until time: Int64) -> [Range<Int64>] {
            pastOutages
                + (isServed(at: time) ? [] : [servedAt + ServiceRecord.clientTimeout..<time])
        }

        func unservedTime(until time: Int64) -> Int64 {
            outages(until: time).reduce(0) { $0 + $1.upperBound - $1.lowerBound }
        }
    }

    /// A shard that acknowledges a write within this time is slow at worst.
    static let clientTimeout: Int64 = 1_000_000_000

    /// In the order of their ids.
    var shards: [ShardRecord] = []
    /// The most voters during the last seconds of the run.
    var voterCount = 0
    /// The last ``FaultCensus/description``.
    var summary = ""

    mutating func add(_ shard: ShardID, slots: SlotSet, at time: Int64) {
        shards.append(ShardRecord(id: shard, slots: slots, servedAt: time))
    }

    mutating func noteWrite(to slot: HashSlot, at time: Int64) {
        guard let index = shards.firstIndex(where: { $0.slots.contains(slot) }) else { return }
        shards[index].pastOutages = shards[index].outages(until: time)
        shards[index].servedAt = time
    }
}
