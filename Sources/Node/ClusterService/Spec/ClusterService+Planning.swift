// The plan for a spec, and the readings of memory and load that it needs (see "Planner and impact"
// in ClusterEngine/DESIGN.md). Dry runs, readers of the plan and the autopilot share them.

package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// How long hot keys are sampled. That is enough to find the keys of a slot that gets more than
    /// a shard's share of the commands.
    private static let hotKeyWindow = Duration.milliseconds(200)
    private static let namedKeyLimit = 3

    /// The plan for a spec, which need not be the cluster's. The nodes are asked for their memory
    /// only if the plan may depend on it.
    package func plan(for spec: ClusterSpec, in view: ClusterView) async -> ClusterPlan {
        let sampled = published.load.readings(for: spec, in: view, at: now())
        let draft = ClusterPlan(for: spec, in: view, readings: sampled, at: now())
        let isShort =
            published.plans.leaderPlan(in: view, at: now())?.goalsShortOfMemory.isEmpty == false
        guard isShort || draft.needsMemory(in: view.state) else { return draft }
        let readings = await readings(for: draft, in: view, beside: sampled)
        return ClusterPlan(for: spec, in: view, readings: readings, at: now())
    }

    /// Returns `sampled` with the current memory use of each node. The memory use of each slot is
    /// added too if the `draft` plan needs it.
    func readings(
        for draft: ClusterPlan, in view: ClusterView, beside sampled: PlannerReadings
    ) async -> PlannerReadings {
        var readings = sampled
        readings.memory = await memory(of: view.state.nodes.map(\.id), in: view)
        if draft.needsSlotBytes { readings.slotBytes = try? await weighSlots(.memory) }
        return readings
    }

    /// Adds the hottest keys of each hot slot. Only admins may see the names of keys, so the result
    /// must not be shared with other readers.
    func namingHotKeys(in reading: SpecReading?) async -> SpecReading? {
        guard var plan = reading?.plan, let view = reading?.view, !plan.hotSlots.isEmpty,
            mayReadKeys
        else { return reading }
        let slots = plan.hotSlots
        let owners = slots.compactMap(view.state.slots.owner)
        let primaries = Set(owners.compactMap { view.state.shards[$0]?.primary }).sorted()
        let answers = await survey(.hotKeys(window: Self.hotKeyWindow), of: primaries, in: view)
        let keys = primaries.flatMap { primary -> [KeyRates.Key] in
            if case .hotKeys(let rates) = answers[primary] { rates.keys } else { [] }
        }
        for slot in slots {
            let names = keys.filter { $0.slot == slot }.prefix(Self.namedKeyLimit).map {
                String(decoding: $0.name.bytes, as: UTF8.self).debugDescription
            }
            plan.name(names, of: slot)
        }
        return SpecReading(plan: plan, view: view)
    }
}
