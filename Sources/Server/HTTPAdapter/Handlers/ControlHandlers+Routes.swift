// Makes an endpoint of each row of the route table.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import RaftConsensus

extension ControlHandlers {
    /// A router with these routes, in their order.
    func router(of rows: [RouteRow]) -> Router {
        var router = Router()
        for row in rows { add(row, to: &router) }
        return router
    }

    /// A request passes the layers in reverse: long poll, membership, safety headers, catching up,
    /// sharing, forwarding.
    private func add(_ row: RouteRow, to router: inout Router) {
        let executor = row.traits.contains(.monitors) ? monitoringExecutor : readExecutor
        let replies = PreparedRead(of: service, reuse: row.reuse, on: executor)
        var body = HTTPEndpoint.Body.none
        var prepared: (@Sendable () -> HTTPResponse?)?
        var handler: Route.Choosing
        switch row.handler {
        case .now(let answer):
            handler = { request throws(Problem) in .ready(try answer(request)) }
        case .later(let answer):
            handler = { request in .later { () async throws(Problem) in try await answer(request) }
            }
        case .choosing(let answer): handler = answer
        case .read(let read): handler = reading(read)
        case .waitingRead(let read): handler = reading(read)
        case .operations(let kind):
            handler = reading { request, reading throws(Problem) in
                try list(kind, request, reading)
            }
        case .operation(let kind):
            handler = reading { request, reading throws(Problem) -> Route.Answer in
                try read(kind, request, reading)
            }
        case .prepared(let read):
            let isStandalone = row.traits.contains(.standalone)
            prepared = {
                // This reply skips the layers below, and with them the check of membership.
                guard isStandalone || service.view.membership == .member else { return nil }
                return replies.keptResponse(to: [])
            }
            handler = reading { request, reading throws(Problem) -> HTTPResponse in
                try read(request, reading).versioned(by: reading.view)
            }
        case .change(let change, let subject, let accepted):
            body = accepted
            handler = changing(subject, at: row, by: change)
        }
        handler = forwarding(row, handler, sharing: replies)
        if row.traits.contains(.polls) { handler = polls.versioning(handler) }
        if row.isShared { handler = replies.sharing(at: locator(row.node), handler) }
        if row.isBackgroundRead, !row.isShared || row.searchesNode {
            handler = running(handler, on: executor)
        }
        if row.readsOneResource { handler = catchingUpIfNotFound(handler) }
        handler = checkingSafetyHeaders(handler)
        if !row.traits.contains(.standalone) { handler = requiringMembership(handler) }
        if row.traits.contains(.polls) { handler = polls.polling(handler) }
        if row.traits.contains(.waitsForShape) { handler = polls.waitingForShape(handler) }
        let isQuick = row.traits.isDisjoint(with: [.polls, .waits, .waitsForShape])
        let deadline = isQuick ? nil : Self.waitDeadline
        router.on(
            row.method, row.path, row.id, body: body, deadline: deadline, prepared: prepared,
            choosing: handler)
    }

    func running(
        _ handler: @escaping Route.Choosing, on executor: (any TaskExecutor)?
    ) -> Route.Choosing {
        { request in
            .later { () async throws(Problem) in
                try await withTaskExecutorPreference(executor) { () async throws(Problem) in
                    try await handler(request).response
                }
            }
        }
    }

    /// Behind a load balancer, a client reads what it has just created at another node, which may
    /// not have applied the change yet. A 404 would make the client create it again. So the node
    /// first catches up with the leader, if it can reach one.
    private func catchingUpIfNotFound(_ handler: @escaping Route.Choosing) -> Route.Choosing {
        { request in
            .later { () async throws(Problem) in
                let applied = service.view.raft.applied
                do throws(Problem) { return try await handler(request).response } catch {
                    guard error.code == .notFound, service.view.leader != nil else { throw error }
                    _ = try? await service.linearizableReading()
                    guard service.view.raft.applied > applied else { throw error }
                    return try await handler(request).response
                }
            }
        }
    }

