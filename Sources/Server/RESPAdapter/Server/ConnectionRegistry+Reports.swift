// What the API learns about the connections of this node, and how it closes them. Everything here
// reads only `ClientInfo`, so it needs no I/O thread. The registry's mutex is held only for a copy
// of the list.

import ClusterService
import EmberCluster
import HostSystem
import NIOCore
import Synchronization

extension ConnectionRegistry: NodeClients {
    /// A connection counts as idle in its group after this time.
    private static let idleTime = Duration.seconds(10)
    /// An I/O thread closes so many connections, and then serves the others for a moment.
    private static let closeBatchLimit = 64

    // MARK: Reports

    /// The groups of connections with the same host, name and user that have caused the most load.
    /// A command that still runs does not count. Call it off the I/O threads, because it takes some
    /// milliseconds with 10,000 connections.
    func busiestGroups(
        by order: ClientQuery.Order = .time, limit: Int, at now: Instant
    ) -> [ClientGroup] {
        let query = ClientQuery(groupedBy: [.host, .name, .user], order: order, count: limit)
        return report(for: query, at: now).groups.filter { order.value(of: $0.usage) > 0 }
    }

    func report(for query: ClientQuery) -> ClientReport { report(for: query, at: NodeClock.now()) }

    func report(for query: ClientQuery, at now: Instant) -> ClientReport {
        let (all, closed) = snapshot
        let open = all.filter { $0.matches(query.filter, at: now) }
        var report = ClientReport()
        report.connectionCount = open.count
        if query.grouping.isEmpty {
            report.connections = Self.connections(among: open, for: query, at: now)
        } else {
            report.groups = Self.groups(of: open, closed, for: query, at: now)
        }
        return report
    }

    private static func connections(
        among open: [ClientInfo], for query: ClientQuery, at now: Instant
    ) -> [ClientConnection] {
        let usages = open.map { usage(of: $0, at: now) }
        let values = usages.map(query.order.value)
        let ranking = open.indices.sorted {
            values[$0] == values[$1] ? open[$0].id < open[$1].id : values[$0] > values[$1]
        }
        return ranking.prefix(query.count).map { index in
            let info = open[index]
            var connection = ClientConnection(
                id: info.id, address: info.address, key: info.groupKey, usage: usages[index])
            connection.library = info.details.withLock { [$0.libraryName, $0.libraryVersion] }
                .filter { !$0.isEmpty }.joined(separator: " ")
            connection.flags = info.flags
            connection.lastCommand = info.lastCommand
            return connection
        }
    }

    private static func groups(
        of open: [ClientInfo], _ closed: ClosedLoads, for query: ClientQuery, at now: Instant
    ) -> [ClientGroup] {
        let hasHost = query.grouping.contains(.host)
        let hasName = query.grouping.contains(.name)
        let hasUser = query.grouping.contains(.user)
        let wanted = Set(query.keys)
        var groups: [ClientGroup.Key: ClientUsage] = [:]
        func add(_ usage: ClientUsage, to whole: ClientGroup.Key) {
            let key = ClientGroup.Key(
                host: hasHost ? whole.host : "", name: hasName ? whole.name : "",
                user: hasUser ? whole.user : "")
            guard wanted.isEmpty || wanted.contains(key) else { return }
            groups[key, default: ClientUsage()].add(usage)
        }
        for info in open { add(usage(of: info, at: now), to: info.groupKey) }
        let filter = query.filter
        if filter.id == nil, filter.address == nil, filter.idleMin == nil {
            for (key, load) in closed.groups where key.matches(filter) {
                let sum = load.sum(at: now)
                if sum != ClientLoad() { add(ClientUsage(sum, at: now), to: key) }
            }
        }
        return query.first(of: groups)
    }

