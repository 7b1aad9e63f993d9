import BusSecurity
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HostSystem
import NodeRuntime
import TestKit
import Testing
import WireCodec

/// Nodes whose cluster has a secret.
@Suite struct ProtectedBusTests {
    private let directory: TemporaryDirectory
    private let first = "first+secret+first+secret+first"
    private let second = "second+secret+second+secret+2nd"

    init() throws { directory = try TemporaryDirectory() }

    private func ring(_ secrets: String...) throws -> KeyRing {
        try KeyRing(secretFile: secrets.joined(separator: "\n"))
    }

    private func start(
        _ name: String, _ respPort: UInt16, _ protection: BusProtection?
    ) async throws -> TestNode {
        var settings = EngineSettings()
        settings.joinTimeout = .seconds(5)
        let node = try await TestNode.start(
            directory(name), respPort: respPort, settings: settings, protection: protection)
        await node.isReady()
        return node
    }

    /// Both are members of one cluster, and find each other alive.
    private func expectTogether(_ nodes: [TestNode]) async {
        for node in nodes {
            await node.sees("two members, both alive") { view in
                view.state.nodes.count == 2
                    && view.state.nodes.allSatisfy { view.health(of: $0.id) == .alive }
            }
        }
    }

    @Test func `a death notice names as many receivers as a witness holds`() {
        #expect(DeathNotice.receiverLimit == Witness.receiverLimit)
    }

    @Test func `nodes with one secret work together, and change it while they do`() async throws {
        let protection = BusProtection(ring: try ring(first))
        let one = try await start("a", 7_001, protection)
        let other = try await start("b", 7_002, protection)
        _ = try await one.meet(other)
        await expectTogether([one, other])

        var slot = 0
        for next in [try ring(first, second), try ring(second, first), try ring(second)] {
            for node in [one, other] {
                node.runtime.replaceRing(next)
                // In the middle of every step, from both sides.
                for changed in [one, other] {
                    try await changed.service.addSlotsHere(slots(slot, slot))
                    slot += 1
                }
            }
        }
        await expectTogether([one, other])
        #expect(try await one.service.linearizableView().state.slots.assignedCount == slot)
        await other.stop()
        await one.stop()
    }

    @Test func `a node without the secret, or with another, is not let in`() async throws {
        let one = try await start("a", 7_001, BusProtection(ring: try ring(first)))
        let clear = try await start("b", 7_002, nil)
        let outsider = try await start("c", 7_003, BusProtection(ring: try ring(second)))
        // All at once: a meeting that gets no answer is given up after five seconds.
        await withTaskGroup(of: Void.self) { group in
            for (asking, asked) in [(one, clear), (clear, one), (outsider, one)] {
                group.addTask {
                    await #expect(throws: ClusterError.self) { _ = try await asking.meet(asked) }
                }
            }
        }
        for node in [one, clear, outsider] {
            #expect(node.service.view.state.nodes.count == 1)
            await node.stop()
        }
    }

