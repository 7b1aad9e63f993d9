// The leader watches the load for the planner (see "Planner and impact" in
// ClusterEngine/DESIGN.md). That is a task of its own, because a primary that does not answer must
// not delay a repair.

import ClusterEngine
import EmberCluster
import RaftConsensus
import Synchronization

/// The load measurements that the leader has made in its current term. `watchLoad` writes them, and
/// any task may read them.
final class LoadMonitor: Sendable {
    struct Samples {
        let term: Term
        var window: LoadWindow
        /// The memory use of the nodes and of the slots.
        var readings = PlannerReadings()
        var memoryReadAt: Instant?
    }

    private let state = Mutex<Samples?>(nil)

    /// The stored samples; nil unless they were taken in this term, and with the spec's measure and
    /// window.
    func samples(for spec: ClusterSpec, in view: ClusterView) -> Samples? {
        guard let samples = state.withLock({ $0 }), spec.loadMode != .off,
            samples.term == view.raft.term, samples.window.measure == spec.measure,
            samples.window.length == spec.loadWindow
        else { return nil }
        return samples
    }

    func store(_ samples: Samples?) { state.withLock { $0 = samples } }
}

extension ClusterService {
    /// Memory is read at least this often. Otherwise, with a long load window, a shard could fill
    /// up between two readings.
    private static let memoryIntervalLimit = Duration.seconds(30)
    /// How long hot keys are sampled. That is enough to find the keys of a slot that gets more than
    /// a shard's share of the commands.
    private static let hotKeyWindow = Duration.milliseconds(200)
    private static let namedKeyLimit = 3

    /// Samples the load while this node leads and the mode `load` is not off, until the task is
    /// cancelled or the node stops.
    func watchLoad() async {
        while !Task.isCancelled, !published.isClosed {
            let view = view
            if let spec = view.specWatchingLoad {
                await sampleLoad(for: spec, in: view)
                await control.sleep(for: .seconds(1))
            } else {
                published.load.store(nil)
                _ = await published.view(by: deadline(.seconds(60))) { $0.specWatchingLoad != nil }
            }
        }
    }

    private func sampleLoad(for spec: ClusterSpec, in view: ClusterView) async {
        var samples =
            published.load.samples(for: spec, in: view)
            ?? LoadMonitor.Samples(term: view.raft.term, window: LoadWindow(for: spec))
        if samples.window.isDue(at: now()),
            let weights = try? await weighSlots(spec.measure.slotMeasure)
        {
            samples.window.record(weights, in: self.view.state, at: now())
        }
        let interval = min(samples.window.interval, Self.memoryIntervalLimit)
        if samples.memoryReadAt.map({ $0.duration(to: now()) >= interval }) ?? true {
            let memory = await memory(of: view.state.nodes.map(\.id), in: view)
            let isLimited = memory.values.contains { $0.limit.byteCount > 0 || $0.diskRoom != nil }
            samples.readings.memory = memory
            samples.readings.slotBytes = isLimited ? try? await weighSlots(.memory) : nil
            samples.memoryReadAt = now()
        }
        published.load.store(samples)
    }

    /// The load of the last window, and the memory as it was a short while ago. Empty on a node
    /// that does not watch the load for such a spec.
    func sampledReadings(for spec: ClusterSpec, in view: ClusterView) -> PlannerReadings {
        guard var samples = published.load.samples(for: spec, in: view) else {
            return PlannerReadings()
        }
        samples.window.fill(&samples.readings, at: now())
        return samples.readings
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

extension ClusterView {
    /// The spec, if this node leads, the mode `load` is not off, and slots can move.
    fileprivate var specWatchingLoad: ClusterSpec? {
        guard raft.role == .leader, remembered == nil, !state.hasDatabases else { return nil }
        return state.automation.spec.flatMap { $0.loadMode == .off ? nil : $0 }
    }
}
