import EmberCluster
import RDBFormat

@testable import KeyImport

/// The process that runs one job. It carries out the actions of the real ``CopyControl``, as
/// `CopyLoop` and `CopyRun` do on a server.
final class ModelNode {
    final class Link {
        let id: ImportLink
        let address: ImportAddress
        /// Nil until it is established.
        var connection: ModelConnection?
        var isReading = true
        var isGivenUp = false

        init(_ id: ImportLink, _ address: ImportAddress) {
            self.id = id
            self.address = address
        }
    }

    private unowned let world: ImportWorld
    let id: JobID
    let control: CopyControl
    /// The state that this node has applied.
    private var view: ClusterState
    private var viewIndex: Revision
    private(set) var links: [Link] = []
    private var tasks: [(time: Int64, work: () -> Void)] = []
    /// An entry without an answer, which the log may still take. It precedes the node's next one.
    private var lateEntry: ClusterCommand?
    /// The sources that have the function library, and its code if the log lacks that.
    private var libraryHolders: Set<Int> = []
    private var pendingLibrary: String?
    private var tickAt: Int64 = 0

    var frozenUntil: Int64 = 0
    /// The node does not reach the leader until that time. It still reaches both sides.
    var cutOffUntil: Int64 = 0
    /// Until that time, calls take up to two seconds, and some time out.
    var slowUntil: Int64 = 0
    var isKilled = false
    private(set) var hasExited = false
    /// When the leader last heard of the node.
    private(set) var heardAt: Int64
    /// When the job was cancelled, or the node killed.
    var stoppedAt: Int64?
    /// When the node first asked for the long pause in the present cutover, and in any.
    var longPauseAt: Int64?
    private(set) var hasPausedLong = false
    /// Whether the log may take a success that the node has proposed.
    var mayHaveSucceeded = false
    private(set) var restarts: [ImportError] = []
    private(set) var abandonments: [String] = []
    var permission = ExportPermission()
    /// The bytes of all requests for values and scans.
    private(set) var readByteCount = 0

    init(of job: Job, in world: ImportWorld) {
        self.world = world
        id = job.id
        view = world.state
        viewIndex = world.index
        heardAt = world.time
        control = CopyControl(of: job, nil, in: view, at: world.now()) { ImportRoutes($0) }
    }

    private var reachesLeader: Bool { world.hasQuorum && cutOffUntil <= world.time }
    private var isSlow: Bool { slowUntil > world.time }

    /// Does all that is due.
    func step() {
        guard !isKilled, frozenUntil <= world.time else { return }
        if cutOffUntil <= world.time { heardAt = world.time }
        if viewIndex != world.index, reachesLeader, world.chance(3) { updateView() }
        if tickAt <= world.time {
            tickAt = world.time + 100
            carryOut(control.tick(in: view, at: world.now()))
        }
        while let index = tasks.firstIndex(where: { $0.time <= world.time }) {
            tasks.remove(at: index).work()
        }
        for link in links where !link.isGivenUp { step(link) }
    }

    private func updateView() {
        view = world.state
        viewIndex = world.index
    }

    // MARK: Connections

    private func step(_ link: Link) {
        guard let connection = link.connection else {
            let side = link.address.host == world.own.host ? world.own : world.model
            link.connection = side.connect(to: link.address.port)
            guard link.connection != nil else { return cut(link) }
            return pass { $0.opened(link.id, at: $1) }
        }
        guard connection.delayedUntil <= world.time else { return }
        if connection.isClosed { return cut(link) }
        guard !connection.output.isEmpty, link.isReading, !world.chance(4) else { return }
        if connection.sentByteCount != nil, link.address.port == world.stalledPort { return }
        var count = connection.output.count
        if world.chance(4) { count = min(count, world.number(in: 1...300)) }
        let bytes = Array(connection.output[..<count])
        connection.output.removeFirst(count)
        pass { $0.received(bytes, on: link.id, at: $1) }
    }

    /// Breaks a connection. What was on its way to the node is lost.
    func cut(_ link: Link) {
        giveUp(link.id)
        pass { $0.closed(link.id, "cut", at: $1) }
    }

    private func giveUp(_ id: ImportLink) {
        guard let index = links.firstIndex(where: { $0.id == id }) else { return }
        let link = links.remove(at: index)
        link.isGivenUp = true
        link.connection?.isTracking = false
        link.connection?.sentByteCount = nil
    }

    private func pass(_ event: (ImportSession, ImportTime) -> [ImportAction]) {
        let now = world.now()
        carryOut(control.take(at: now) { event($0, now) })
    }

    private func carryOut(_ actions: [CopyAction]) {
        for action in actions {
            switch action {
            case .link(.open(let id, let address)): links.append(Link(id, address))
            case .link(.send(let id, let bytes)):
                if id.leadsToTarget { world.checkPermission(of: self) }
                if case .values = id.purpose { readByteCount += bytes.count }
                let connection = links.first { $0.id == id }?.connection
                connection?.requests.append(bytes)
                connection?.hasRequests = true
            case .link(.close(let id)): giveUp(id)
            case .link(.read(let id, let isReading)):
                links.first { $0.id == id }?.isReading = isReading
            case .link(.openFile), .link(.end): world.require(false, "the action \(action)")
            case .call(let call): make(call)
            case .restart(let reason):
                world.note("restart: \(reason)")
                restarts.append(reason)
            case .abandonCutover(let reason): abandonments.append(reason)
            case .halt(let reason): world.note("halt: \(reason)")
            case .exit: hasExited = true
            }
        }
    }