    @Test func `a datagram in clear, and one that is repeated, are refused`() async throws {
        let node = try await start("a", 7_001, BusProtection(ring: try ring(first)))
        let outsider = try RawSocket(.datagram, to: node.address.busPort)
        let cluster = node.service.view.state.id
        outsider.send([UInt8]("EMBG in clear".utf8))
        var sealer = DatagramSealer(ring: try ring(first))
        let packet = GossipPacket(
            sender: node.id, boot: 1, topologyHint: .none, body: .gossip, rumors: [])
        let sealed = sealer.seal(try #require(GossipDatagram.bytes(cluster: cluster, packet)))
        outsider.send(sealed)
        outsider.send(sealed)
        let counters = node.runtime.busCounters
        await node.sees("two refusals, one packet") { _ in
            counters.refused.value >= 2 && counters.datagramsReceived.value >= 1
        }
        #expect(counters.refused.value == 2)
        #expect(counters.disbelieved.value == 1, "a repetition raises no alarm")
        #expect(counters.datagramsReceived.value == 1)
        await node.stop()
    }

    @Test func `a stream in clear is closed`() async throws {
        let node = try await start("a", 7_001, BusProtection(ring: try ring(first)))
        let outsider = try RawSocket(.stream, to: node.address.busPort)
        outsider.send([UInt8](repeating: 0x45, count: 100))
        let counters = node.runtime.busCounters
        await node.sees("a refusal") { _ in counters.refused.value == 1 }
        #expect(counters.messagesReceived.value == 0)
        await node.stop()
    }

    @Test func `a cluster in clear is given a secret without a pause`() async throws {
        let ring = try ring(first)
        let steps: [(BusProtection?, BusProtection?)] = [
            (nil, BusProtection(ring: ring, phase: .accepting)),
            (
                BusProtection(ring: ring, phase: .accepting),
                BusProtection(ring: ring, phase: .sending)
            ),
            (
                BusProtection(ring: ring, phase: .sending),
                BusProtection(ring: ring, phase: .required)
            ),
        ]
        for (number, (left, right)) in steps.enumerated() {
            let one = try await start("a\(number)", 7_001, left)
            let other = try await start("b\(number)", 7_002, right)
            _ = try await one.meet(other)
            await expectTogether([one, other])
            try await other.service.addSlotsHere(slots(0, 9))
            try await one.service.addSlotsHere(slots(10, 19))
            await other.stop()
            await one.stop()
        }
    }

    @Test func `a token file keeps out a node that has only the secret`() async throws {
        let protection = BusProtection(ring: try ring(first))
        let closed = try await start("a", 7_001, protection)
        let other = try await start("b", 7_002, protection)
        closed.runtime.published.access.setBootstrapTokens([])
        await #expect(throws: ClusterError.self) { _ = try await other.meet(closed) }
        other.runtime.published.access.setBootstrapTokens([])
        _ = try await other.meet(closed)
        await other.stop()
        await closed.stop()
    }

    @Test func `a node that has left a closed cluster is closed after a restart`() async throws {
        let protection = BusProtection(ring: try ring(first))
        let one = try await start("a", 7_001, protection)
        let other = try await start("b", 7_002, protection)
        _ = try await other.meet(one)
        await expectTogether([one, other])
        one.runtime.published.access.configure(hasClusterSecret: true)
        try await one.service.changeUser(named: "default") { $0.isEnabled = false }.commit()
        await other.sees("the user") { $0.state.access.users["default"] != nil }
        try await one.service.removeNode(other.id)
        let cluster = one.service.view.state.id
        await other.sees("its removal") { $0.state.id != cluster }
        await other.stop()
        let again = try await start("b", 7_002, protection)
        #expect(again.service.view.state.access.users["default"] == nil)
        #expect(again.runtime.published.access.table.anonymous == nil)
        await again.stop()
        await one.stop()
    }

    @Test func `with the first user, a member refuses messages in clear`() async throws {
        let ring = try ring(first)
        let one = try await start("a", 7_001, BusProtection(ring: ring))
        let other = try await start("b", 7_002, BusProtection(ring: ring, phase: .sending))
        _ = try await other.meet(one)
        await expectTogether([one, other])
        one.runtime.published.access.configure(hasClusterSecret: true)
        try await one.service.changeUser(named: "ann") { $0.isEnabled = true }.commit()
        await other.sees("the user") { $0.state.access.users["ann"] != nil }
        let outsider = try RawSocket(.datagram, to: other.address.busPort)
        outsider.send([UInt8]("EMBG in clear".utf8))
        let counters = other.runtime.busCounters
        await other.sees("a refusal") { _ in counters.disbelieved.value == 1 }
        try await other.service.addSlotsHere(slots(0, 9))
        await other.stop()
        await one.stop()
    }
}
