import EmberCluster

/// The network of a run: who listens where, which ways are blocked, the open connections, and what
/// happens to a packet. Nodes are named by ``SimNode/index``, and times are in nanoseconds.
struct SimNetwork {
    private let conditions: NetworkConditions
    private let count: Int
    private var nodeOfPort: [UInt16: Int] = [:]
    /// By sender * count + receiver: how many faults block the way. Clear ways have no entry.
    private var blocks: [Int: Int] = [:]
    private var everBlocked: Set<Int> = []
    /// The nodes that no packet reaches or leaves any more.
    private var unplugged: Set<Int> = []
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
    /// Between the control threads. Some of them may be broken.
    private(set) var links: [SimLink] = []
    /// The number of ``links`` after the broken ones were last removed.
    private var sweptLinkCount = 0
    /// By node: its connections to its primary, its replicas and other shards.
    private(set) var dataLinks: [[SimDataLink]]
    /// By node: what it has sent, and what was sent to it.
    private(set) var traffic: [Traffic]

    init(_ conditions: NetworkConditions, count: Int, random: SplitMix64) {
        self.conditions = conditions
        self.count = count
        self.random = random
        lossOfNode = Array(repeating: 0, count: count)
        dataLinks = Array(repeating: [], count: count)
        traffic = Array(repeating: Traffic(), count: count)
    }

    // MARK: Addresses

    /// With nil, nobody listens at the address any more.
    mutating func bind(_ address: NodeAddress, to node: Int?) { nodeOfPort[address.busPort] = node }

    /// The node that the sender reaches at an address; nil when nobody listens there.
    func node(at address: NodeAddress, from sender: Int) -> Int? {
        let found = nodeOfPort[address.busPort]
        return found == 0 && misdirected >> UInt64(sender) & 1 == 1 ? count - 1 : found
    }

    // MARK: Connections

    mutating func add(_ link: SimLink) {
        if links.count > 2 * sweptLinkCount { removeBrokenLinks() }
        links.append(link)
    }

    mutating func removeBrokenLinks() {
        links.removeAll(where: \.isBroken)
        sweptLinkCount = links.count
    }

    mutating func add(_ link: SimDataLink) {
        let opener = link[.opener].node
        let listener = link[.listener].node
        for node in opener == listener ? [opener] : [opener, listener] {
            dataLinks[node].removeAll(where: \.isOver)
            dataLinks[node].append(link)
        }
    }

    /// When a run is over, nobody needs to learn that a connection has ended.
    mutating func forgetLinks() { links = [] }

    /// By node: the open connections of both kinds, whichever end has opened them.
    var connectionCounts: [Int] {
        var counts = dataLinks.map { $0.count(where: \.isIntact) }
        for link in links where !link.isBroken {
            counts[link.from] += 1
            counts[link.to] += 1
        }
        return counts
    }

    // MARK: Packets

    /// Counts a datagram, or one write to a connection, at both nodes.
    mutating func count(_ byteCount: Int, from: Int, to: Int) {
        traffic[from].add(byteCount)
        traffic[to].add(byteCount)
    }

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

    func isBlocked(_ from: Int, _ to: Int) -> Bool {
        blocks[from * count + to] != nil || unplugged.contains(from) || unplugged.contains(to)
    }

    func isBlockedEitherWay(_ first: Int, _ second: Int) -> Bool {
        isBlocked(first, second) || isBlocked(second, first)
    }

    /// Whether no link is blocked.
    var isWhole: Bool { blocks.isEmpty && unplugged.isEmpty }

    /// In either direction.
    func wasEverBlocked(_ first: Int, _ second: Int) -> Bool {
        !everBlocked.isDisjoint(with: [first * count + second, second * count + first])
    }

    mutating func block(_ from: Int, _ to: Int) {
        blocks[from * count + to, default: 0] += 1
        everBlocked.insert(from * count + to)
    }

    mutating func unblock(_ from: Int, _ to: Int) {
        // A way that was cleared in the meantime stays clear.
        blocks[from * count + to] = blocks[from * count + to].flatMap { $0 > 1 ? $0 - 1 : nil }
    }

    /// Blocks all ways from and to the node, for the rest of the run.
    mutating func unplug(_ node: Int) { unplugged.insert(node) }

    mutating func clear(_ first: Int, _ second: Int) {
        blocks[first * count + second] = nil
        blocks[second * count + first] = nil
    }

    mutating func unblockAll() {
        blocks = [:]
        extraLoss = 0
        extraLatency = 0
    }
}

/// Messages between nodes, and their bytes without the headers of IP, UDP and TCP.
struct Traffic {
    private(set) var messageCount = 0
    private(set) var byteCount = 0

    fileprivate mutating func add(_ byteCount: Int) {
        messageCount += 1
        self.byteCount += byteCount
    }
}
