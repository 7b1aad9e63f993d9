import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace

/// Opens one slot again and again, moves keys, and closes it in either direction. Sometimes a
/// primary fails a moment after a step has begun: faults at random times rarely meet these steps.
///
/// Confined to the thread that runs the world.
final class OpenSlotScript: @unchecked Sendable {
    private unowned let world: World
    private let slot: HashSlot
    private var random: SplitMix64
    /// The outcome of the last `MIGRATE`; nil while it runs.
    private var outcome: KeyTransfer.Outcome?

    init(for slot: HashSlot, in world: World) {
        self.world = world
        self.slot = slot
        random = world.streams.stream("open slot script \(slot)")
    }

    func run() async {
        while !world.isWorkloadOver {
            await world.sleep(1_000_000 + random.exponential(mean: 40_000_000))
            guard let state = world.reference?.state, !world.isWorkloadOver else { continue }
            guard let open = state.openSlots[slot] else {
                await self.open(in: state)
                continue
            }
            let source = primary(of: open.source, state)
            let target = primary(of: open.target, state)
            let draw = random.below(100)
            if draw < 90 { ambush(random.pick([source, target])) }
            switch draw {
            case 0..<55: await migrate(open, at: source)
            case 55..<75:
                let name = state.shards[open.target].map { "\($0.primary)" } ?? ""
                await setSlot(.node(name), at: random.pick([source, target, target]))
            case 75..<90: await setSlot(.stable, at: random.pick([source, target]))
            default: await world.sleep(random.exponential(mean: 300_000_000))
            }
        }
        await close()
    }

    private func primary(of shard: ShardID, _ state: ClusterState) -> SimNode? {
        world.nodes.first { $0.identity?.node == state.shards[shard]?.primary }
    }

    private func open(in state: ClusterState) async {
        let others = state.shards.filter { $0.id != state.slots.owner(of: slot) }
        guard let source = state.slots.owner(of: slot).flatMap({ state.shards[$0] }),
            !others.isEmpty
        else { return }
        let target = random.pick(others)
        if random.chance(500) {
            await setSlot(.importing(from: "\(source.primary)"), at: primary(of: target.id, state))
        } else {
            await setSlot(.migrating(to: "\(target.primary)"), at: primary(of: source.id, state))
        }
    }

    private func setSlot(_ action: SlotAction, at node: SimNode?) async {
        guard let api = node.flatMap(world.api) else { return }
        try? await api.service.setSlot(slot, action, createdBy: "simulator")
    }

    private func migrate(_ open: OpenSlot, at node: SimNode?) async {
        guard let node, let process = node.process else { return }
        let keys = process.keyspace.keys(in: slot, limit: 1_000).sorted {
            $0.lexicographicallyPrecedes($1)
        }
        let transfer = KeyTransfer(
            of: Array(keys.shuffled(using: &random).prefix(1 + random.below(6))), in: slot,
            opening: open.opening, timeout: .milliseconds(1 + random.below(3_000)))
        outcome = nil
        world.hand(.transfer(transfer) { [self] in outcome = $0 }, to: process, of: node)
        while outcome == nil, node.process === process, !world.isWorkloadOver {
            await world.sleep(2_000_000)
        }
    }

    private func ambush(_ victim: SimNode?) {
        guard let victim, victim.isUp, !world.network.isHealed,
            random.chance(world.plan.ambushShare)
        else {
            return
        }
        let action: Fault.Action = random.chance(500) ? .kill(victim.index) : .crash(victim.index)
        let at = world.time + random.exponential(mean: 2_000_000)
        let absence = 20_000_000 + random.exponential(mean: 300_000_000)
        world.schedule(.ambushed(Fault(at: at, action, for: absence)), at: at)
    }

    /// The run cannot end with a job under way. The keys return, or a migration moves the rest.
    private func close() async {
        for _ in 0..<200 {
            guard let state = world.reference?.state, let open = state.openSlots[slot] else {
                await world.sleep(20_000_000)
                continue
            }
            let node = primary(of: open.target, state)
            if random.chance(500), let id = node?.identity?.node,
                let api = node.flatMap(world.api)
            {
                try? await api.service.bring(SlotSet(slot), to: id, createdBy: "simulator")
            } else {
                await setSlot(.stable, at: node)
            }
            await world.sleep(100_000_000)
        }
    }
}

extension World {
    func startOpenSlotWorkload() {
        guard plan.clients.openSlots > 0 else { return }
        for number in 0..<plan.clients.openSlots {
            OpenSlotClient(number: number, in: self).takeTurnLater()
        }
        for slot in History.watchedSlots.prefix(OpenSlotClient.slotCount) {
            let script = OpenSlotScript(for: slot, in: self)
            spawn { await script.run() }
        }
    }
}

extension Plan {
    /// Slots open and close under clients, while migrations, cancellations and faults interfere.
    static func openingSlots(_ random: inout SplitMix64) -> Plan {
        var plan = Plan.replicated(&random)
        // Without disks, any restart may lose any key.
        plan.keepingShare = 1_000
        plan.clients.data = 0
        plan.clients.openSlots = 3
        plan.clients.thinkTime = 8_000_000
        plan.ambushShare = random.pick([0, 50, 150])
        plan.faultDuration = 8_000_000_000
        plan.addMigrations(count: 2 + random.below(8), &random)
        plan.addFaults([.crash, .pause, .partition, .network], count: random.below(5), &random)
        if random.chance(300) { plan.addHandovers(&random) }
        plan.hasWitness = random.chance(700)
        plan.hasManySlowCommands = random.chance(300)
        return plan
    }
}
