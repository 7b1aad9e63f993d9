// Starts, runs and ends the process of a node. `NodeDriver` carries out its turns, as in the
// runtime.

import ClusterEngine
import ClusterService
import DataPath
import DurableLog
import EmberCluster
import KeyStorage
import NodeDriver
import RaftConsensus
import ShardReplication
import WireCodec

extension World {
    // MARK: Starting

    /// Starts a process on what the disk holds.
    func start(_ node: SimNode) {
        guard node.process == nil, node.brokenBy == nil else { return }
        node.volume.operationsUntilCrash = nil
        do {
            let stored = try NodeStore.identify(
                on: node.volume, at: node.place, knowing: node.highestLevel, using: &node.random)
            let opened = try NodeStore.openLog(
                on: node.volume, generation: stored.identity.generation)
            let plan = plan.drawn(forProcessOf: node)
            var settings = plan.settings
            settings.featureLevels = FeatureLevel.simulated.filter { $0 <= node.highestLevel }
            settings.durability = storage.hasPromises ? .sync : .async
            settings.zone = zone(of: node)
            settings.forming.founders = founders(of: node)
            if let hosts = plan.autopilot?.hosts { settings.hostLabel = hosts[node.index] }
            let engine = try ClusterEngine(
                stored, at: node.place, address: node.address,
                recovered: opened.recovered.state(of: stored.identity),
                hasForgotten: opened.recovered.isLost,
                snapshotBytes: snapshotBytes(
                    opened.recovered.snapshot, of: stored.identity.node, at: node),
                settings: settings,
                seed: node.random.next(), now: node.clock.now(at: time),
                wallClock: node.clock.wallMilliseconds(at: time))
            let store = NodeStore(
                files: node.volume, log: opened.log, generation: stored.identity.generation)
            let process = try SimProcess(
                stored, engine: engine, store: store, seed: node.random.next(),
                plan: plan, dataThread: SimDataThread(of: node, in: self)
            ) { keys throws(AppendOnlyLogError) in
                guard var persistence = storage.persistence else { return nil }
                if plan.hasOwnSettings {
                    persistence = node.settingsRandom.pick(PersistenceStatus.Flushing.allCases)
                }
                node.volume.keys.capacity = plan.keyDiskByteCount
                let option = storage.option(for: persistence, of: node, in: plan)
                return try SimAppendOnlyLogThread(option, for: keys, of: node, in: self)
            }
            if plan.clients.users > 0 { process.published.access.configure(hasClusterSecret: true) }
            if storage.isSynchronous { attachReplicas(to: process) }
            if plan.clients.hasMessages {
                process.messageThread = SimMessageThread(of: node, process, in: self)
            }
            node.process = process
            openArchive(at: node, process)
            openQuestions(at: node)
            startAutopilot(at: node)
            startMaintenances(at: node)
            observeBacklog(of: node, process)
            observeEvictions(of: node, process)
            schedule(.thread(.expire), for: node, at: time)
            node.identity = stored.identity
            trace(.started, node, stored.boot.epoch) {
                "started, boot \(stored.boot), \(opened.recovered.repairs)"
            }
            for checker in checkers {
                checker.started(node, from: opened.recovered, in: self)
            }
            node.acceptsKeyLoss = false
            beginLoading(node, process)
            guard node.process === process else { return }
            tick(node)
            // The first turn publishes the state on disk before any client can ask.
            if process.isTurnDue { takeTurn(of: node) }
        } catch {
            couldNotStart(node, error)
        }
    }

    /// Starts the next process after the delay, in nanoseconds, unless another has run by then. The
    /// default is the delay of a supervisor.
    func scheduleStart(of node: SimNode, after delay: Int64 = 500_000_000) {
        schedule(.start(node.processID), at: time + delay)
    }

    /// The state in the snapshot, as the process understands it.
    private func snapshotBytes(
        _ snapshot: SnapshotToInstall?, of id: NodeID, at node: SimNode
    ) throws(WireError) -> [UInt8]? {
        guard node.misreadsTopology, let snapshot else { return snapshot?.bytes }
        var state = try ClusterState(wireBytes: snapshot.bytes)
        _ = state.apply(.unassignSlots(state.slots(servedBy: id), from: nil), at: state.revision)
        node.misreadsTopology = false
        node.isMisled = true
        return state.wireBytes
    }

