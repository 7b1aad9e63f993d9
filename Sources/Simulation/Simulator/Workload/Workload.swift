import EmberCluster
import Keyspace

/// What the clients of shards with replicas do beside `GET`, `SET`, `DEL`, `INCR`, `APPEND` and
/// `MULTI`, and the limits that it meets. Shares are in permille of all requests.
package struct Workload: Sendable {
    /// `FLUSHALL`, and with databases `FLUSHDB`, alone or in a transaction.
    package var flushShare = 0
    /// `MSET` and `MGET`, also in transactions that hold all slots.
    package var multiKeyShare = 0
    /// `WATCH` and `GET`; the client's next request is the transaction.
    package var watchShare = 0
    /// Commands that set, change, remove and read times of expiry.
    package var expiryShare = 0
    /// Commands on values of some kilobytes. With these, copies take such values in pieces.
    package var largeValueShare = 0
    /// Commands on lists, sets, hashes, sorted sets and streams. With these, each process has its
    /// own tiny encoding limits, and copies take such values in pieces.
    package var collectionShare = 0
    /// Blocking pops, and the writes that serve them.
    package var blockingShare = 0
    /// Requests that are sent as a script. Some of these never end.
    package var scriptShare = 0
    /// Some transactions write and delete a value of up to so many bytes.
    var largeUnitByteLimit = 200_000
    /// Each node has a memory limit that leaves up to so many bytes for keys from other shards.
    /// Clients write values that use it up. Nil: no limits.
    package var memoryByteLimit: Int?
    /// The nodes evict by this policy at that limit.
    var evictionPolicy = EvictionPolicy.noEviction
    /// Bytes per second of migrations with several slots. A slow copy meets many writes.
    package var migrationRate: UInt64?
    /// Whether slots with few keys change hands in large batches, as in the product. Otherwise a
    /// few hundred slots take several batches.
    package var hasLargeBatches = false
    /// With large values or collections, a copy reads parts of so many bytes. Values of 64 parts go
    /// in pieces, and waiting effects of 256 parts spill to the disk.
    var partByteLimit = 16

    package init() {}

    /// Each kind of request is left out of half the runs: one kind can hide the faults of another.
    init(drawnBy random: inout SplitMix64) {
        flushShare = random.pick([0, 0, 2, 20])
        multiKeyShare = random.pick([0, 100])
        watchShare = random.pick([0, 100])
        expiryShare = random.pick([0, 200])
        largeValueShare = random.pick([0, 300])
        hasLargeBatches = random.chance(500)
        // A copy of the generator leaves the rest of the plan as it was without collections.
        var types = random
        collectionShare = types.pick([0, 600])
        blockingShare = types.pick([0, 100])
    }
}

extension EncodingLimits {
    /// Values of a few elements are objects, with several chunks.
    init(drawnFrom seed: UInt64) {
        self.init()
        var random = SplitMix64(seed: seed)
        hashEntries = random.pick([0, 3, 128])
        setEntries = random.pick([0, 3, 128])
        sortedSetEntries = random.pick([0, 3, 128])
        listSize = random.pick([1, 3, -2])
        streamNodeEntries = random.pick([1, 3, 100])
        hllSparseBytes = random.pick([30, 3_000])
    }
}