    private static func usage(of info: ClientInfo, at now: Instant) -> ClientUsage {
        var usage = ClientUsage(info.meter.recent.sum(at: now), at: now)
        // A command counts when it ends, and may have begun before the measured time.
        usage.timeShare = min(usage.timeShare, 1)
        usage.connectionCount = 1
        usage.idleCount = info.isIdle(for: idleTime, at: now) ? 1 : 0
        usage.unreadByteCount = info.outputByteCount.load(ordering: .relaxed)
        usage.idleMilliseconds = max(0, Int(info.idleTime(at: now).wholeMilliseconds))
        usage.ageMilliseconds = max(0, Int(info.since.duration(to: now).wholeMilliseconds))
        return usage
    }

    // MARK: Closing

    func close(_ filter: ClientFilter) async -> ClosedClients {
        let start = NodeClock.now()
        let found = clients.filter { $0.matches(filter, at: start) }
        let progress = Self.close(found, ifIdleFor: filter.idleMin, at: start)
        var open = found.count
        while open > 0, start.duration(to: NodeClock.now()) < ClosedClients.waitLimit {
            guard (try? await Task.sleep(for: .milliseconds(5))) != nil else { break }
            open = found.count { !$0.isClosed.load(ordering: .acquiring) } - progress.sparedCount
        }
        let pending = max(0, open)
        return ClosedClients(
            closedCount: found.count - progress.sparedCount - pending, pendingCount: pending)
    }

    /// Makes each I/O thread close its part of the connections. Any thread may call it.
    ///
    /// - Parameter time: A connection is spared unless it is still idle when its turn comes.
    @discardableResult
    static func close(
        _ clients: [ClientInfo], ifIdleFor time: Duration?, at now: Instant
    ) -> CloseProgress {
        let progress = CloseProgress()
        @Sendable func closeNext(of rest: ArraySlice<ClientInfo>) {
            for info in rest.prefix(closeBatchLimit) where !info.isClosed.load(ordering: .relaxed) {
                if let time, !(info.isIdle(for: time, at: now) && info.owesNoReply) {
                    progress.spared.wrappingAdd(1, ordering: .relaxed)
                } else {
                    info.channel.close(promise: nil)
                }
            }
            let next = rest.dropFirst(closeBatchLimit)
            guard let loop = next.first?.channel.eventLoop else { return }
            // NIO finishes each close in a task of its own, so the pause begins behind those.
            loop.execute { loop.scheduleTask(in: .milliseconds(1)) { closeNext(of: next) } }
        }
        for part in Dictionary(grouping: clients, by: { ObjectIdentifier($0.channel.eventLoop) }) {
            part.value[0].channel.eventLoop.execute { closeNext(of: part.value[...]) }
        }
        return progress
    }

    final class CloseProgress: Sendable {
        fileprivate let spared = Atomic<Int>(0)

        var sparedCount: Int { spared.load(ordering: .relaxed) }
    }
}

extension ClientInfo {
    fileprivate func matches(_ filter: ClientFilter, at now: Instant) -> Bool {
        (filter.id ?? id) == id && (filter.address ?? address) == address
            && filter.idleMin.map { isIdle(for: $0, at: now) } != false && groupKey.matches(filter)
    }

    /// Call it on the connection's event loop.
    fileprivate var owesNoReply: Bool {
        let handler = try? channel.pipeline.syncOperations.handler(type: RESPConnection.self)
        return handler.map { $0.inbound.acceptsRequests && !$0.outbound.hasHeldReplies } ?? false
    }
}

extension ClientGroup.Key {
    fileprivate func matches(_ filter: ClientFilter) -> Bool {
        filter.host?.hasSameBytes(as: host) != false && filter.name?.hasSameBytes(as: name) != false
            && filter.user?.hasSameBytes(as: user) != false
    }
}

extension ClientUsage {
    fileprivate init(_ load: ClientLoad, at now: Instant) {
        self.init()
        let seconds = RecentLoad.seconds(at: now)
        commandsPerSecond = Double(load.commands) / seconds
        receivedBytesPerSecond = Double(load.inputBytes) / seconds
        sentBytesPerSecond = Double(load.outputBytes) / seconds
        timeShare = Double(load.nanoseconds) / 1e9 / seconds
        disconnectsPerSecond = Double(load.disconnects) / seconds
    }
}
