import EmberCluster

/// The network of a run: who listens where, which ways are blocked, the open connections, and what
/// happens to a packet. Nodes are named by ``SimNode/index``, and times are in nanoseconds.
struct SimNetwork {
    private let conditions: NetworkConditions
    private let count: Int
    private var nodeOfPort: [UInt16: Int] = [:]
    /// By sender * count + receiver: how many faults block the way.
    private var blocks: [Int]
    private var everBlocked: Set<Int> = []
    var random: SplitMix64
    /// Added to the loss of the conditions.
    var extraLoss = 0
    /// By node: added to the loss of the packets that it sends or receives.
    var lossOfNode: [Int]
    /// Added to every latency.
    var extraLatency: Int64 = 0
    /// Whether no packet is lost any more, as in the phases that check liveness.
    var isHealed = false
    /// Bit mask of the nodes that reach the second coordinator at the address of the first.
    var misdirected: UInt64 = 0
    /// Between the control threads.
    var links: [SimLink] = []
    /// Between replicas and their primaries.
    var dataLinks: [SimDataLink] = []

    init(_ conditions: NetworkConditions, count: Int, random: SplitMix64) {
        self.conditions = conditions
        self.count = count
        self.random = random
        lossOfNode = Array(repeating: 0, count: count)
        blocks = Array(repeating: 0, count: count * count)
    }

    // MARK: Addresses

    /// With nil, nobody listens at the address any more.
    mutating func bind(_ address: NodeAddress, to node: Int?) { nodeOfPort[address.busPort] = node }

    /// The node that the sender reaches at an address; nil when nobody listens there.
    func node(at address: NodeAddress, from sender: Int) -> Int? {
        let found = nodeOfPort[address.busPort]
        return found == 0 && misdirected >> UInt64(sender) & 1 == 1 ? count - 1 : found
    }

    // MARK: Packets

    /// Whether a fault drops packets anywhere.
    var isLossy: Bool { extraLoss > 0 || lossOfNode.contains { $0 > 0 } }

    mutating func drawLoss(_ from: Int, _ to: Int) -> Bool {
        let loss = conditions.loss + extraLoss + lossOfNode[from] + lossOfNode[to]
        return random.chance(isHealed ? 0 : loss)
    }

    mutating func drawLatency() -> Int64 {
        conditions.latencyMin + extraLatency + random.exponential(mean: conditions.latencyMean)
    }

    /// In a stream, loss shows as delay: each lost segment holds up everything behind it.
    mutating func drawSegmentDelay(_ from: Int, _ to: Int) -> Int64 {
        let latency = drawLatency()
        var delay: Int64 = 0
        var pause = conditions.retransmission
        while drawLoss(from, to), delay < 2_000_000_000 {
            delay += pause
            pause *= 2
        }
        return latency + delay
    }

    /// The time that it takes to open a connection.
    mutating func drawHandshake(_ from: Int, _ to: Int) -> Int64 {
        drawLatency() + drawSegmentDelay(from, to)
    }

    // MARK: Partitions

    func isBlocked(_ from: Int, _ to: Int) -> Bool { blocks[from * count + to] > 0 }

    func isBlockedEitherWay(_ first: Int, _ second: Int) -> Bool {
        isBlocked(first, second) || isBlocked(second, first)
    }

    /// Whether no link is blocked.
    var isWhole: Bool { blocks.allSatisfy { $0 == 0 } }

    /// In either direction.
    func wasEverBlocked(_ first: Int, _ second: Int) -> Bool {
        !everBlocked.isDisjoint(with: [first * count + second, second * count + first])
    }

    mutating func block(_ from: Int, _ to: Int) {
        blocks[from * count + to] += 1
        everBlocked.insert(from * count + to)
    }

    mutating func unblock(_ from: Int, _ to: Int) {
        // A way that was cleared in the meantime stays clear.
        blocks[from * count + to] = max(0, blocks[from * count + to] - 1)
    }

    mutating func clear(_ first: Int, _ second: Int) {
        blocks[first * count + second] = 0
        blocks[second * count + first] = 0
    }

    mutating func unblockAll() {
        blocks = Array(repeating: 0, count: count * count)
        extraLoss = 0
        extraLatency = 0
    }
}
