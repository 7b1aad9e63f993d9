// The slot map goes from slots to shards. Lists of shards need the other direction, and
// would otherwise walk the map once for each row.

package import EmberCluster

/// The slots of every shard, from one walk over the map.
package struct SlotOwnership {
    private var ranges: [ShardID: [SlotRange]] = [:]

    package init(_ slots: SlotMap) {
        for run in slots.runs { ranges[run.shard, default: []].append(run.range) }
    }

    /// Ascending.
    package func ranges(of shard: ShardID) -> [SlotRangeDocument] {
        ranges[shard, default: []].map(SlotRangeDocument.init)
    }
}
