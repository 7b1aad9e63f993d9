import EmberCluster
import Keyspace
import TestKit
import Testing

@testable import KeyImport

/// A foreign Redis, this cluster with its log, clients, and an import or an export between the two
/// sides. The control, the session and the cluster's state are the real ones.
///
/// `ImportWorld+Rules.swift` has the rules that every run must keep, and `ImportWorld+Faults.swift`
/// the faults.
final class ImportWorld {
    struct Setup {
        var isExport = false
        /// Of the foreign side.
        var shardCount = 1
        /// Of this cluster; nil for the keyspace `slots`.
        var databaseCount: Int?
        var merges = false
        /// Whether a sentinel names the source.
        var isWatched = false
        var abilities = SourceAbilities(feed: .replication, allowsPause: true)
        /// Whether the target of an export has keys of its own.
        var hasOldKeys = false
    }

    let setup: Setup
    var random: SplitMix64
    /// The foreign side, and this cluster.
    let model: ModelCluster
    let own: ModelCluster
    /// What the log has committed.
    private(set) var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    private(set) var index: Revision = 0
    /// The function library that this cluster has.
    var library = ""
    /// One for each job. The process of a former job may still run.
    private(set) var nodes: [ModelNode] = []
    /// In milliseconds.
    private(set) var time: Int64 = 1_000
    private var inputCount: Int64 = 0
    private var timers: [(time: Int64, work: () -> Void)] = []

    /// Clients write in one of so many steps. Many writes would repair every wrong key.
    var writeInterval: UInt64 = 6
    var noQuorumUntil: Int64 = 0
    /// The replication stream of this server of the source does not arrive.
    var stalledPort: UInt16?
    /// The keys that a shard had when it restarted empty, and that no client has ever removed.
    var lostKeys: Set<String>?
    /// What the clients have written to the target since the success.
    var keysAfterSuccess: [String: String]?
    /// The rules that were broken.
    private(set) var violations: [String] = []
    /// The faults, the entries of the log, and the pauses.
    private(set) var trace: [String] = []

    /// The leader ends a job whose node is silent for so long.
    private static let silenceLimit: Int64 = 5_000
    /// Runs the jobs, and has no keys.
    private static let runner = node(9)

    /// Each node of this cluster has the number of its port.
    static func node(_ port: UInt16) -> NodeID { NodeID(high: UInt64(port), middle: 0, low: 0) }

    init(seed: UInt64, _ setup: Setup = Setup()) {
        self.setup = setup
        random = SplitMix64(seed: seed)
        model = ModelCluster(host: "s", firstPort: 7_000, shardCount: setup.shardCount)
        own = ModelCluster(host: "h", firstPort: 1, shardCount: setup.databaseCount == nil ? 2 : 1)
        model.isWatched = setup.isWatched
        formCluster()
        fill()
        target.willWrite = { [unowned self] in checkWrite(of: $0, isDeletion: $1) }
        startJob()
    }

    private func formCluster() {
        func address(_ port: UInt16) -> NodeAddress {
            NodeAddress(host: own.host, respPort: port, httpPort: port + 100, busPort: port + 200)
        }
        func build(_ step: SetupStep) {
            index += 1
            _ = state.apply(step, at: index)
        }
        build(.form(founder: Self.node(1), address: address(1)))
        for port in own.servers.dropFirst().map(\.port) + [9] {
            let admission = NodeAdmission(
                id: Self.node(port), address: address(port), slots: SlotSet(), nonce: UInt64(port))
            build(.addNode(admission))
        }
        for shard in own.shards {
            let id = logged(shard).id
            apply(.assignSlots([SlotAssignment(shard: id, slots: shard.slots)]))
            apply(.replicate(Self.node(shard.replica.port), id, expecting: nil))
            let replica = InSyncMember(node: Self.node(shard.replica.port), boot: 1)
            let known = logged(shard)
            apply(.setInSync(id, primarySince: known.primarySince, known.inSync + [replica]))
            reportKeys(of: shard)
        }
        if let count = setup.databaseCount {
            state.settings.keyspace = .databases
            state.settings.databaseCount = count
        }
    }

    private func fill() {
        for tag in ModelCluster.tags {
            for key in 0..<8 { source.shard(of: tag).keys["\(tag)\(key)"] = "first" }
            guard setup.hasOldKeys else { continue }
            let keys = ["0": "old", "old": "old", "json": ModelValue.module]
            for database in 0..<(model.isCluster ? 1 : ModelCluster.databaseCount) {
                for (key, value) in keys {
                    model.shard(of: tag).keys[ModelCluster.name(tag + key, in: database)] = value
                }
            }
        }
        if setup.merges { own.shard(of: "{0}").keys["{0}other"] = "kept" }
        if setup.isExport {
            library = "first"
            let loaded = FunctionLibrary(name: "l", code: Array(library.utf8), functions: [])
            apply(.changeFunctions(.load([loaded], .replace)))
        }
        for shard in source.shards { shard.contents.library = "first" }
        for shard in model.shards { shard.saved = shard.contents }
    }

