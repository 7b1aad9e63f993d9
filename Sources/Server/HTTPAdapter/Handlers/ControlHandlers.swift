// The operations of the API. Each is a function named like the contract's operationId, in the file
// of its resource: it decodes, calls one function of the service layer, and encodes.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import JSONCoding

struct ControlHandlers: Sendable {
    @RequestScoped var service: ClusterService
    let about: ControlAPI.Settings.About
    let polls: LongPolls
    let forwarder: Forwarder
    let metrics: MetricsCollector
    let usage: NodeUsage.Source
    let log: RecentLog

    /// Long polls end before the connection's deadline, and before common proxies time out.
    static let waitLimit = Duration.seconds(60)
    static let waitDeadline = Duration.seconds(75)
    /// Ten thousand nodes are a megabyte or two of state, and functions take up to five more.
    /// Base64 takes a third more.
    static let snapshotLimit = 16 << 20
    /// Enough for 16,384 ranges of one slot each, as JSON objects with much white space.
    private static let rangesLimit = 2 << 20
    /// A request with a few short fields.
    private static let smallBody = HTTPEndpoint.Body.json(limit: 4 * 1024)

    /// The route table.
    var router: Router {
        var router = Router(configuring: configure)
        forwarder.offer(Self.importReport) { request throws(Problem) in
            .ready(try reportImport(request))
        }
        addReads(to: &router)
        addChanges(to: &router)
        addOperationKinds(to: &router)
        addKeyOperations(to: &router)
        addOperations(to: &router)
        addSetAside(to: &router)
        addBackups(to: &router)
        addStatistics(to: &router)
        addKeys(to: &router)
        addUsers(to: &router)
        addFunctions(to: &router)
        addTokens(to: &router)
        addProbes(to: &router)
        addMonitoring(to: &router)
        addPages(to: &router)
        return router
    }

    private func addReads(to router: inout Router) {
        addPrepared("/v1/cluster", "getCluster", getCluster, to: &router)
        router.on(.get, "/v1/cluster/config", "getConfig", choosing: reading(getConfig))
        router.on(.get, "/v1/cluster/pauses", "listPauses", choosing: reading(listPauses))
        router.on(.get, "/v1/cluster/pauses/{scope}", "getPause", choosing: reading(getPause))
        addPrepared("/v1/topology", "getTopology", getTopology, to: &router)
        addPrepared("/v1/nodes", "listNodes", listNodes, to: &router)
        router.on(.get, "/v1/nodes/{id}", "getNode", choosing: reading(getNode))
        router.on(.get, "/v1/nodes/{id}/health", "getNodeHealth", immediate: getNodeHealth)
        router.on(.get, "/v1/nodes/{id}/version", "getNodeVersion", immediate: getNodeVersion)
        addPrepared("/v1/shards", "listShards", listShards, to: &router)
        router.on(.get, "/v1/shards/{id}", "getShard", choosing: reading(getShard))
        router.on(
            .get, "/v1/shards/{id}/replication", "getShardReplication",
            immediate: getShardReplication)
        router.on(
            .get, "/v1/shards/{id}/failover_preview", "getFailoverPreview",
            choosing: reading(getFailoverPreview))
        router.on(
            .get, "/v1/slots/assignments", "listSlotAssignments",
            choosing: reading(listSlotAssignments))
        router.on(.get, "/v1/slots", "listSlots", choosing: reading(listSlots))
        router.on(.get, "/v1/slots/stats", "listSlotStatistics", deferred: listSlotStatistics)
        router.on(.get, "/v1/slots/{slot}", "getSlot", choosing: reading(getSlot))
        router.on(.get, "/v1/slots/{slot}/keys", "listSlotKeys", deferred: listSlotKeys)
        router.on(.get, "/v1/keyslot", "getKeySlot", choosing: reading(getKeySlot))
        router.on(.get, "/v1/raft", "getRaft", immediate: getRaft)
        router.on(.get, "/v1/raft/members", "listRaftMembers", immediate: listRaftMembers)
        router.on(.get, "/v1/raft/members/{id}", "getRaftMember", immediate: getRaftMember)
        router.on(
            .get, "/v1/raft/snapshot", "getSnapshot", choosing: reading(getSnapshot))
        router.on(.get, "/v1/gossip/members", "listGossipMembers", immediate: listGossipMembers)
        router.on(.get, "/v1/audit", "listAuditRecords", choosing: reading(listAuditRecords))
        router.on(.get, "/v1/events", "watchEvents", immediate: watchEvents)
    }

