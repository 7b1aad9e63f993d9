import EmberCluster
import GossipProtocol
import Testing

/// The members of a large, quiet cluster coordinate their probes by the wall clock.
struct RoundTests {
    private var cores: [GossipCore]
    private var now = Instant.zero
    /// When each member was pinged, in milliseconds.
    private var pings: [NodeID: [Int64]] = [:]

    init() {
        var random = SplitMix64(seed: 1)
        let boot = Boot(epoch: 1, nonce: 0)
        let listed = (0..<40).map { (number: UInt16) in
            let address = NodeAddress(host: "h", respPort: 1, httpPort: 2, busPort: number + 3)
            return (id: NodeID.random(using: &random), address: address)
        }
        cores = listed.map { member in
            var core = GossipCore(
                selfID: member.id, boot: boot, address: member.address, using: &random)
            core.setMembers(listed, at: .zero)
            core.assumeAcquainted(boot: boot, at: .zero)
            return core
        }
    }

    /// Datagrams take no time, and those for the silent member are lost.
    private mutating func run(for length: Duration, hasClocks: Bool, silent: NodeID? = nil) {
        let end = now.advanced(by: length)
        pings = [:]
        var deadlines = cores.map(\.nextDeadline)
        while let due = deadlines.min(), due < end, let next = deadlines.firstIndex(of: due) {
            now = max(now, due)
            let milliseconds = now.nanoseconds / 1_000_000
            cores[next].tick(at: now, wallClock: hasClocks ? milliseconds : nil)
            var senders = [next]
            while let sender = senders.popLast() {
                for case .send(let packet, let id) in cores[sender].drainActions() {
                    if case .ping = packet.body { pings[id, default: []].append(milliseconds) }
                    guard id != silent, cores[sender].selfID != silent,
                        let receiver = cores.firstIndex(where: { $0.selfID == id })
                    else { continue }
                    cores[receiver].receive(packet, at: now)
                    senders.append(receiver)
                }
                deadlines[sender] = cores[sender].nextDeadline
            }
        }
    }

    /// The pings, and for how many milliseconds a member that fails would wait for its next one.
    private mutating func measure(hasClocks: Bool) -> (count: Int, mean: Int64, longest: Int64) {
        run(for: .seconds(1), hasClocks: hasClocks)
        run(for: .seconds(20), hasClocks: hasClocks)
        let gaps = pings.values.flatMap { times in zip(times.dropFirst(), times).map(-) }
        let mean = gaps.reduce(0) { $0 + $1 * $1 } / (2 * gaps.reduce(0, +))
        return (gaps.count, mean, gaps.max() ?? 0)
    }

    @Test mutating func `rounds reach a member sooner than independent probes, with fewer pings`() {
        let independent = measure(hasClocks: false)
        let rounds = measure(hasClocks: true)
        #expect(rounds.count * 10 < independent.count * 7)
        #expect(rounds.mean <= independent.mean)
        #expect(rounds.longest <= 600)
        #expect(independent.longest > 600)
    }

    @Test mutating func `members that are slowed down ping less, and wait longer for a refutation`()
    {
        let usual = measure(hasClocks: true)
        for index in cores.indices { cores[index].slowdown = 3 }
        #expect(measure(hasClocks: true).count * 5 < usual.count * 2)
        let silent = cores[0].selfID
        // Otherwise the member would be dead to all by now.
        run(for: .seconds(4), hasClocks: true, silent: silent)
        #expect(cores.dropFirst().allSatisfy { $0.health(of: silent) == .suspect })
        run(for: .seconds(10), hasClocks: true, silent: silent)
        #expect(cores.dropFirst().allSatisfy { $0.health(of: silent) == .dead })
    }

    @Test mutating func `a member that is slowed down still notices a short stall`() {
        run(for: .seconds(1), hasClocks: true)
        cores[0].slowdown = 3
        cores[0].tick(at: cores[0].nextDeadline.advanced(by: .milliseconds(500)))
        #expect(cores[0].counters.stalls == 1)
    }

    @Test mutating func `a silent member is dead to all within four seconds`() {
        run(for: .seconds(2), hasClocks: true)
        let silent = cores[0].selfID
        run(for: .seconds(4), hasClocks: true, silent: silent)
        #expect(cores.dropFirst().allSatisfy { $0.health(of: silent) == .dead })
    }
}
