// The keys that clients use most. A sampler counts commands only while an operator measures, and
// needs no bits of the entries. So it works under every eviction policy, and for absent keys.

package import EmberCluster
import RESPCodec

/// The measure by which hot keys are ranked.
package enum HotKeyOrder: String, CaseIterable, Sendable {
    case requests
    /// Of requests and replies together.
    case bytes
}

/// The estimated number and size of the commands that have named a key.
package struct KeyAccesses: Tally {
    package let slot: HashSlot
    fileprivate let order: HotKeyOrder
    package fileprivate(set) var reads: UInt64 = 0
    package fileprivate(set) var writes: UInt64 = 0
    package fileprivate(set) var byteCount: UInt64 = 0

    package var weight: UInt64 { order == .bytes ? byteCount : reads &+ writes }

    package mutating func add(_ other: KeyAccesses) {
        reads &+= other.reads
        writes &+= other.writes
        byteCount &+= other.byteCount
    }
}

/// The result of one measurement on one node.
package struct HotKeys: Sendable {
    /// Longer names are cut, and those with the same beginning are counted as one.
    package static let nameByteLimit = 1_024
    /// So many measurements run at a time. Each takes up to 256 KiB for a partition.
    package static let samplerLimit = 16

    /// The hottest first. A name has one byte more than the limit if it is cut.
    package fileprivate(set) var keys: [HeavyHitters<KeyAccesses>.Item] = []
    /// All commands on keys, sampled or not.
    package fileprivate(set) var commandCount: UInt64 = 0
    /// Of their requests and replies.
    package fileprivate(set) var byteCount: UInt64 = 0
}

/// Counts a sample of the commands of one partition.
///
/// The first commands are all counted, so the numbers are exact under a light load. Later the gaps
/// grow, and each sample stands for the commands of its gap. The gaps are random, so that a client
/// that repeats a sequence of commands is not sampled in step.
///
/// Large commands are always counted, and stand only for themselves. Otherwise a huge value that is
/// read once among many small ones would be either missed or counted many times.
struct HotKeySampler {
    /// The mean gap grows by one with every so many commands.
    private static let commandsPerStep: UInt64 = 4_096
    private static let meanGapLimit: UInt64 = 64
    /// A command with more keys is counted for some of them.
    private static let keyLimit = 16
    /// A command of this size is large. To send so many bytes costs much more than to count them.
    private static let largeByteCount: UInt64 = 4 << 10

    let id: UInt64
    /// Only its commands count, because other databases may have keys of the same names.
    private let database: Database?
    private let order: HotKeyOrder
    private var generator: SplitMix64
    private(set) var commandCount: UInt64 = 0
    private(set) var byteCount: UInt64 = 0
    private(set) var keys = HeavyHitters<KeyAccesses>()
    private var smallCount: UInt64 = 0
    private var gap: UInt64 = 1
    private var nextSample: UInt64 = 1

    init(id: UInt64, in database: Database?, by order: HotKeyOrder, seed: UInt64) {
        self.id = id
        self.database = database
        self.order = order
        generator = SplitMix64(seed: seed)
    }

    /// - Parameter size: The bytes of the request and of its reply.
    mutating func count(_ call: KeyspaceCall, size: UInt64) {
        if let database, database.slot != call.slot { return }
        commandCount += 1
        byteCount += size
        guard size < Self.largeByteCount else { return sample(call, size: size, times: 1) }
        smallCount += 1
        guard smallCount == nextSample else { return }
        sample(call, size: size, times: gap)
        let mean = min(1 + smallCount / Self.commandsPerStep, Self.meanGapLimit)
        gap = 1 + generator.next(upperBound: 2 * mean - 1)
        nextSample += gap
    }

    private mutating func sample(_ call: KeyspaceCall, size: UInt64, times: UInt64) {
        let positions = CommandTable.standard[call.command].keyPositions(in: call.arguments) ?? []
        guard !positions.isEmpty else { return }
        let step = 1 + (positions.count - 1) / Self.keyLimit
        var accesses = KeyAccesses(slot: call.slot, order: order)
        let weight = times * UInt64(step)
        if call.command.isWrite { accesses.writes = weight } else { accesses.reads = weight }
        accesses.byteCount = weight * size / UInt64(positions.count)
        let first = Int(generator.next(upperBound: UInt64(step)))
        for index in stride(from: first, to: positions.count, by: step) {
            let name = call.arguments[positions[index]].prefix(HotKeys.nameByteLimit + 1)
            keys.add(accesses, to: Array(name))
        }
    }
}

extension StorePartition {
    @inline(never)
    mutating func dispatchSampled(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let start = reply.count
        dispatch(call, into: &reply)
        guard !call.tracker.isExport else { return }
        let size = UInt64(clamping: call.receivedByteCount + reply.count - start)
        for index in samplers.indices { samplers[index].count(call, size: size) }
    }
}

extension EmbeddedKeyspace {
    /// Begins a measurement. The caller must end it, even if this fails.
    ///
    /// - Parameters:
    ///   - id: A random number.
    ///   - database: The one to measure; nil for all slots.
    ///   - order: Decides which keys are kept, and how the result is sorted.
    /// - Returns: False if ``HotKeys/samplerLimit`` measurements run already.
    package func beginSampling(
        _ id: UInt64, in database: Database? = nil, by order: HotKeyOrder = .requests
    ) -> Bool {
        (0..<layout.partitionCount).allSatisfy { index in
            partitions.withPartition(index) { partition in
                guard partition.samplers.count < HotKeys.samplerLimit else { return false }
                partition.samplers.append(
                    HotKeySampler(id: id, in: database, by: order, seed: id &+ UInt64(index)))
                return true
            }
        }
    }

    /// Ends a measurement, and returns up to `limit` keys.
    package func endSampling(_ id: UInt64, limit: Int) -> HotKeys {
        var hot = HotKeys()
        forEachPartition { partition in
            guard let index = partition.samplers.firstIndex(where: { $0.id == id }) else { return }
            let sampler = partition.samplers.remove(at: index)
            hot.keys += sampler.keys.items
            hot.commandCount += sampler.commandCount
            hot.byteCount += sampler.byteCount
        }
        // No key is in two partitions, so their counts need no merge.
        hot.keys.sort { $0.counts.weight > $1.counts.weight }
        hot.keys = Array(hot.keys.prefix(limit))
        return hot
    }
}