    private func addChanges(to router: inout Router) {
        router.on(
            .post, "/v1/cluster/bootstrap", "bootstrapCluster", body: .json(),
            deadline: Self.waitDeadline, deferred: bootstrapCluster)
        router.on(
            .post, "/v1/cluster/restore", "restoreCluster",
            body: .json(limit: Self.snapshotLimit), deadline: Self.waitDeadline,
            deferred: restoreCluster)
        router.on(
            .post, "/v1/cluster/restore_users", "restoreUsers",
            body: .json(limit: Self.snapshotLimit), deferred: restoreUsers)
        router.on(
            .post, "/v1/nodes", "addNode", body: Self.smallBody,
            deadline: Self.waitDeadline, deferred: addNode)
        router.on(.delete, "/v1/nodes/{id}", "removeNode", deferred: removeNode)
        router.on(
            .patch, "/v1/nodes/{id}", "updateNode", body: Self.smallBody,
            deferred: updateNode)
        router.on(
            .put, "/v1/cluster/pauses/{scope}", "pauseAutomation", body: Self.smallBody,
            deferred: pauseAutomation)
        router.on(
            .delete, "/v1/cluster/pauses/{scope}", "resumeAutomation", deferred: resumeAutomation)
        router.on(
            .post, "/v1/shards/{id}/verify", "verifyShard", deadline: Self.waitDeadline,
            deferred: verifyShard)
        router.on(
            .put, "/v1/nodes/{id}/replication", "setReplication", body: Self.smallBody,
            deferred: setReplication)
        router.on(.delete, "/v1/cluster/join", "withdrawJoin", deferred: withdrawJoin)
        router.on(
            .get, "/v1/cluster/feature_level", "getFeatureLevel", deferred: getFeatureLevel)
        router.on(
            .put, "/v1/cluster/feature_level", "setFeatureLevel", body: Self.smallBody,
            deferred: setFeatureLevel)
        router.on(
            .patch, "/v1/cluster/config", "updateConfig", body: Self.smallBody,
            deferred: updateConfig)
        router.on(
            .put, "/v1/nodes/{id}/voting", "setVoting", body: Self.smallBody,
            deferred: setVoting)
        router.on(
            .post, "/v1/raft/transfer_leadership", "transferLeadership",
            body: Self.smallBody, deferred: transferLeadership)
        router.on(
            .put, "/v1/slots/assignments", "assignSlots", body: .json(limit: Self.rangesLimit),
            deferred: assignSlots)
        router.on(.delete, "/v1/slots/assignments", "unassignSlots", deferred: unassignSlots)
    }

    private func addSetAside(to router: inout Router) {
        router.on(.get, "/v1/set_aside", "listSetAside", deferred: listSetAside)
        router.on(.delete, "/v1/set_aside/{id}", "removeSetAside", deferred: removeSetAside)
    }

    /// An operation is made and read in the collection of its kind.
    private func addOperationKinds(to router: inout Router) {
        router.on(
            .post, "/v1/failovers", "startFailover", body: Self.smallBody,
            deadline: Self.waitDeadline, deferred: startFailover)
        router.on(.get, "/v1/failovers", "listFailovers", choosing: reading(listFailovers))
        router.on(
            .get, "/v1/failovers/{id}", "getFailover", deadline: Self.waitDeadline,
            choosing: reading(getFailover))
        router.on(
            .post, "/v1/failovers/{id}/acknowledge", "acknowledgeFailover",
            deferred: acknowledgeFailover)
        router.on(
            .post, "/v1/migrations", "startMigration", body: .json(limit: Self.rangesLimit),
            deadline: Self.waitDeadline, deferred: startMigration)
        router.on(.get, "/v1/migrations", "listMigrations", choosing: reading(listMigrations))
        router.on(
            .get, "/v1/migrations/{id}", "getMigration", deadline: Self.waitDeadline,
            choosing: reading(getMigration))
        router.on(
            .post, "/v1/rebalances", "startRebalance", body: .json(limit: Self.rangesLimit),
            deadline: Self.waitDeadline, deferred: startRebalance)
        router.on(
            .post, "/v1/drains", "startDrain", body: Self.smallBody, deadline: Self.waitDeadline,
            deferred: startDrain)
        router.on(
            .post, "/v1/imports", "startImport", body: .json(limit: Self.rangesLimit),
            deadline: Self.waitDeadline, deferred: startImport)
        router.on(
            .put, "/v1/imports/{id}/data", "uploadImportData",
            body: .bytes(limit: UploadDocument.pieceByteLimit), deferred: uploadImportData)
        router.on(.get, "/v1/rebalances", "listRebalances", choosing: reading(listRebalances))
        router.on(
            .get, "/v1/rebalances/{id}", "getRebalance", deadline: Self.waitDeadline,
            choosing: reading(getRebalance))
        router.on(.get, "/v1/drains", "listDrains", choosing: reading(listDrains))
        router.on(
            .get, "/v1/drains/{id}", "getDrain", deadline: Self.waitDeadline,
            choosing: reading(getDrain))
        router.on(.get, "/v1/imports", "listImports", choosing: reading(listImports))
        router.on(
            .get, "/v1/imports/{id}", "getImport", deadline: Self.waitDeadline,
            choosing: reading(getImport))
    }

