// The Redis connections of the whole cluster: who causes the load, and closing them.

package import ClusterEngine
package import EmberCluster

/// The merged answers to a ``ClientQuery``.
package struct ClusterClients: Hashable, Sendable {
    package struct Connection: Hashable, Sendable {
        package let node: NodeID
        package let client: ClientConnection
    }

    package let grouping: Set<ClientQuery.Field>
    /// All open connections that match the filter.
    package let connectionCount: Int
    package let connections: [Connection]
    package let groups: [ClientGroup]
    /// The nodes that have not answered, ascending.
    package let unreported: [NodeID]

    init(_ reports: [NodeID: ClientReport], of nodes: [NodeID], for query: ClientQuery) {
        grouping = query.grouping
        connectionCount = reports.values.reduce(0) { $0 + $1.connectionCount }
        unreported = nodes.filter { reports[$0] == nil }.sorted()
        // The sort is stable, so equal connections stay in the order of their nodes.
        let all = reports.sorted { $0.key < $1.key }.flatMap { node, report in
            report.connections.map { (query.order.value(of: $0.usage), node, $0) }
        }
        connections = all.sorted { $0.0 > $1.0 }.prefix(query.count)
            .map { Connection(node: $1, client: $2) }
        groups = query.first(of: Self.sums(of: reports))
    }

    fileprivate static func sums(of reports: [NodeID: ClientReport])
        -> [ClientGroup.Key: ClientUsage]
    {
        var sums: [ClientGroup.Key: ClientUsage] = [:]
        for group in reports.values.flatMap(\.groups) {
            sums[group.key, default: ClientUsage()].add(group.usage)
        }
        return sums
    }
}

extension ClusterService {
    /// The number of groups that a dry run shows.
    private static let previewCount = 20

    /// Lists or groups the Redis connections of one member, or of all members if `node` is nil.
    package func clients(
        _ query: ClientQuery, of node: NodeID? = nil, in view: ClusterView
    ) async -> ClusterClients {
        let nodes = Self.members(node, in: view)
        guard !query.grouping.isEmpty, nodes.count > 1 else {
            return ClusterClients(await reports(query, of: nodes, in: view), of: nodes, for: query)
        }
        // A group can be small on each node but large in total, so each node sends as many groups
        // as it can.
        var wide = query
        wide.count = ClientQuery.countLimit
        var reports = await reports(wide, of: nodes, in: view)
        // A node that had to truncate its list may have omitted a group that is among the largest
        // overall. Ask such nodes again for exactly those groups.
        let cut = reports.filter { $0.value.groups.count == wide.count }.keys.sorted()
        if !cut.isEmpty {
            wide.keys = wide.first(of: ClusterClients.sums(of: reports)).map(\.key)
            let exact = await self.reports(wide, of: cut, in: view)
            for node in cut { reports[node] = exact[node] }
            let keys = Set(wide.keys)
            for node in reports.keys { reports[node]?.groups.removeAll { !keys.contains($0.key) } }
        }
        return ClusterClients(reports, of: nodes, for: query)
    }

    /// Closes connections of any user, as `CLIENT KILL` does on one node. A repeated request closes
    /// nothing, because the connections that match by then are other ones.
    ///
    /// - Parameter node: Nil for all members.
    /// - Returns: The sum, and the nodes that have not answered, ascending.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for a filter that is too wide.
    package func closeClients(
        _ filter: ClientFilter, of node: NodeID? = nil
    ) throws(ClusterError) -> PlannedChange<(sum: ClosedClients, unreported: [NodeID])> {
        try authorize(.operator)
        guard receipt == nil else { return .unchanged((ClosedClients(), [])) }
        try Self.check(filter, of: node)
        let subject = node.map { "node:\($0)" } ?? "cluster:\(view.state.id)"
        return PlannedChange { view in
            let query = ClientQuery(
                filter, groupedBy: [.host, .name, .user], order: .connections,
                count: Self.previewCount)
            let found = await clients(query, of: node, in: view)
            var plan = ChangePlan(of: ChangeSummary("close_clients", of: subject), in: view)
            if found.connectionCount == 0, found.unreported.isEmpty { plan.steps = [] }
            plan.clients = found
            return plan
        } commit: {
            let result = await close(filter, of: Self.members(node, in: view))
            let count = result.sum.closedCount + result.sum.pendingCount
            // A node that has not answered may still have closed some.
            if count > 0 || !result.unreported.isEmpty {
                let detail = "count=\(count) \(filter.summary)"
                recordChange(ChangeSummary("close_clients", of: subject, detail))
            }
            return result
        }
    }

    private static func check(_ filter: ClientFilter, of node: NodeID?) throws(ClusterError) {
        guard filter.isSpecific else {
            throw .invalidArgument(
                pointer: "",
                message: """
                    select the connections to close by id, address, host, user, min_idle_ms or a \
                    name that is not empty
                    """)
        }
        guard filter.id == nil || node != nil else {
            throw .invalidArgument(
                pointer: "/id",
                message: "requires node_id, because each node numbers its own connections")
        }
    }

    private func close(_ filter: ClientFilter, of nodes: [NodeID]) async
        -> (sum: ClosedClients, unreported: [NodeID])
    {
        let answers = await survey(.closeClients(filter), of: nodes, in: view, width: .max)
        var sum = ClosedClients()
        var unreported: [NodeID] = []
        for node in nodes.sorted() {
            if case .closeClients(let closed) = answers[node] {
                sum.closedCount += closed.closedCount
                sum.pendingCount += closed.pendingCount
            } else {
                unreported.append(node)
            }
        }
        return (sum, unreported)
    }

    private static func members(_ node: NodeID?, in view: ClusterView) -> [NodeID] {
        node.map { [$0] } ?? view.state.nodes.map(\.id)
    }

    private func reports(
        _ query: ClientQuery, of nodes: [NodeID], in view: ClusterView
    ) async -> [NodeID: ClientReport] {
        await survey(.clients(query), of: nodes, in: view).compactMapValues {
            if case .clients(let report) = $0 { report } else { nil }
        }
    }

    /// Answers the query for this node. It runs on the global executor, because all reads of the
    /// API share the caller's thread.
    func ownClients(for query: ClientQuery) async -> ClientReport {
        guard let clients = published.clients else { return ClientReport() }
        return await withTaskExecutorPreference(globalConcurrentExecutor) {
            clients.report(for: query)
        }
    }
}
