// The composition root: the only place that knows the runtime and both adapters. It connects them,
// and fixes the order in which they start and stop.

import APIDocuments
import BusSecurity
import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Glibc
import HTTPAdapter
import HTTPServer
import HostSystem
import Keyspace
import Logging
import NodeRuntime
import ObjectStorage
import RESPAdapter
import TransportSecurity

/// The HTTP and RESP listeners open before the engine starts, because it announces their ports.
struct Node {
    static let version = ReleaseVersion.current

    let settings: NodeSettings
    let tls: TLSContext
    let witness: Witness?
    /// Nil unless systemd has started the node, and waits for its word.
    let systemd: NotifySocket?
    let log: Logger
    let logQueue: LogQueue
    let shutdown = Shutdown()

    /// Throws `CancellationError` if the node must stop while it waits for its directory or ports.
    func run() async throws {
        let descriptors = divideDescriptors()
        let directory = try await shutdown.interrupting {
            try await DataDirectory.claim(settings.dataDirectory, log: log)
        }
        let runtime = try NodeRuntime.open(directory, log: log)
        runtime.published.access.configure(
            hasClusterSecret: settings.protection?.phase == .required)
        let tokens = BootstrapTokens(settings, for: runtime.published.access, log: log)
        runtime.published.requireFullCoverage(settings.requiresFullCoverage)
        runtime.published.serving.allowsReadsWhenDown = settings.allowsReadsWhenDown
        runtime.published.isLoopbackOnly = NodeSettings.isLoopback(settings.bind)
        let keyspace = makeKeyspace()
        let replication = ReplicationService(
            keyspace, backlogByteLimit: settings.backlogByteLimit,
            effects: runtime.published.effects, witness: witness,
            serving: runtime.published.serving, log: log)

        let certificates = CertificateWatch(tls, reportingTo: runtime.published, log: log)
        var ports = BusyPorts(until: shutdown, log: log)
        let api = ControlAPI(httpSettings(descriptors))
        let httpPort = try await ports.wait { try api.start() }
        let service = try makeService(runtime, keyspace, replication)
        service.audit.observe { [log] in log.audit($0) }
        var port = respSettings(descriptors)
        // Before its first view the node does not know its keyspace, and could give wrong errors.
        port.acceptsAtOnce = false
        let resp = try await ports.wait { [port] in
            try await RESPServer.start(port, service: service, keyspace: keyspace, logger: log)
        }
        var listening = NodeListening(
            host: settings.bind, busPort: settings.busPort, announcedHost: settings.announceHost,
            announcedRESPPort: settings.announcePort.map(UInt16.init) ?? resp.port,
            announcedHTTPPort: settings.announceHTTPPort.map(UInt16.init) ?? httpPort,
            announcedBusPort: settings.announceBusPort.map(UInt16.init))
        listening.busStreamLimit = descriptors.bus
        var engine = settings.engine
        engine.tlsPorts = announcedTLSPorts(resp: resp.tlsPort, http: api.tlsPort, listening)
        engine.sentinelPorts = settings.sentinel.announced(resp.sentinelPorts)
        engine.keepsEvents = true
        let address = try await ports.wait { [listening, engine] in
            try await runtime.start(
                listening: listening, settings: engine,
                protection: settings.protection, data: replication, witness: witness)
        }
        resp.beginAccepting()
        try directory.writePorts(address, tls: engine.tlsPorts, sentinel: engine.sentinelPorts)
        let sources = metrics(runtime, resp, service, keyspace, replication)
        api.open(
            service, metrics: sources + [{ certificates.write(to: &$0) }],
            usage: usage(resp, runtime, keyspace, hasKeyFiles: service.persistence != nil))

        let tokenWatch = Task { try? await tokens.watch() }
        defer { tokenWatch.cancel() }
        let work = startLoops(of: service, in: runtime.clusterAtStart)
        let audit = Task { await AuditFlusher(service).run() }
        defer { audit.cancel() }
        await waitForShutdown(of: service, reloading: runtime, certificates)
        for task in work { task.cancel() }
        log.info("stopping")
        await handOver(service, resp)
        await resp.stop(draining: .seconds(2))
        await api.stop(draining: .seconds(2))
        let lost = await replication.stop()
        await runtime.stop()
        guard lost == 0 else { throw UnwrittenKeys(byteCount: lost) }
        log.info("stopped")
    }