    private func checkingSafetyHeaders(_ handler: @escaping Route.Choosing) -> Route.Choosing {
        { request throws(Problem) in
            try request.checkSafetyHeaders()
            return try handler(request)
        }
    }

    private func requiringMembership(_ handler: @escaping Route.Choosing) -> Route.Choosing {
        { request throws(Problem) in
            if service.view.membership == .member { return try handler(request) }
            return .later { () async throws(Problem) in
                try await result(of: await service.requireMembership())
                return try await handler(request).response
            }
        }
    }

    // MARK: Who has the answer

    private func forwarding(
        _ row: RouteRow, _ handler: @escaping Route.Choosing, sharing replies: PreparedRead
    ) -> Route.Choosing {
        var handler = handler
        var timeout = Forwarder.timeout
        var fallback = Forwarder.Fallback.never
        switch row.node {
        case .local: return handler
        case .inQuery: handler = hidingNodeID(from: handler)
        case .leader: fallback = .withoutReply
        case .surveyor(let limit):
            timeout = limit
            fallback = .withoutSuccess
        case .primaryOfShard(let limit): timeout = limit
        case .inPath, .inQueryOrAll, .primaryOfSlot, .primaryOfDatabases: break
        }
        forwarder.serve(row, by: row.isShared ? replies.sharing(at: nil, handler) : handler)
        return forwarder.route(
            row, to: locator(row.node), within: timeout, fallback: fallback, handler)
    }

    private func hidingNodeID(from handler: @escaping Route.Choosing) -> Route.Choosing {
        { request throws(Problem) in
            var request = request
            request.queryItems.removeAll { $0.name == "node_id" }
            return try handler(request)
        }
    }

    private func locator(_ node: RouteRow.Node) -> Forwarder.Locator {
        switch node {
        case .local: return { _ in service.view.selfID }
        case .inPath: return nodeInPath
        case .inQuery, .inQueryOrAll: return nodeInQuery
        case .leader: return leader
        case .surveyor: return surveyor
        case .primaryOfShard: return primaryOfShard
        case .primaryOfSlot: return primaryOfSlot
        case .primaryOfDatabases: return primaryOfDatabases
        }
    }

    private func nodeInQuery(_ request: HTTPRequest) throws(Problem) -> NodeID {
        var own = request
        own.queryItems.removeAll { $0.name != "node_id" }
        let text = try own.query("node_id").text("node_id")
        return try nodeID(ifGiven: text, at: "node_id") ?? service.view.selfID
    }

    private func nodeInPath(_ request: HTTPRequest) throws(Problem) -> NodeID {
        try nodeID(in: request)
    }

    private func leader(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let view = service.view
        return view.leader?.id ?? view.selfID
    }

    /// A read of one node or shard asks few members, and `self` must mean this node.
    private func surveyor(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let view = service.view
        let isNarrow = request.queryItems.contains { $0.name == "node_id" || $0.name == "shard_id" }
        return isNarrow ? view.selfID : view.surveyor
    }

    private func primaryOfShard(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let id = try shardID(in: request)
        guard let shard = localReading.view.state.shards[id] else {
            throw problem(.unknownShard(id))
        }
        return shard.primary
    }

    private func primaryOfSlot(_ request: HTTPRequest) throws(Problem) -> NodeID {
        try primary(of: slot(in: request))
    }

    /// In the keyspace `slots`, the local node knows that there are none.
    private func primaryOfDatabases(_ request: HTTPRequest) throws(Problem) -> NodeID {
        let view = localReading.view
        guard let first = view.state.settings.keyspace.firstDatabase else { return view.selfID }
        return try primary(of: first.slot)
    }

    private func primary(of slot: HashSlot) throws(Problem) -> NodeID {
        guard let primary = localReading.view.state.primary(of: slot) else {
            throw problem(.slotUnassigned(slot))
        }
        return primary.id
    }
}