    private func couldNotStart(_ node: SimNode, _ error: any Error) {
        trace(.stopped, node, 1) { "could not start: \(error)" }
        var cause = error as? LogError
        switch error as? AppendOnlyLogError {
        case .disk(let inner): cause = inner
        case .damaged where node.hadKeyDamage, .missing where node.hadKeyDamage:
            // The operator reads the message.
            node.acceptsKeyLoss = true
            return scheduleStart(of: node)
        default: break
        }
        switch cause {
        case .diskFull, .disk:
            // A supervisor tries again, and the device may have recovered.
            scheduleStart(of: node)
        case .unknownLevel where attacker != nil:
            // Members that lie can have the level raised early. An older binary refuses to start
            // then, as it should.
            node.brokenBy = "\(error)"
        default:
            node.brokenBy = "\(error)"
            if !node.isRotten {
                fail(
                    .restartFails, "\(describe(node)) does not recover from a plain crash: \(error)"
                )
            }
        }
    }

    // MARK: Ending

    enum Ending {
        /// The process alone: what it wrote is with the kernel.
        case killed
        /// The machine too: what is not flushed may be gone.
        case powerLost
        /// It had said goodbye.
        case stopped
    }

    func end(_ node: SimNode, _ ending: Ending) {
        guard let process = node.process else { return }
        trace(.stopped, node, 0) { "\(ending)" }
        if ending == .killed, plan.hasWitness { reportDeath(of: node, process) }
        if ending == .stopped { process.keyDisk?.stop() }
        // The last flush has failed, and ended the process.
        guard node.process === process else { return }
        if ending != .stopped {
            process.logWriter.interrupt {
                node.volume.operationsUntilCrash = storage.drawLastOperations()
            }
        }
        if let start = process.startOfLoss(by: ending) { node.keyLosses.append(start...time) }
        if ending == .powerLost {
            if node.volume.keys.hasUnflushedOverwrite { counters.cutOverwrites += 1 }
            storage.cutPower(of: node.volume)
            node.reboot()
        }
        dropDataLinks(of: node, isSilent: ending == .powerLost)
        node.process = nil
        node.bootCount += 1
        node.isPaused = false
        let backlog = node.backlog
        node.backlog = []
        for event in backlog {
            switch event {
            case .process(_, let event): abandon(event)
            case .request(let request, _): answer(request, .notServed)
            // A message link has no timeout of its own, so it needs the answer of the kernel.
            case .dataAccept(let end, _) where end.carriesMessages: schedule(event, at: time)
            case .data(let link, let side) where link[side].carriesMessages:
                schedule(event, at: time)
            default: break
            }
        }
        dropLinks(of: node)
        for answer in process.calls.removeAll() { answer.resume(returning: Self.gone) }
        for task in process.dataThread.archiveCalls.removeAll() { task.dismiss() }
        for reply in process.held.removeAll() { answer(reply.request, .closed) }
        for request in process.blocked.requests { answer(request, .closed) }
        process.published.close()
        for checker in checkers { checker.ended(node, in: self) }
    }

    private func reportDeath(of node: SimNode, _ process: SimProcess) {
        guard let deathNotice = process.engine.deathNotice else { return }
        let packet = deathNotice.packet(endingAt: process.replicator.store.offset)
        for receiver in deathNotice.receivers {
            for checker in checkers {
                checker.deathReported(packet, to: receiver, byWitnessOf: node, in: self)
            }
            send(packet, from: node, to: receiver, in: process.identity.cluster)
        }
    }

    static let gone = Result<EngineAnswer, ClusterError>.failure(
        .notReady("the process has ended"))

    // MARK: Inputs

    func tick(_ node: SimNode) {
        sampleThreads(of: node)
        node.process?.published.checkWaiters(at: node.clock.now(at: time))
        let milliseconds = node.clock.wallMilliseconds(at: time)
        input(node) { engine, now in engine.tick(at: now, wallClock: milliseconds) }
    }

    /// Gives the engine an input.
    func input(_ node: SimNode, _ body: (inout ClusterEngine, Instant) -> Void) {
        guard let process = node.process else { return }
        body(&process.engine, node.clock.now(at: time))
        counters.steps += 1
        takeTurnSoon(of: node, process)
    }

    /// As in the runtime, inputs that come close together share a turn.
    func takeTurnSoon(of node: SimNode, _ process: SimProcess) {
        guard !process.isTurnDue else { return }
        guard let delay = threads.drawTurnDelay() else { return takeTurn(of: node) }
        process.isTurnDue = true
        schedule(.turn, for: node, at: time + delay)
    }