    // MARK: Calls

    private var delay: Int64 { world.number(in: isSlow ? 10...900 : 10...30) }

    private func after(_ delay: Int64, _ work: @escaping () -> Void) {
        tasks.append((world.time + delay, work))
    }

    private func answer(_ answer: CopyAnswer, after delay: Int64) {
        after(delay) { [unowned self] in carryOut(control.take(answer, in: view, at: world.now())) }
    }

    private func make(_ call: CopyCall) {
        if case .pause(_, ImportRequest.finalPause) = call {
            longPauseAt = longPauseAt ?? world.time
            hasPausedLong = true
        }
        if case .commit(.updateJob(_, .copy(.succeed))) = call { mayHaveSucceeded = true }
        // The model cannot freeze a node in the middle of this call.
        let isWritten = reachesLeader
        if case .writeLibraries(let commands) = call { write(commands) }
        after(world.number(in: 10...20)) { [unowned self] in
            switch call {
            case .inspect(let topology, _): answer(.inspected(inspect(topology!)), after: delay)
            case .poll(let topology): poll(topology)
            case .pause(let addresses, let time): pause(addresses, for: time.wholeMilliseconds)
            case .readLog:
                if reachesLeader { updateView() }
                answer(.logRead(isConfirmed: reachesLeader), after: reachesLeader ? delay : 2_000)
            case .commit(let entry): commit(entry)
            case .writeLibraries:
                answer(.librariesWritten(isComplete: isWritten, refused: []), after: delay)
            case .fence:
                fence()
                answer(.fenced, after: delay)
            }
        }
    }

    private func write(_ commands: [(command: LibraryCommand, source: Int)]) {
        for case (.load(let codes, _), let source) in commands {
            if codes.isEmpty, libraryHolders.remove(source) != nil, libraryHolders.isEmpty {
                pendingLibrary = ""
            }
            guard let code = codes.first else { continue }
            libraryHolders.insert(source)
            pendingLibrary = String(decoding: code, as: UTF8.self)
        }
        if reachesLeader, let library = pendingLibrary.take() { world.library = library }
    }

    private func fence() {
        for shard in world.own.shards { shard.primary.close { $0.name == TargetFence.name } }
    }

    private func commit(_ entry: ClusterCommand) {
        if let late = lateEntry.take(), world.hasQuorum, world.chance(2) { world.apply(late) }
        guard reachesLeader, !isSlow || world.chance(2) else {
            if world.chance(2) { lateEntry = entry }
            world.whenLogWorks(after: world.number(in: 0...4_000)) { [self] in
                if lateEntry == entry { world.apply(lateEntry.take()!) }
            }
            return answer(.committed(hasAnswered: false), after: 2_000)
        }
        world.apply(entry)
        after(delay) { [unowned self] in
            if reachesLeader { updateView() }
            answer(.committed(hasAnswered: reachesLeader), after: reachesLeader ? 0 : 2_000)
        }
    }

    /// Each server answers at a moment of its own.
    private func ask(
        _ addresses: [ImportAddress], _ effect: @escaping (ModelServer) -> Void = { _ in },
        then take: @escaping ([SourceReport?]) -> CopyAnswer
    ) {
        var reports = [SourceReport?](repeating: nil, count: addresses.count)
        var longest: Int64 = 0
        for (index, address) in addresses.enumerated() {
            let delay = delay
            let timesOut = isSlow && world.chance(6)
            longest = max(longest, timesOut ? 2_000 : delay)
            world.after(delay) { [model = world.model] in
                if let server = model.server(at: address.port) { effect(server) }
                if !timesOut { reports[index] = model.report(at: address) }
            }
        }
        after(longest + world.number(in: 10...20)) { [unowned self] in
            answer(take(reports), after: 0)
        }
    }

    private func poll(_ known: SourceTopology) {
        var topology = known
        let sentinels = world.model.sentinels
        topology.update(sentinels: sentinels)
        ask(topology.addresses) { .polled($0.compactMap(\.self), sentinels: sentinels) }
    }

    private func pause(_ addresses: [ImportAddress], for time: Int64) {
        world.note("pause of \(time) ms on \(addresses)")
        let effect = { [self] (server: ModelServer) in
            server.pausedUntil = max(server.pausedUntil, world.time + time)
            world.check(pauseOf: time, by: self)
        }
        ask(addresses, effect) { reports in
            guard let index = reports.firstIndex(where: { $0 == nil }) else {
                return .paused(.success(reports.compactMap(\.self)))
            }
            return .paused(.failure(.notReached(addresses[index], "no response")))
        }
    }

    private func inspect(_ known: SourceTopology) -> Result<Inspection, ImportError> {
        var topology = known
        if !world.setup.isExport { fence() }
        topology.update(sentinels: world.model.sentinels)
        for _ in 0..<4 where !isSlow || !world.chance(3) {
            topology.update(topology.addresses.compactMap(world.model.report))
            guard let primaries = topology.primaryReports else { continue }
            let subject: Inspection.Subject =
                world.setup.isExport
                ? .target(
                    topology, ExportTarget(primaries, databaseCount: world.commonDatabaseCount))
                : .source(topology, world.setup.abilities)
            return .success(Inspection(subject, keyCount: world.cluster.count))
        }
        return .failure(.notReached(topology.missingAddress, "no response"))
    }
}