    // MARK: Queries

    var source: ModelCluster { setup.isExport ? own : model }
    var target: ModelCluster { setup.isExport ? model : own }
    /// The keys of this cluster.
    var cluster: [String: String] { own.keys }
    var node: ModelNode { nodes[nodes.count - 1] }
    var job: Job { state.jobs[node.id]! }
    var blocker: String { job.blockers.map { "\($0.reason)" }.joined() }
    var hasQuorum: Bool { noQuorumUntil <= time }
    /// The databases that are copied; nil if a side has only one.
    var commonDatabaseCount: Int? { model.isCluster ? nil : setup.databaseCount }

    /// Why the job has failed; empty if it has not.
    var failure: String { if case .failed(let error) = job.status { "\(error)" } else { "" } }

    func logged(_ shard: ModelShard) -> Shard {
        state.shards[state.nodes[Self.node(shard.primary.port)]!.shard]!
    }

    /// No two inputs have the same instant.
    func now() -> ImportTime {
        inputCount += 1
        let instant = Instant(nanoseconds: time * 1_000_000 + inputCount)
        return ImportTime(instant, unixMilliseconds: time)
    }

    func chance(_ oneIn: UInt64) -> Bool { random.next() % oneIn == 0 }

    func number<Number: FixedWidthInteger>(in range: ClosedRange<Number>) -> Number {
        range.lowerBound + Number(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
    }

    func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int(random.next() % UInt64(elements.count))]
    }

    func note(_ event: String) { trace.append("\(time) \(event)") }

    func require(_ isKept: Bool, _ violation: @autoclosure () -> String) {
        if !isKept { violations.append("\(time) \(violation())") }
    }

    // MARK: The log

    @discardableResult
    func apply(_ command: ClusterCommand) -> ApplyOutcome {
        let former = nodes.isEmpty ? nil : job
        index += 1
        let outcome = state.apply(command, at: index)
        switch (command, outcome) {
        // A halt has come after a cancellation, or after its own first proposal.
        case (.guarded, _): break
        case (_, .refused(let error)): require(false, "\(command) is refused: \(error)")
        default: break
        }
        if let former, former != job {
            note("the job is \(job.status), \(job.phase) \(blocker)")
            checkJob(since: former)
        }
        for closure in state.closures where !closure.isInForce {
            whenLogWorks(after: number(in: 10...100)) { [unowned self] in
                apply(
                    .changeClosure(ClosureChange(.confirm(closure.id, revision: closure.revision))))
            }
        }
        return outcome
    }

    func reportKeys(of shard: ModelShard) {
        let known = logged(shard)
        let report = KeyOriginReport(
            of: known.id, primarySince: known.primarySince, origin: known.primarySince,
            hasKeys: true, at: time)
        apply(.automate(.reportKeys(report)))
    }

    func after(_ delay: Int64, _ work: @escaping () -> Void) { timers.append((time + delay, work)) }

    func whenLogWorks(after delay: Int64, _ work: @escaping () -> Void) {
        after(delay) { [unowned self] in
            if hasQuorum { work() } else { whenLogWorks(after: noQuorumUntil - time, work) }
        }
    }

    // MARK: The operator

    func startJob() {
        let kind: Job.Kind
        let port = model.shards[0].primary.port
        if setup.isExport {
            kind = .keyExport(
                ExportRequest(toHost: "s", port: port, by: Self.runner, boot: 1, overwrites: true))
        } else {
            let sentinels = ImportSentinels(name: "m", addresses: [.init(host: "s", port: 26_379)])
            kind = .keyImport(
                ImportRequest(
                    from: setup.isWatched ? .sentinels(sentinels) : .server(host: "s", port: port),
                    by: Self.runner, boot: 1, merges: setup.merges))
        }
        let id = JobID(high: 1, low: UInt64(nodes.count + 1))
        apply(.createJob(Job(id: id, kind: kind, createdAt: time, createdBy: "test")))
        nodes.append(ModelNode(of: state.jobs[id]!, in: self))
    }

    func requestCutover(_ options: CutoverOptions = CutoverOptions()) {
        apply(.updateCopy(node.id, .cutOver(options)))
    }

    func cancel() {
        guard job.status == .running else { return }
        node.stoppedAt = node.stoppedAt ?? time
        apply(.advanceJob(node.id, phase: Job.Phase(.cancelling)))
    }

    // MARK: Steps

    /// Ten milliseconds pass.
    func step(isWriting: Bool) {
        wait(milliseconds: 10)
        while let index = timers.firstIndex(where: { $0.time <= time }) {
            timers.remove(at: index).work()
        }
        if isWriting, keysAfterSuccess == nil, chance(writeInterval) { write() }
        model.serve(&random)
        own.serve(&random)
        if setup.isExport { for node in nodes { trackPermission(of: node) } }
        for node in nodes where !node.hasExited { node.step() }
        if node.heardAt + Self.silenceLimit < time, hasQuorum, job.status == .running {
            let status: Job.Status =
                job.copyPhase == .cancelling ? .cancelled : .failed(.notReady("the node is down"))
            apply(.endJob(node.id, status, at: time))
        }
    }

    /// Time passes, and nothing happens.
    func wait(milliseconds: Int64) {
        time += milliseconds
        model.time = time
        own.time = time
    }

    /// A client writes to the source, if that lets it. The last keys of each tag are streams.
    private func write() {
        let key = pick(ModelCluster.tags) + "\(number(in: 2...9))"
        let database = chance(3) ? number(in: 0...(commonDatabaseCount ?? 1) - 1) : 0
        let shard = source.shard(of: key)
        guard source.takesWrites(shard), !setup.isExport || state.closures.first?.isInForce != true
        else { return }
        let isStream = key.last! > "7"
        if chance(5) {
            source.set(key, to: nil, in: database)
        } else if isStream {
            let hasGroup = ModelValue.isStream(shard.keys[ModelCluster.name(key, in: database)])
            source.set(key, to: "stream \(time)", in: database, isTracked: !hasGroup || chance(4))
        } else if !setup.isExport, chance(20) {
            source.loadLibrary(chance(2) ? "" : model.isCluster ? "first" : "\(time)")
        } else {
            source.set(key, to: "\(time)", in: database)
        }
    }

    func run(steps: Int, isWriting: Bool = false) {
        for _ in 0..<steps { step(isWriting: isWriting) }
    }

    /// Steps until the condition holds, for two minutes at most.
    func run(isWriting: Bool = false, until isDone: () -> Bool) throws {
        var stepCount = 0
        while stepCount < 12_000, !isDone() {
            step(isWriting: isWriting)
            stepCount += 1
        }
        try #require(isDone(), "\(summary)")
    }

    var summary: String {
        (["\(setup)", "\(node.control.progress)"] + trace.suffix(60) + violations.prefix(3))
            .joined(separator: "\n")
    }
}