    private func makeService(
        _ runtime: NodeRuntime, _ keyspace: NodeKeyspace,
        _ replication: ReplicationService<LockedPartitions>
    ) throws -> ClusterService {
        ClusterService(
            control: runtime, keys: KeyspaceSlotKeys(keyspace, following: runtime.published),
            replicas: replication,
            keyFiles: try runtime.directory.keyFiles(
                of: keyspace, following: runtime.published, log: log),
            persistence: try recoverKeys(for: replication, of: runtime),
            imports: runtime.directory.imports(tls: tls, log: log),
            exports: KeyExports(YieldingSource(keyspace)), store: keyspace,
            archive: settings.archive.open(
                stream: replication.primaryStream, dataDirectory: settings.dataDirectory))
    }

    /// The service's own work, which ends before the node hands over.
    private func startLoops(of service: ClusterService, in first: ClusterID) -> [Task<Void, Never>]
    {
        [
            Task { await UploadStarter(service).run() }, Task { await Autopilot(service).run() },
            Task { await MaintenanceGranter(service).run() }, Task { await service.runArchive() },
            Task { await ShardRecoveryRunner(service).run() },
            Task { await UsageSampler(service).run() },
            Task { [log, engine = settings.engine] in
                await warnOfIgnoredDurability(in: engine, of: service, log)
            },
            Task { [log, engine = settings.engine] in
                await warnOfJoinedAsyncCluster(after: first, in: engine, of: service, log)
            },
            Task { [log] in await KeyOriginReporter(service).run { Self.warn(of: $0, log) } },
            Task { [log] in await Self.reportUncleanRestart(to: service, log) },
        ]
    }

    private static func reportUncleanRestart(to service: ClusterService, _ log: Logger) async {
        await UncleanRestartReporter(service).run(
            onRestart: { warn(of: $0, log) },
            onFailure: { error in
                log.warning(
                    "cannot record the possible loss of writes in the cluster; retrying",
                    metadata: ["error": "\(error)"])
            })
    }

    private static func warn(of restart: UncleanRestart, _ log: Logger) {
        log.warning(
            """
            this node's shard may have lost acknowledged writes, because the node has restarted \
            from files that were not flushed or were damaged
            """,
            metadata: ["shard_id": "\(restart.id)"])
    }

    private static func warn(of restart: EmptyRestart, _ log: Logger) {
        log.error(
            """
            this node's shard has restarted empty, and its former keys are lost; restore a backup, \
            or dismiss the finding shard_restarted_empty
            """,
            metadata: ["shard_id": "\(restart.shard)", "slots": "\(restart.slots.count)"])
    }

    /// Where there is no plain port, the node's address already has the one with TLS.
    private func announcedTLSPorts(
        resp: UInt16?, http: UInt16?, _ listening: NodeListening
    ) -> TLSPorts? {
        guard let resp, let http else { return nil }
        return TLSPorts(
            resp: settings.tlsPort == nil
                ? listening.announcedRESPPort : settings.announceTLSPort.map(UInt16.init) ?? resp,
            http: settings.httpTLSPort == nil
                ? listening.announcedHTTPPort
                : settings.announceHTTPTLSPort.map(UInt16.init) ?? http)
    }

    private func tlsListening(separatePort: Int?) -> TLSListening? {
        guard settings.tls.certificateFile != nil else { return nil }
        return TLSListening(tls, separatePort: separatePort.map(UInt16.init))
    }

