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
    let service: ClusterService
    let about: ControlAPI.Settings.About
    let topology: PreparedTopology
    let metrics: MetricsCollector

    /// Long polls end before the connection's deadline, and before common proxies lose patience.
    static let waitLimit = Duration.seconds(60)
    private static let waitDeadline = Duration.seconds(75)
    /// Ten thousand nodes are a megabyte or two of state; base64 takes a third more.
    private static let snapshotLimit = 8 << 20
    /// Enough for 16,384 ranges of one slot each, as JSON objects with much white space.
    static let rangesLimit = 2 << 20

    /// The route table.
    var router: Router {
        var router = Router()
        addReads(to: &router)
        addChanges(to: &router)
        addImports(to: &router)
        addSetAside(to: &router)
        addProbes(to: &router)
        return router
    }

    private func addReads(to router: inout Router) {
        router.on(.get, "/v1/cluster", "getCluster", choosing: reading(getCluster))
        router.on(.get, "/v1/cluster/config", "getConfig", choosing: reading(getConfig))
        router.on(.get, "/v1/cluster/pauses/{scope}", "getPause", choosing: reading(getPause))
        router.on(
            .get, "/v1/topology", "getTopology", prepared: preparedTopology,
            choosing: reading(getTopology))
        router.on(.get, "/v1/nodes", "listNodes", choosing: reading(listNodes))
        router.on(.get, "/v1/nodes/{id}", "getNode", choosing: reading(getNode))
        router.on(.get, "/v1/shards", "listShards", choosing: reading(listShards))
        router.on(.get, "/v1/shards/{id}", "getShard", choosing: reading(getShard))
        router.on(
            .get, "/v1/shards/{id}/replication", "getShardReplication",
            immediate: getShardReplication)
        router.on(
            .get, "/v1/shards/{id}/failover_preview", "getSuccessors",
            choosing: reading(getSuccessors))
        router.on(.get, "/v1/failovers", "listFailovers", choosing: reading(listFailovers))
        router.on(.get, "/v1/failovers/{id}", "getFailover", choosing: reading(getFailover))
        router.on(.get, "/v1/migrations", "listMigrations", choosing: reading(listMigrations))
        router.on(.get, "/v1/migrations/{id}", "getMigration", choosing: reading(getMigration))
        router.on(
            .get, "/v1/migrations/{id}/slots", "getMigrationSlots",
            choosing: reading(getMigrationSlots))
        router.on(.get, "/v1/imports/{id}", "getImport", choosing: reading(getImport))
        router.on(.get, "/v1/slots", "listSlots", choosing: reading(listSlots))
        router.on(.get, "/v1/slots/stats", "listSlotStatistics", immediate: listSlotStatistics)
        router.on(.get, "/v1/slots/{slot}", "getSlot", choosing: reading(getSlot))
        router.on(.get, "/v1/slots/{slot}/keys", "listSlotKeys", immediate: listSlotKeys)
        router.on(.get, "/v1/keyslot", "getKeySlot", choosing: reading(getKeySlot))
        router.on(.get, "/v1/raft", "getRaft", immediate: getRaft)
        router.on(
            .get, "/v1/raft/snapshots/latest", "getSnapshot", choosing: reading(getSnapshot))
        router.on(.get, "/v1/gossip/members", "listGossipMembers", immediate: listGossipMembers)
        router.on(.get, "/v1/events", "watchEvents", immediate: watchEvents)
        router.on(.get, "/v1/operations", "listOperations", choosing: reading(listOperations))
        router.on(
            .get, "/v1/operations/{id}", "getOperation", deadline: Self.waitDeadline,
            choosing: reading(getOperation))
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
            .post, "/v1/nodes", "addNode", body: .json(limit: 4 * 1024),
            deadline: Self.waitDeadline, deferred: addNode)
        router.on(.delete, "/v1/nodes/{id}", "removeNode", deferred: removeNode)
        router.on(
            .post, "/v1/nodes/{id}/drain", "drainNode", deadline: Self.waitDeadline,
            deferred: drainNode)
        router.on(
            .patch, "/v1/nodes/{id}", "updateNode", body: .json(limit: 4 * 1024),
            deferred: updateNode)
        router.on(
            .put, "/v1/cluster/pauses/{scope}", "pauseAutomation", body: .json(limit: 4 * 1024),
            deferred: pauseAutomation)
        router.on(
            .delete, "/v1/cluster/pauses/{scope}", "resumeAutomation", deferred: resumeAutomation)
        router.on(
            .post, "/v1/failovers/{id}/acknowledge", "acknowledgeFailover",
            deferred: acknowledgeFailover)
        router.on(
            .post, "/v1/shards/{id}/verify", "verifyShard", deadline: Self.waitDeadline,
            deferred: verifyShard)
        router.on(
            .put, "/v1/nodes/{id}/replication", "setReplication", body: .json(limit: 4 * 1024),
            deferred: setReplication)
        router.on(
            .post, "/v1/shards/{id}/failovers", "startFailover", body: .json(limit: 4 * 1024),
            deadline: Self.waitDeadline, deferred: startFailover)
        router.on(
            .post, "/v1/migrations", "startMigration", body: .json(limit: Self.rangesLimit),
            deadline: Self.waitDeadline, deferred: startMigration)
        router.on(
            .patch, "/v1/migrations/{id}", "updateMigration", body: .json(limit: 4 * 1024),
            deferred: updateMigration)
        router.on(
            .post, "/v1/migrations/{id}/{action}", "controlMigration", deferred: controlMigration)
        router.on(
            .post, "/v1/rebalances", "startRebalance", body: .json(),
            deadline: Self.waitDeadline, deferred: startRebalance)
        router.on(.delete, "/v1/cluster/join", "withdrawJoin", deferred: withdrawJoin)
        router.on(
            .get, "/v1/cluster/feature_level", "getFeatureLevel", deferred: getFeatureLevel)
        router.on(
            .put, "/v1/cluster/feature_level", "setFeatureLevel", body: .json(limit: 4 * 1024),
            deferred: setFeatureLevel)
        router.on(
            .patch, "/v1/cluster/config", "updateConfig", body: .json(limit: 4 * 1024),
            deferred: updateConfig)
        router.on(
            .post, "/v1/operations/{id}/cancel", "cancelOperation", deferred: cancelOperation)
        router.on(
            .put, "/v1/raft/members/{id}/voting", "setVoting", body: .json(limit: 4 * 1024),
            deferred: setVoting)
        router.on(
            .post, "/v1/raft/leader_transfers", "transferLeadership",
            body: .json(limit: 4 * 1024), deferred: transferLeadership)
        router.on(
            .put, "/v1/slots/assignments", "assignSlots", body: .json(limit: Self.rangesLimit),
            deferred: assignSlots)
        router.on(.delete, "/v1/slots/assignments", "unassignSlots", deferred: unassignSlots)
    }

    private func addSetAside(to router: inout Router) {
        router.on(.get, "/v1/set_aside", "listSetAside", deferred: listSetAside)
        router.on(.delete, "/v1/set_aside/{id}", "removeSetAside", deferred: removeSetAside)
    }

    private func addImports(to router: inout Router) {
        router.on(
            .post, "/v1/cluster/import", "startImport", body: .json(limit: 4 * 1024),
            deadline: Self.waitDeadline, deferred: startImport)
        router.on(
            .post, "/v1/imports/{id}/cutover", "cutOverImport", deadline: Self.waitDeadline,
            deferred: cutOverImport)
    }

    private func addProbes(to router: inout Router) {
        router.on(.get, "/livez", "getLiveness", immediate: getLiveness)
        router.on(.get, "/readyz", "getReadiness", immediate: getReadiness)
        router.on(.get, "/role/primary", "getPrimaryRole", immediate: getPrimaryRole)
        router.on(.get, "/role/replica", "getReplicaRole", immediate: getReplicaRole)
        router.on(.get, "/role/leader", "getLeaderRole", immediate: getLeaderRole)
        router.on(.get, "/version", "getVersion", immediate: getVersion)
        router.on(.get, "/metrics", "getMetrics", immediate: getMetrics)
        router.on(.get, "/openapi.json", "getOpenAPI", immediate: getOpenAPI)
    }
}

