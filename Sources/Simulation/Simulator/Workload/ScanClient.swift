// Clients list all keys as `GET /v1/keys` does, while keys and slots move and primaries fail.

import ClusterService
import EmberCluster
import Keyspace

/// Scans again and again, and asks another node for each page.
///
/// Confined to the thread that runs the world.
final class ScanClient: @unchecked Sendable {
    /// These keys are written before the faults, and no client touches them. Each slot takes
    /// several pages.
    static let keys = DataClient.keys.indices.flatMap { keyIndex in
        (0..<12).map { DataClient.key("scanned:\($0)", at: keyIndex) }
    }
    private static let filter = KeyFilter(pattern: Array("*}scanned:*".utf8))

    private unowned let world: World
    private let number: Int
    private var random: SplitMix64

    init(number: Int, in world: World) {
        self.world = world
        self.number = number
        random = world.streams.stream("scan client \(number)")
    }

    func run() async {
        while !world.isWorkloadOver { await scan(thinkTime: random.pick([10, 100]) * 1_000_000) }
    }

    /// The last scan goes on after the workload, without pauses.
    private func scan(thinkTime: Int64) async {
        let checker = world.checker(ScanChecker.self)
        checker?.began(by: number)
        // The cursor is kept as text, as a client keeps it.
        var token: [UInt8]?
        while !world.isOver {
            let pause = world.isWorkloadOver ? 0 : random.exponential(mean: thinkTime)
            await world.sleep(1_000_000 + pause)
            let cursor = token?.withUnsafeBytes { ScanCursor(text: $0) }
            guard let page = await page(at: cursor, from: random.pick(world.nodes)) else {
                continue
            }
            world.counters.operations += 1
            checker?.received(page, after: cursor, by: number, in: world)
            guard let next = page.cursor else { return }
            token = Array(next.text.utf8)
        }
    }

    /// Nil if the node does not answer, or answers with an error.
    private func page(at cursor: ScanCursor?, from node: SimNode) async -> KeyPage? {
        guard node.process?.isOpen == true, !node.isPaused else { return nil }
        let budget = KeyScan.Budget(visits: .max, keys: 1 + random.below(6))
        return try? await world.api(of: node)?.service.scanKeys(
            Self.filter, from: cursor, budget: budget)
    }
}

extension World {
    func startScanClients() {
        guard plan.clients.scans > 0 else { return }
        for node in nodes { write(ScanClient.keys, at: node) }
        for number in 0..<plan.clients.scans {
            let client = ScanClient(number: number, in: self)
            spawn { await client.run() }
        }
    }
}

extension Plan {
    /// Scans meet open slots, migrations, handovers and restarts. Other clients are few and slow.
    static func scanning(_ random: inout SplitMix64) -> Plan {
        var plan = openingSlots(&random)
        plan.clients.scans = 3
        plan.clients.openSlots = 1
        plan.clients.thinkTime = 100_000_000
        plan.addSlotMoves(count: 6, &random)
        plan.addFaults([.crash], count: 2, &random)
        plan.addHandovers(&random)
        return plan
    }
}