    /// Has a replica take over first, so that clients are redirected and lose nothing.
    private func handOver(_ service: ClusterService, _ resp: RESPServer) async {
        let start = service.now()
        let handover = await within(Self.handoverLimit, or: .failed(.outcomeUnknown)) {
            await service.handOver(within: Self.handoverLimit)
        }
        let time = start.duration(to: service.now())
        switch handover {
        case .notNeeded: break
        case .done(let primary):
            log.info(
                "shard handed over",
                metadata: ["primary": "\(primary)", "ms": "\(time.wholeMilliseconds)"])
            await resp.waitUntilQuiet(for: .milliseconds(200), within: .seconds(2))
        case .failed(let error):
            log.warning(
                "handover to a replica failed; the shard's slots are temporarily unavailable",
                metadata: ["reason": "\(error)", "ms": "\(time.wholeMilliseconds)"])
        }
    }

    /// Supervisors kill a process that takes long to stop, many after ten seconds.
    private static let handoverLimit = Duration.seconds(5)

    /// Nil when the keys are in memory only.
    private func recoverKeys(
        for replication: ReplicationService<LockedPartitions>, of runtime: NodeRuntime
    ) throws -> (any KeyPersistence)? {
        if settings.persistence != .off {
            let flushing = settings.persistence.flatMap(PersistenceStatus.Flushing.init)
            return try replication.keep(
                in: runtime.directory, flushing, acceptsLoss: settings.repairsKeys)
        }
        if let name = try runtime.putKeysAside() {
            log.warning(
                "ignoring the data on disk because persistence is disabled",
                metadata: ["moved_to": "\(settings.dataDirectory)/\(name)"])
        }
        return nil
    }

    /// Long enough for a node to start and to join its cluster.
    private static let startTime = Duration.seconds(5)

