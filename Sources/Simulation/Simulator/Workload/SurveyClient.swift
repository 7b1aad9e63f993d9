// An operator asks any node for the hot keys, the usage and the memory of all members, while nodes
// crash, pause and are cut off.

import ClusterEngine
import ClusterService
import EmberCluster

/// Confined to the thread that runs the world.
final class SurveyClient: @unchecked Sendable {
    private unowned let world: World
    private var random: SplitMix64
    private var isMeasuring = false
    /// The nodes that have executed every read of the present measurement, by their indexes.
    private var steady: Set<Int> = []

    init(in world: World) {
        self.world = world
        random = world.streams.stream("survey client")
    }

    /// After the workload it goes on until all members have answered once.
    func run(reportingTo checker: SurveyChecker) async {
        checker.isOwedAllAnswers = true
        while !world.isOver, checker.isOwedAllAnswers {
            await world.sleep(1_000_000 + random.exponential(mean: 100_000_000))
            let node = random.pick(world.nodes)
            guard node.process?.isOpen == true, !node.isPaused,
                let service = world.api(of: node)?.service
            else { continue }
            let (view, begin) = (service.localReading.view, world.time)
            let members = view.state.nodes.map(\.id)
            let usage = await service.usage(of: members, in: view)
            let memory = await service.memory(of: members, in: view)
            checker.received(usage, memory, since: begin, in: world)
            if !world.isWorkloadOver {
                await measure(at: service, for: checker)
            } else if usage.count == world.members.count, memory.count == usage.count {
                checker.isOwedAllAnswers = false
            }
        }
    }

    private func measure(at service: ClusterService, for checker: SurveyChecker) async {
        let view = service.localReading.view
        isMeasuring = true
        steady = Set(world.nodes.map(\.index))
        async let reads: Void = readEverywhere()
        let result = try? await service.hotKeys(for: .seconds(1), count: 20, in: view)
        isMeasuring = false
        await reads
        guard let result, !world.isOver else { return }
        let reported = view.state.nodes.map(\.id).filter { !result.unreported.contains($0) }
        let steadyCount = steady.count {
            world.nodes[$0].identity.map(\.node).map(reported.contains) == true
        }
        checker.received(result.rates, of: reported.count, steady: steadyCount, in: world)
    }

    /// Reads one key in each store at a fixed rate. A store that is loading refuses that.
    private func readEverywhere() async {
        let first = world.nodes.map(\.processID)
        while isMeasuring, !world.isOver {
            for node in world.nodes {
                let isRead = world.execute("GET", SurveyChecker.key, at: node) == "$-1"
                if !isRead || node.processID != first[node.index] { steady.remove(node.index) }
            }
            await world.sleep(1_000_000_000 / Int64(SurveyChecker.readsPerSecond))
        }
    }
}

extension World {
    func startSurveyClient() {
        guard plan.clients.hasSurveys,
            let checker = checkers.lazy.compactMap({ $0 as? SurveyChecker }).first
        else { return }
        let client = SurveyClient(in: self)
        spawn { await client.run(reportingTo: checker) }
    }
}

extension Plan {
    static func surveying(_ random: inout SplitMix64) -> Plan {
        var plan = keepingKeys(&random)
        plan.clients.hasSurveys = true
        plan.addFaults([.crash, .pause, .partition, .network], count: 1 + random.below(6), &random)
        return plan
    }
}
