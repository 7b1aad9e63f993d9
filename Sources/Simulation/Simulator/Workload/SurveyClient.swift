// An operator asks any node for the hot keys, the usage and the memory of all members, for a backup
// and for the status of an import, while nodes crash, pause and are cut off.

import ClusterEngine
import ClusterService
import EmberCluster
import ShardReplication

/// Confined to the thread that runs the world.
final class SurveyClient: @unchecked Sendable {
    private unowned let world: World
    private let checker: SurveyChecker
    private var isMeasuring = false
    /// The nodes that have executed every read of the present measurement, by their indexes.
    private var steady: Set<Int> = []

    init(in world: World, reportingTo checker: SurveyChecker) {
        self.world = world
        self.checker = checker
    }

    /// Sends requests through any node. After the workload it goes on until the report is heard.
    private func poll(
        for report: SurveyChecker.Report, _ ask: (SimNode, ServiceAPI) async -> Bool
    ) async {
        var random = world.streams.stream("\(report) client")
        checker.owed.insert(report)
        while !world.isOver, checker.owed.contains(report) {
            await world.sleep(1_000_000 + random.exponential(mean: 100_000_000))
            let node = random.pick(world.nodes)
            guard node.process?.isOpen == true, !node.isPaused, let api = world.api(of: node)
            else { continue }
            if await ask(node, api), world.isWorkloadOver { checker.owed.remove(report) }
        }
    }

    /// Ends when all members have answered.
    func survey() async {
        await poll(for: .survey) { _, api in
            let service = api.service
            let view = service.localReading.view
            let begin = world.time
            let members = view.state.nodes.map(\.id)
            let usage = await service.usage(of: members, in: view)
            let memory = await service.memory(of: members, in: view)
            checker.received(usage, memory, since: begin, in: world)
            if world.isWorkloadOver {
                return usage.count == world.members.count && memory.count == usage.count
            }
            await measure(at: service)
            return false
        }
    }

    /// Has nodes confirm the slots of their shards, and reads no keys. Ends when a replica has done
    /// that, because only a replica asks for the end of the stream.
    func prepareBackups() async {
        await poll(for: .streamEnd) { node, api in
            let view = api.service.view
            guard let shard = view.selfNode.flatMap({ view.state.shards[$0.shard] }),
                let primary = world.nodes.first(where: { $0.identity?.node == shard.primary })
            else { return false }
            let asked = primary.processID
            let end = primary.process?.replicator.store.position
            let export = try? await api.service.exportKeys(
                of: shard.id, slots: nil, openRevision: nil)
            // Another primary, or another process of this one, may have lost writes.
            guard export != nil, primary !== node, primary.processID == asked,
                api.service.view.state.shards[shard.id]?.primarySince == shard.primarySince
            else { return false }
            checker.exported(by: node, from: primary, whichWasAt: end, in: world)
            return true
        }
    }

    /// One import runs until its process fails, or the workload is over. Ends when the import has
    /// ended, and its node has answered another one.
    func followImport() async {
        var random = world.streams.stream("import")
        let runner = world.nodes[random.below(world.plan.nodeCount)]
        guard let view = runner.process?.published.view else { return }
        let request = ImportRequest(from: .file("dump.rdb"), by: view.selfID, boot: view.boot)
        let wanted = world.makeJob(.keyImport(request), at: runner, using: &random)
        await poll(for: .importStatus) { node, api in
            let state = api.service.view.state
            let begin = world.time
            guard let job = state.jobs[wanted.id] else {
                if state.id == world.cluster { world.propose(.createJob(wanted), at: node) }
                return false
            }
            if world.isWorkloadOver, !job.status.isEnded {
                world.propose(
                    .endJob(job.id, .cancelled, at: api.control.wallMilliseconds()), at: node)
            }
            guard let status = await api.service.status(ofCopy: job, in: state)
            else { return false }
            checker.received(status, from: runner, since: begin, in: world)
            return job.status.isEnded && node !== runner
        }
    }

    private func measure(at service: ClusterService) async {
        let view = service.localReading.view
        isMeasuring = true
        steady = Set(world.nodes.map(\.index))
        async let reads: Void = readEverywhere()
        let result = await service.hotKeys(for: .seconds(1), count: 20, in: view)
        isMeasuring = false
        await reads
        guard !result.unreported.contains(view.selfID), !world.isOver else { return }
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
        guard plan.clients.hasSurveys, let checker = checker(SurveyChecker.self) else { return }
        let client = SurveyClient(in: self, reportingTo: checker)
        spawn { await client.survey() }
        spawn { await client.prepareBackups() }
        spawn { await client.followImport() }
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