extension ImportWorld {
    /// A world whose first copy is complete.
    static func following(_ setup: Setup = Setup(), seed: UInt64 = 1) throws -> ImportWorld {
        let world = ImportWorld(seed: seed, setup)
        try world.run(until: { world.job.copyPhase == .following })
        world.run(steps: 150)
        return world
    }

    /// Requests one cutover, and returns when it has succeeded or failed.
    func attemptCutover(_ options: CutoverOptions = CutoverOptions(), isWriting: Bool = false)
        throws
    {
        try run(until: { job.copyPhase == .following || job.status.isEnded })
        requestCutover(options)
        try awaitCutover(isWriting: isWriting)
    }

    func awaitCutover(isWriting: Bool = false) throws {
        try run(isWriting: isWriting) {
            job.status.isEnded || ![.cuttingOver, .finishing].contains(job.copyPhase)
        }
    }

    /// Cuts over as soon as that is possible, and expects a success that keeps all rules.
    func cutOver(_ options: CutoverOptions = CutoverOptions()) throws {
        for _ in 0..<5 where job.status == .running { try attemptCutover(options) }
        try #require(job.status == .succeeded, "\(summary)")
        expectRulesKept()
    }

    func expectRulesKept() {
        checkEnd()
        #expect(violations.isEmpty, "\(summary)")
    }

    /// Breaks the connections for this purpose.
    func cut(where isMeant: (ImportLink) -> Bool) {
        for link in node.links where isMeant(link.id) { node.cut(link) }
    }

    /// The targets execute nothing more on their present connections, until the result is called.
    @discardableResult
    func stallTargets() -> () -> Void {
        let connections = node.links.filter(\.id.leadsToTarget).compactMap(\.connection)
        for connection in connections { connection.stalledUntil = .max }
        return { for connection in connections { connection.stalledUntil = 0 } }
    }
}