    private func addOperations(to router: inout Router) {
        router.on(.get, "/v1/operations", "listOperations", choosing: reading(listOperations))
        router.on(
            .get, "/v1/operations/{id}", "getOperation", deadline: Self.waitDeadline,
            choosing: reading(getOperation))
        router.on(
            .get, "/v1/operations/{id}/slots", "listOperationSlots",
            choosing: reading(listOperationSlots))
        router.on(
            .patch, "/v1/operations/{id}", "updateOperation", body: Self.smallBody,
            deferred: updateOperation)
        router.on(.post, "/v1/operations/{id}/pause", "pauseOperation", deferred: pauseOperation)
        router.on(.post, "/v1/operations/{id}/resume", "resumeOperation", deferred: resumeOperation)
        router.on(
            .post, "/v1/operations/{id}/cutover", "cutOverOperation", deadline: Self.waitDeadline,
            deferred: cutOverOperation)
        router.on(
            .post, "/v1/operations/{id}/cancel", "cancelOperation", deferred: cancelOperation)
    }

    private func addProbes(to router: inout Router) {
        router.on(.get, "/livez", "getLiveness", immediate: getLiveness)
        router.on(.get, "/readyz", "getReadiness", immediate: getReadiness)
        router.on(.get, "/role/primary", "getPrimaryRole", immediate: getPrimaryRole)
        router.on(.get, "/role/replica", "getReplicaRole", immediate: getReplicaRole)
        router.on(.get, "/role/leader", "getLeaderRole", immediate: getLeaderRole)
        router.on(.get, "/version", "getVersion", immediate: getVersion)
        router.on(.get, "/metrics", "getMetrics", immediate: getMetrics)
    }

    private func addMonitoring(to router: inout Router) {
        router.on(.get, "/v1/cluster/problems", "listProblems", deferred: listProblems)
        router.on(.get, "/v1/nodes/{id}/logs", "listNodeLogs", immediate: listNodeLogs)
        router.on(.get, "/v1/nodes/{id}/metrics", "getNodeMetrics", immediate: getNodeMetrics)
        router.on(
            .get, "/v1/discovery/prometheus", "getScrapeTargets",
            immediate: getScrapeTargets)
    }

    private func addStatistics(to router: inout Router) {
        forwarder.offer(Self.usageReport) { request throws(Problem) in
            .ready(try reportUsage(request))
        }
        forwarder.offer(Self.memoryReport) { request throws(Problem) in
            .ready(try reportMemory(request))
        }
        service.published.surveyMemory(with: memory)
        router.on(.get, "/v1/nodes/stats", "listNodeStatistics", deferred: listNodeStatistics)
        router.on(.get, "/v1/slots/weights", "getSlotWeights", deferred: getSlotWeights)
    }

    private func addPages(to router: inout Router) {
        router.on(.get, "/", "getIndex", immediate: getIndex)
        router.on(.get, "/console/{file}", "getConsoleFile", immediate: getConsoleFile)
        router.on(.get, "/docs", "getDocs", immediate: getDocs)
        router.on(.get, "/docs/{file}", "getDocsFile", immediate: getDocsFile)
        router.on(.get, "/openapi.json", "getOpenAPI", immediate: getOpenAPI)
    }
}

// MARK: What the operations share

extension ControlHandlers {
    /// Calls the service, and turns its error into a problem.
    func result<Value>(
        of call: @autoclosure () async throws(ClusterError) -> Value
    ) async throws(Problem) -> Value {
        do { return try await call() } catch { throw problem(error) }
    }

    /// The same for a call that does not wait.
    func value<Value>(of call: @autoclosure () throws(ClusterError) -> Value) throws(Problem)
        -> Value
    {
        do { return try call() } catch { throw problem(error) }
    }

