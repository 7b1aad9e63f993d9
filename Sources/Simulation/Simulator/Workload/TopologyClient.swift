import ClusterEngine
import ClusterService
import EmberCluster

/// The service layer of one process, with the port beneath it.
struct ServiceAPI: Sendable {
    let service: ClusterService
    let control: SimControl
}

/// Sends one request at a time, through any node.
///
/// Confined to the thread that runs the world.
protocol ServiceClient: Sendable {
    var random: SplitMix64 { get set }

    mutating func ask(_ api: ServiceAPI, at node: SimNode) async
}

extension World {
    func api(of node: SimNode) -> ServiceAPI? {
        guard let process = node.process else { return nil }
        let control = SimControl(world: self, node: node, process: process)
        let keys = SimKeys(process)
        let reports = SimReports(world: self, node: node, process: process)
        let service = ClusterService(
            control: control, keys: keys, replicas: reports, imports: reports,
            exports: KeyExports(keys), store: keys,
            archive: storage.archive?.archives[node.index])
        return ServiceAPI(service: service, control: control)
    }

    /// Runs service code on the world's own thread.
    func spawn(_ body: @escaping @Sendable () async -> Void) { executor.spawn(body) }

    func spawn(on node: SimNode, _ body: @escaping @Sendable (ServiceAPI) async -> Void) {
        guard let api = api(of: node) else { return }
        spawn { await body(api) }
    }

    /// Nobody waits for the outcome.
    func propose(_ command: ClusterCommand, at node: SimNode) {
        spawn(on: node) { api in _ = try? await api.control.call(.propose(command)) }
    }

    /// A new job, with the present time of the node.
    func makeJob(_ kind: Job.Kind, at node: SimNode, using random: inout SplitMix64) -> Job {
        let now = node.clock.wallMilliseconds(at: time)
        return Job(
            id: JobID(at: now, using: &random), kind: kind, createdAt: now, createdBy: "simulator")
    }

    /// Runs a client until the workload is over.
    ///
    /// - Parameter pause: The mean pause before each request, in think times.
    func start(_ client: some ServiceClient, pause: Int64) {
        spawn { [self] in
            var client = client
            while !isWorkloadOver {
                await sleep(client.random.exponential(mean: pause * plan.clients.thinkTime))
                guard let (node, api) = drawContact(using: &client.random) else { continue }
                await client.ask(api, at: node)
            }
        }
    }

    /// Any running node, for the next request of a client. Nil if that node is not in the cluster,
    /// and when the workload is over.
    private func drawContact(using random: inout SplitMix64) -> (node: SimNode, api: ServiceAPI)? {
        let running = nodes.filter(\.isUp)
        guard !isWorkloadOver, !running.isEmpty else { return nil }
        let node = random.pick(running)
        guard let api = api(of: node), api.service.view.state.id == cluster else { return nil }
        return (node, api)
    }

    func startTopologyClients() {
        for number in 0..<plan.clients.topology {
            let random = streams.stream("topology client \(number)")
            start(TopologyClient(number: number, world: self, random: random), pause: 4)
        }
    }
}

/// Moves slots about and reads who owns them.
private struct TopologyClient: ServiceClient {
    let number: Int
    let world: World
    var random: SplitMix64

    mutating func ask(_ api: ServiceAPI, at node: SimNode) async {
        let view = api.service.view
        let slots = drawSlots()
        let request: History.Request
        switch random.below(10) {
        case 0..<4: request = .readOwners
        case 4..<7: request = .unassign(slots)
        default:
            guard !view.state.shards.isEmpty else { return }
            request = .assign(slots, to: random.pick(view.state.shards.map(\.id)))
        }
        let position = world.history.begin(
            request, client: number, at: world.time, node: node)
        let result = await carryOut(request, api, view.state.id)
        world.trace(.client, node, UInt64(position)) { "client \(number): \(request): \(result)" }
        world.history.end(position, result, at: world.time)
    }

    private mutating func drawSlots() -> SlotSet {
        var slots = SlotSet()
        slots.insert(random.pick(History.watchedSlots))
        if random.chance(300) { slots.insert(random.pick(History.watchedSlots)) }
        return slots
    }

    private func carryOut(
        _ request: History.Request, _ api: ServiceAPI, _ cluster: ClusterID
    ) async -> History.Result {
        do throws(ClusterError) {
            switch request {
            case .assign(let slots, let shard):
                try await api.service.assign([SlotAssignment(shard: shard, slots: slots)])
                return .done
            case .unassign(let slots):
                try await api.service.unassign(slots)
                return .done
            case .readOwners:
                let state = try await api.service.linearizableView().state
                guard state.id == cluster else { return .unknown }
                return .owners(History.watchedSlots.map { state.slots.owner(of: $0) })
            case .set, .get, .delete: return .unknown
            }
        } catch {
            return error.isRetryable ? .unknown : .refused(error)
        }
    }
}
