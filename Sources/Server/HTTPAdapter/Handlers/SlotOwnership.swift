// The slot map goes from slots to shards. Lists of nodes and shards need the other direction, and
// would otherwise walk the map once for each row.

import APIDocuments
import EmberCluster

extension SlotRangeDocument {
    init(_ range: SlotRange) {
        self.init(start: range.start.index, end: range.end.index)
    }
}

/// The slots of every shard, from one walk over the map.
struct SlotOwnership {
    private var ranges: [ShardID: [SlotRange]] = [:]

    init(_ slots: SlotMap) {
        for run in slots.runs { ranges[run.shard, default: []].append(run.range) }
    }

    /// Ascending.
    func ranges(of shard: ShardID) -> [SlotRangeDocument] {
        ranges[shard, default: []].map(SlotRangeDocument.init)
    }

    func count(of shard: ShardID) -> Int {
        ranges[shard, default: []].reduce(0) { $0 + $1.count }
    }
}