    /// Makes a change, and returns the state that shows it.
    func perform(_ change: ChangeRequest) async throws(Problem) -> Reading {
        try await result(of: await service.perform(change))
        return localReading
    }

    /// Starts an operation, and waits for it as long as `wait` asks.
    ///
    /// - Parameter decode: Runs when the query has been checked. A repeat does not need it.
    func submit(
        _ decode: @autoclosure () throws(Problem) -> JobRequest, by request: HTTPRequest
    ) async throws(Problem) -> HTTPResponse {
        let wait = try wait(request.query("wait"))
        if let first = try await result(of: await service.repeatedJob(waiting: wait)) {
            return try accepted(first)
        }
        let job = try decode()
        return try accepted(
            await result(
                of: await service.submit(job, createdBy: origin(of: request), waiting: wait)))
    }

    func problem(_ error: ClusterError) -> Problem { Problem(error).at(service.view) }

    /// For a thing that the service layer has no error for.
    func missing(_ detail: String) -> Problem { Problem(.notFound, detail).at(service.view) }

    /// A reply of this version of the API: JSON, dated with the topology that it shows.
    func reply(
        _ document: some Encodable, status: Int = 200, from reading: Reading,
        taggedBy revision: Revision? = nil, headers: [(name: String, value: String)] = []
    ) throws(Problem) -> HTTPResponse {
        let body: ByteBlock
        do { body = try JSONWriter.write(document) } catch {
            throw Problem(.internalError, "The reply has no JSON form: \(error).")
        }
        let tag = revision.map {
            EntityTag(revision: $0, of: reading.view.state.id, body: body)
        }
        return HTTPResponse(
            status: status, contentType: "application/json", etag: tag?.description,
            headers: reading.headers + headers, body: body)
    }
}

extension Problem {
    /// The same problem, with the revision and the leader of the view.
    func at(_ view: ClusterView) -> Problem {
        var problem = self
        (problem.revision, problem.leader) = (view.state.revision, view.leader?.baseURL)
        return problem
    }
}

extension Reading {
    /// How fresh the reply is; on every reply that shows the committed state.
    var headers: [(name: String, value: String)] {
        var headers = [
            ("X-Revision", String(view.state.revision)),
            ("X-Consistency", view.isStale ? "stale" : consistency.rawValue),
        ]
        if let leader = view.leader { headers.append(("X-Leader", leader.id.description)) }
        return headers
    }
}

extension ControlHandlers {
    /// A read that answers from a view. It runs on the server's thread when the view is at hand.
    typealias Read = @Sendable (HTTPRequest, Reading) throws(Problem) -> HTTPResponse
    /// The same for a read that may have to wait for more than its view.
    typealias WaitingRead = @Sendable (HTTPRequest, Reading) throws(Problem) -> Route.Answer

    func reading(_ read: @escaping Read) -> Route.Choosing {
        reading { request, reading throws(Problem) in .ready(try read(request, reading)) }
    }

    /// Reads from the view that `?consistency=` asks for. Only a linearizable one has to wait.
    func reading(_ read: @escaping WaitingRead) -> Route.Choosing {
        { request throws(Problem) in
            let query = QueryParameters(request.queryItems)
            switch try query.choice("consistency", of: Consistency.self) ?? .local {
            case .local:
                return try read(request, localReading)
            case .linearizable:
                return .later { () async throws(Problem) in
                    let reading = try await result(of: await service.linearizableReading())
                    return try await read(request, reading).response
                }
            }
        }
    }

    var localReading: Reading { service.localReading }

    /// The id of an operation out of the path.
    func jobID(in request: HTTPRequest) throws(Problem) -> JobID {
        guard let id = JobID(request.parameter("id")) else {
            throw Problem(parameter: "id", "must be a UUID")
        }
        return id
    }

    /// The name of the client, for the record of a job.
    func origin(of request: HTTPRequest) -> String {
        let user = (try? caller(of: request))?.principal.name ?? User.defaultName
        return Job.author(port: "rest", user: user, at: request.clientAddress.hostDescription)
    }
}

extension ClusterNode {
    /// Where its API is; with TLS if it has a port for that.
    var baseURL: String {
        (tls == nil ? "http://" : "https://")
            + NodeAddress.authority(address.host, tls?.http ?? address.httpPort)
    }

    /// The same, but a client without TLS gets the plain port if there is one.
    func baseURL(forTLS isTLS: Bool) -> String {
        guard !isTLS, tls?.http != address.httpPort else { return baseURL }
        return "http://" + NodeAddress.authority(address.host, address.httpPort)
    }
}