// MARK: What the operations share

extension ControlHandlers {
    /// Asks the service, and says its errors in the words of HTTP.
    func asking<Answer>(
        _ work: () async throws(ClusterError) -> Answer
    ) async throws(Problem) -> Answer {
        do { return try await work() } catch { throw problem(error) }
    }

    /// Makes a change, or tells with `dry_run` what it would do; either only on the state that
    /// `If-Match` names.
    ///
    /// - Parameters:
    ///   - subject: The object whose revision `If-Match` is compared with.
    ///   - reply: The reply to a change that was made.
    func change(
        _ subject: Precondition.Subject, by request: HTTPRequest, isDryRun: Bool,
        plan: (ClusterView) throws(ClusterError) -> ChangePlan,
        make: (Precondition?) async throws(ClusterError) -> Void,
        reply: (Reading) throws(Problem) -> HTTPResponse
    ) async throws(Problem) -> HTTPResponse {
        let condition = try condition(in: request, of: subject)
        if isDryRun {
            let reading = try await planningBasis(condition)
            return try self.plan(from: reading) { () throws(ClusterError) in
                try plan(reading.view)
            }
        }
        try await asking { () throws(ClusterError) in try await make(condition) }
        return try reply(localReading)
    }

    /// Starts an operation, and waits for its end if that is asked for; or tells with `dry_run`
    /// what it would do. Both closures get the `Idempotency-Key`.
    func start(
        by request: HTTPRequest,
        plan: (ClusterView, String?) async throws(ClusterError) -> ChangePlan,
        begin: (String?) async throws(ClusterError) -> Job
    ) async throws(Problem) -> HTTPResponse {
        let query = try request.query("dry_run", "wait")
        let wait = try wait(query)
        let key = request.headers["Idempotency-Key"]
        if try query.flag("dry_run") {
            let reading = try await planningBasis(nil)
            let planned = try await asking { () throws(ClusterError) in
                try await plan(reading.view, key)
            }
            return try reply(PlanDocument(planned), from: reading)
        }
        let job = try await asking { () throws(ClusterError) in try await begin(key) }
        return try await accepted(job, wait)
    }

