import EmberCluster
import Testing

@testable import Simulator

struct SimNetworkTests {
    private var network: SimNetwork {
        var conditions = NetworkConditions()
        conditions.loss = 1_000
        return SimNetwork(conditions, count: 3, random: SplitMix64(seed: 1))
    }

    @Test func `a misdirected sender reaches the last node at the address of the first`() {
        var network = network
        let address = World.address(port: 7_001)
        network.bind(address, to: 0)
        network.misdirected = 1 << 1
        #expect(network.node(at: address, from: 1) == 2)
        #expect(network.node(at: address, from: 2) == 0)
        network.bind(address, to: nil)
        #expect(network.node(at: address, from: 1) == nil)
    }

    @Test func `a lossy node loses packets in both directions, and the others lose none`() {
        var network = SimNetwork(NetworkConditions(), count: 3, random: SplitMix64(seed: 1))
        network.lossOfNode[1] = 1_000
        let losses = [(0, 1), (1, 2), (0, 2)].map { network.drawLoss($0, $1) }
        #expect(losses == [true, true, false])
    }

    @Test func `loss delays a segment until the network is healed`() {
        var network = network
        let delays = (0..<20).map { _ in network.drawSegmentDelay(0, 1) }
        #expect(delays.allSatisfy { $0 > 2_000_000_000 })
        network.isHealed = true
        let healed = (0..<20).map { _ in network.drawSegmentDelay(0, 1) }
        #expect(healed.allSatisfy { $0 < 200_000_000 })
    }
}

struct SimTimerTests {
    @Test func `only an earlier deadline replaces the timer, and a timer fires once`() {
        let instant = { (seconds: Int) in Instant.zero.advanced(by: .seconds(seconds)) }
        var timer = SimTimer()
        let numbers = [2, 3, 1].map { timer.set(to: instant($0)) }
        #expect(numbers == [1, nil, 2])
        let fired = [1, 2, 2].map { timer.fire($0) }
        #expect(fired == [false, true, false])
    }
}