    func takeTurn(of node: SimNode) {
        guard let process = node.process else { return }
        process.isTurnDue = false
        let ports = SimPorts(world: self, node: node, process: process)
        reportKeyDisk(of: node, process)
        // A simulated load never hangs, so the time stands for its bytes.
        process.engine.keys(haveLoaded: UInt64(time))
        process.engine.replication(isStalled: process.published.effects.isReplicationStalled)
        process.engine.primary(hasLostKeys: process.published.effects.hasPrimaryLostKeys)
        process.engine.clients(have: node.locksClientsOut ? .lockedOut : [])
        let turn = process.engine.takeTurn(
            whileThreadsUse: ports.topologyInUse, offset: ports.streamOffset,
            at: node.clock.now(at: time))
        process.summary = process.engine.summary()
        timings.note(process.summary)
        noteRecovery(at: node, process)
        turn.carryOut(through: ports)
        guard node.process === process else { return }
        reportThread(of: node, process)
        for checker in checkers { checker.stepped(node, in: self) }
    }

    /// A call of the service layer, through the control loop's queue.
    func hand(
        _ call: EngineCall, in cluster: ClusterID?, to process: SimProcess, of node: SimNode,
        _ answer: PendingCalls.Answer
    ) {
        guard node.process === process else { return answer.resume(returning: Self.gone) }
        noteStep(in: call, by: node)
        schedule(.call(call, in: cluster, answer), for: node, at: time)
    }

    func begin(
        _ call: EngineCall, in cluster: ClusterID?, at node: SimNode,
        _ answer: PendingCalls.Answer
    ) {
        guard let process = node.process else { return answer.resume(returning: Self.gone) }
        let id = process.calls.add(call, answer, at: node.clock.now(at: time))
        trace(.call, node, id.rawValue) { "call \(id.rawValue): \(call)" }
        input(node) { engine, now in engine.call(id, call, in: cluster, at: now) }
    }

    // MARK: Disk

    func enqueue(_ tasks: [StoreTask], of node: SimNode, _ process: SimProcess) {
        if process.logWriter.enqueue(tasks) { startDisk(of: node, process) }
    }

    private func startDisk(of node: SimNode, _ process: SimProcess) {
        process.logWriter.begin()
        schedule(.disk, for: node, at: time + node.extraDiskLatency + storage.drawLogLatency())
    }

    /// The disk has done what it was given. A failed flush ends the process, and a full disk is
    /// tried again, as in the product.
    func finishDisk(of node: SimNode) {
        guard let process = node.process else { return }
        let tasks: [StoreTask]
        do {
            tasks = try process.logWriter.finish()
        } catch {
            if error.isRetryable {
                schedule(.disk, for: node, at: time + 200_000_000)
                return setDisk(isFull: true, of: node, process)
            }
            trace(.disk, node, 1) { "the log cannot be written: \(error)" }
            process.logWriter.fail()
            end(node, .killed)
            scheduleStart(of: node)
            return
        }
        trace(.disk, node, UInt64(tasks.count)) { "\(tasks.count) tasks durable" }
        report(tasks, to: node, process)
        setDisk(isFull: false, of: node, process)
        if process.logWriter.canBegin { startDisk(of: node, process) }
    }

    private func setDisk(isFull: Bool, of node: SimNode, _ process: SimProcess) {
        guard process.logWriter.isDiskFull != isFull else { return }
        process.logWriter.isDiskFull = isFull
        trace(.disk, node, isFull ? 2 : 3) { isFull ? "no space left" : "space again" }
        input(node) { engine, now in engine.storage(isFull: isFull, at: now) }
    }

    private func report(_ tasks: [StoreTask], to node: SimNode, _ process: SimProcess) {
        for case .adopt(let stored) in tasks {
            restartStreams(of: process)
            node.identity = stored.identity
        }
        input(node) { engine, now in engine.finished(tasks, at: now) }
    }
}

extension SimProcess {
    /// The next process may lack what was written from this time on; nil if it has everything.
    fileprivate func startOfLoss(by ending: World.Ending) -> Int64? {
        guard let keyDisk else { return 0 }
        let mayLose = replicator.store.persistence != .always
        return mayLose && ending == .powerLost ? keyDisk.flushedTime : nil
    }
}
