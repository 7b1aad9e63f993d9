import ClusterEngine
import EmberCluster
import RaftConsensus
import Synchronization

/// The load measurements that the leader has made in its current term. ``LoadSampler`` writes
/// them, and any task may read them.
final class LoadMonitor: Sendable {
    struct Samples {
        let term: Term
        var window: LoadWindow
        /// The memory use of the nodes and of the slots.
        var readings = PlannerReadings()
        var memoryReadAt: Instant?
    }

    private let state = Mutex<Samples?>(nil)

    /// Returns the stored samples. They are nil unless they were taken in the current Raft term,
    /// with the load metric and the time window that the spec asks for.
    func samples(for spec: ClusterSpec, in view: ClusterView) -> Samples? {
        guard let samples = state.withLock({ $0 }), spec.loadMode != .off,
            samples.term == view.raft.term, samples.window.measure == spec.measure,
            samples.window.length == spec.loadWindow
        else { return nil }
        return samples
    }

    /// Returns the load of the last window, and the memory use at the last sample. The readings are
    /// empty on a node that does not sample the load for such a spec.
    func readings(for spec: ClusterSpec, in view: ClusterView, at now: Instant) -> PlannerReadings {
        guard var stored = samples(for: spec, in: view) else { return PlannerReadings() }
        stored.window.fill(&stored.readings, at: now)
        return stored.readings
    }

    func store(_ samples: Samples?) { state.withLock { $0 = samples } }
}

/// The leader's loop that measures the load for the planner (see "Planner and impact" in
/// ClusterEngine/DESIGN.md). It is a task of its own, because a primary that does not answer must
/// not delay a repair.
struct LoadSampler: Sendable {
    /// Memory is read at least this often. Otherwise, with a long load window, a shard could fill
    /// up between two readings.
    private static let memoryIntervalLimit = Duration.seconds(30)

    private let service: ClusterService

    init(_ service: ClusterService) { self.service = service }

    /// Samples the load while this node leads and the mode `load` is not off, until the task is
    /// cancelled or the node stops.
    func run() async {
        while !Task.isCancelled, !service.published.isClosed {
            let view = service.view
            if let spec = view.specWatchingLoad {
                await sample(for: spec, in: view)
                await service.control.sleep(for: .seconds(1))
            } else {
                service.published.load.store(nil)
                _ = await service.published.view(by: service.deadline(.seconds(60))) {
                    $0.specWatchingLoad != nil
                }
            }
        }
    }

    private func sample(for spec: ClusterSpec, in view: ClusterView) async {
        var samples =
            service.published.load.samples(for: spec, in: view)
            ?? LoadMonitor.Samples(term: view.raft.term, window: LoadWindow(for: spec))
        if samples.window.isDue(at: service.now()),
            let weights = try? await service.weighSlots(spec.measure.slotMeasure)
        {
            samples.window.record(weights, in: service.view.state, at: service.now())
        }
        let interval = min(samples.window.interval, Self.memoryIntervalLimit)
        if samples.memoryReadAt.map({ $0.duration(to: service.now()) >= interval }) ?? true {
            let memory = await service.memory(of: view.state.nodes.map(\.id), in: view)
            let isLimited = memory.values.contains { $0.limit.byteCount > 0 || $0.diskRoom != nil }
            samples.readings.memory = memory
            samples.readings.slotBytes = isLimited ? try? await service.weighSlots(.memory) : nil
            samples.memoryReadAt = service.now()
        }
        service.published.load.store(samples)
    }
}

extension ClusterView {
    /// The spec, if this node should measure the load for it: the node is the leader, the spec's
    /// mode `load` is not off, and the cluster has slots that can move. Otherwise nil.
    fileprivate var specWatchingLoad: ClusterSpec? {
        guard raft.role == .leader, remembered == nil, !state.hasDatabases else { return nil }
        return state.automation.spec.flatMap { $0.loadMode == .off ? nil : $0 }
    }
}