    /// Reads secrets and certificates again at every SIGHUP, until it is time to stop.
    private func waitForShutdown(
        of service: ClusterService, reloading runtime: NodeRuntime, _ certificates: CertificateWatch
    ) async {
        let file = settings.secretFile
        let log = log
        let hasCertificates = !tls.status.certificates.isEmpty
        let interval = Duration.seconds(settings.tlsReloadSeconds)
        let archive = ArchiveWatch(keys: settings.archive.keys, log: log)
        let hasOtherFiles = hasCertificates || settings.archive.keys != nil
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                for await _ in AsyncStream(signals: SIGHUP) {
                    if hasCertificates { certificates.reload(isRequested: true) }
                    archive.reloadKeys(isRequested: true)
                    if file != nil || !hasOtherFiles { reloadSecrets(of: runtime) }
                }
            }
            if service.archive != nil {
                group.addTask { try? await archive.run(following: service) }
            }
            if hasCertificates {
                group.addTask { try? await certificates.run(reloadingEvery: interval) }
            }
            if let systemd { group.addTask { await SystemdNotifier.run(systemd, for: service) } }
            group.addTask {
                try? await runtime.directory.watch(on: runtime.published, log: log) {
                    service.keyFiles.checkDump()
                }
            }
            group.addTask {
                try? await Task.sleep(for: Self.startTime)
                if !Task.isCancelled { ProgramText.release() }
            }
            await shutdown.wait()
            group.cancelAll()
        }
    }

    private func reloadSecrets(of runtime: NodeRuntime) {
        guard let file = settings.secretFile else {
            return log.notice(
                "SIGHUP: no cluster secrets to reload, because --cluster-secret-file is not set")
        }
        do throws(SecretError) {
            let ring = try SecretFile.keyRing(in: file, dataDirectory: settings.dataDirectory) {
                log.warning("\($0)")
            }
            runtime.replaceRing(ring)
            log.notice(
                "cluster secrets reloaded",
                metadata: ["file": "\(file)", "key_ids": .array(ring.ids.map { "\($0)" })])
        } catch {
            log.error(
                "cannot reload the cluster secrets; keeping the previous secrets",
                metadata: ["error": "\(error)"])
        }
    }

    private func makeKeyspace() -> NodeKeyspace {
        var generator = SystemRandomNumberGenerator()
        let seed = HashSeed(low: generator.next(), high: generator.next())
        return NodeKeyspace(
            LockedPartitions(seed: seed, measuresHolds: settings.resp.measuresPartitionHolds))
    }

    /// Divides the file descriptors. Each client needs one, and the log, the bus and the probes
    /// must always have some.
    private func divideDescriptors() -> DescriptorBudget {
        let limit = DescriptorBudget.raiseLimit()
        let clients = settings.resp.connectionLimit
        let http = settings.http.connectionLimit
        let budget = DescriptorBudget(
            limit: limit, clients: clients, http: http, archive: archiveDescriptors)
        if budget.clients < clients || budget.http < http {
            log.warning(
                "connection limits were reduced; raise the open file limit (ulimit -n)",
                metadata: [
                    "descriptors": "\(limit)", "max_clients": "\(budget.clients)",
                    "http_connections": "\(budget.http)",
                ])
        }
        return budget
    }

    private var archiveDescriptors: Int {
        settings.archive.location == nil ? 0 : S3Store.descriptorLimit
    }

    private func httpSettings(_ descriptors: DescriptorBudget) -> ControlAPI.Settings {
        var server = settings.http
        server.host = settings.bind
        server.port = UInt16(settings.httpPort)
        server.tls = tlsListening(separatePort: settings.httpTLSPort)
        server.connectionLimit = descriptors.http
        var observer = HTTPServerObserver()
        let log = log
        observer.complained = { log.debug("http: \($0)") }
        observer.cut = { cuts in
            log.warning(
                "http connections dropped: clients are too slow or hold too many connections",
                metadata: [
                    "idle": "\(cuts.idle)", "slow": "\(cuts.slow)", "refused": "\(cuts.refused)",
                ])
        }
        observer.served = { record in
            log.debug(
                "http request",
                metadata: [
                    "method": "\(record.method.rawValue)", "path": "\(record.path)",
                    "status": .stringConvertible(record.status),
                    "request_id": "\(record.requestID)",
                    "client": "\(record.clientAddress)",
                ])
        }
        var api = ControlAPI.Settings(
            about: .init(version: Self.version, commit: BuildCommit.ofThisProgram), server: server,
            observer: observer)
        api.log = logQueue.recent
        api.allowedHosts = settings.httpHosts
        api.hasPublicMetrics = settings.hasPublicMetrics
        api.readExecutor = BackgroundExecutor(name: "api-reads", threadCount: 1)
        api.monitoringExecutor = BackgroundExecutor(name: "api-monitoring", threadCount: 1)
        api.ownHosts = [settings.bind, settings.announceHost]
        return api
    }

    private func respSettings(_ descriptors: DescriptorBudget) -> RESPServerSettings {
        var resp = settings.resp
        resp.host = settings.bind
        resp.port = UInt16(settings.port)
        resp.tls = tlsListening(separatePort: settings.tlsPort)
        resp.sentinelPort = settings.sentinel.port.map(UInt16.init)
        resp.sentinelTLSPort = settings.sentinel.tlsPort.map(UInt16.init)
        resp.reservedConnections = descriptors.reserve
        resp.connectionCapacity = { [http = descriptors.http, archive = archiveDescriptors] in
            let limit = DescriptorBudget.raiseLimit()
            return DescriptorBudget(limit: limit, clients: .max, http: http, archive: archive)
                .clients
        }
        resp.replyByteLimit = max(1 << 20, resp.heldInputLimit)
        resp.leaseLength = settings.engine.leaseLength
        resp.version = Self.version
        resp.commit = BuildCommit.ofThisProgram
        resp.stopNode = { _ = kill(getpid(), SIGTERM) }
        return resp
    }
}

/// The node has stopped with writes that its disk did not take.
private struct UnwrittenKeys: Error, CustomStringConvertible {
    let byteCount: UInt64

    var description: String {
        """
        stopped without saving the last \(byteCount) bytes of writes, because the disk is \
        full; this node acknowledged none of them. Free some space before the next start
        """
    }
}

/// The result of the work, or `late` when the time is over. The work may go on then.
private func within<Result: Sendable>(
    _ limit: Duration, or late: Result, _ work: @escaping @Sendable () async -> Result
) async -> Result {
    let (results, continuation) = AsyncStream.makeStream(of: Result.self)
    let worker = Task { continuation.yield(await work()) }
    let timer = Task {
        try? await Task.sleep(for: limit)
        continuation.yield(late)
    }
    defer {
        worker.cancel()
        timer.cancel()
    }
    for await result in results { return result }
    return late
}