    /// The reply to a dry run.
    func plan(
        from reading: Reading, _ plan: () throws(ClusterError) -> ChangePlan
    ) throws(Problem) -> HTTPResponse {
        let planned: ChangePlan
        do throws(ClusterError) { planned = try plan() } catch { throw problem(error) }
        return try reply(PlanDocument(planned), from: reading)
    }

    func problem(_ error: ClusterError) -> Problem {
        let view = service.view
        return Problem(error).at(revision: view.state.revision).naming(leader: view.leader?.baseURL)
    }

    /// For a thing that the service layer has no error for.
    func missing(_ detail: String) -> Problem {
        let view = service.view
        return Problem(.notFound, detail).at(revision: view.state.revision)
            .naming(leader: view.leader?.baseURL)
    }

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

/// How fresh a read has to be (DESIGN D8).
enum Consistency: String, Hashable, Sendable, CaseIterable {
    /// The state that this node has applied.
    case local
    /// Everything that was committed when the request came.
    case linearizable
}

/// One view, and what was done to get it.
struct Reading: Sendable {
    let view: ClusterView
    let consistency: Consistency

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
                    switch try read(request, try await confirmedReading()) {
                    case .ready(let response): return response
                    case .later(let work): return try await work()
                    }
                }
            }
        }
    }

    private func confirmedReading() async throws(Problem) -> Reading {
        let view = try await asking { () throws(ClusterError) in
            try await service.linearizableView()
        }
        return Reading(view: view, consistency: .linearizable)
    }

    /// The view at hand.
    var localReading: Reading { Reading(view: service.view.lastKnown, consistency: .local) }

    /// The condition in `If-Match`. The log checks it, so only one of two changes with the same tag
    /// succeeds.
    func condition(
        in request: HTTPRequest, of subject: Precondition.Subject
    ) throws(Problem) -> Precondition? {
        try IfMatch(request)?.condition(of: subject, in: service.view.state.id)
    }

    /// The state that a change is planned on: everything that was committed before its request.
    func planningReading() async throws(Problem) -> Reading {
        let view = try await asking { () throws(ClusterError) in try await service.planningView() }
        return Reading(view: view, consistency: .linearizable)
    }

    /// The state for a dry run. Without a quorum it is the local one, and the reply says so; but
    /// not with `If-Match`, because a node that lags could accept an old tag.
    func planningBasis(_ condition: Precondition?) async throws(Problem) -> Reading {
        guard let condition else {
            guard service.view.leader != nil else { return localReading }
            return (try? await planningReading()) ?? localReading
        }
        let reading = try await confirmedReading()
        if let refusal = reading.view.state.refusal(of: condition) { throw problem(refusal) }
        return reading
    }

    /// A node or shard id out of the path.
    func identifier<Subject>(
        _ type: HexIdentifier<Subject>.Type, in request: HTTPRequest
    ) throws(Problem) -> HexIdentifier<Subject> {
        guard let id = HexIdentifier<Subject>(hex: request.parameter("id")) else {
            throw Problem(parameter: "id", "must be 40 hexadecimal digits")
        }
        return id
    }

    /// The id of an operation out of the path.
    func jobID(in request: HTTPRequest) throws(Problem) -> JobID {
        guard let id = JobID(request.parameter("id")) else {
            throw Problem(parameter: "id", "must be a UUID")
        }
        return id
    }

    /// The name of the client, for the record of a job.
    func origin(of request: HTTPRequest) -> String {
        "rest:\(request.clientAddress.hostDescription)"
    }
}

extension ClusterNode {
    /// Where its API is.
    var baseURL: String {
        "http://" + NodeAddress.authority(address.host, address.httpPort)
    }
}
