import ClusterEngine
import EmberCluster

/// The commands of clients that are too many to simulate. They reach only the counters of the
/// primaries' I/O threads. From there on, all sampling and planning is the product's.
struct ZipfLoad: Sendable {
    /// The slots whose load deviates by one common factor in a report.
    enum NoiseScope {
        case slot, primary
    }

    /// Commands per second on the hottest slot. The slot of rank k has a k-th of them.
    private static let hottestRate = 500.0
    /// A report deviates from the true load by up to so many permille, either way.
    private static let noiseLimit = 200

    /// By rank, the hottest first.
    private let slots: [HashSlot]
    /// Nil while the reports are exact.
    var noise: NoiseScope?
    private var random: SplitMix64
    /// True time up to which the commands of each node are counted, by ``SimNode/index``.
    private var countedUntil: [Int: Int64] = [:]

    /// All loaded slots are in the lower half, so the load begins out of balance.
    init(slotCount: Int, random: SplitMix64) {
        self.random = random
        slots = (0..<HashSlot.count / 2).shuffled(using: &self.random).prefix(slotCount)
            .compactMap { HashSlot($0) }
    }

    private func rate(ofRank rank: Int) -> Double { Self.hottestRate / Double(rank + 1) }

    private mutating func drawFactor() -> Double {
        1 + Double(random.below(2 * Self.noiseLimit + 1) - Self.noiseLimit) / 1_000
    }

    /// Counts the commands on the node's slots since its last report.
    mutating func count(at node: SimNode, _ process: SimProcess, until time: Int64) {
        guard let last = countedUntil.updateValue(time, forKey: node.index) else { return }
        let served = process.engine.state.slots(servedBy: process.identity.node)
        let common = noise == .primary ? drawFactor() : 1
        for (rank, slot) in slots.enumerated() where served.contains(slot) {
            let factor = noise == .slot ? drawFactor() : common
            let count = rate(ofRank: rank) * factor * Double(time - last) / 1e9
            process.countCommands(Int(count + 0.5), on: slot)
        }
    }

    /// The percent by which the true load of the hottest shard exceeds the larger of the mean and
    /// the hottest slot.
    func excess(in state: ClusterState) -> Int {
        let sums = state.shards.filter { state.holdsKeys($0.id) }.map { shard in
            slots.indices.filter { state.slots.owner(of: slots[$0]) == shard.id }
                .map(rate).reduce(0, +)
        }
        let best = max(sums.reduce(0, +) / Double(sums.count), Self.hottestRate)
        return Int((sums.max() ?? 0) * 100 / best + 0.5) - 100
    }
}
