import ClusterService
import EmberCluster
import NIOCore
import Synchronization

/// The open connections of one server. Owner: the mutex.
final class ConnectionRegistry: Sendable {
    private struct State {
        var clients: [UInt64: ClientInfo] = [:]
        var closed = ClosedLoads()
        var lastID: UInt64 = 0
        var isStopping = false
        var whenEmpty: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    var count: Int { state.withLock { $0.clients.count } }

    func client(id: UInt64) -> ClientInfo? { state.withLock { $0.clients[id] } }

    /// In no order.
    var clients: [ClientInfo] { state.withLock { Array($0.clients.values) } }

    /// The open connections and the load of closed ones, at one moment, so none counts twice.
    var snapshot: (open: [ClientInfo], closed: ClosedLoads) {
        state.withLock { (Array($0.clients.values), $0.closed) }
    }

    /// Nil when the server is full or stopping.
    ///
    /// - Parameter limit: The most connections that may be open with this one.
    func admit(
        _ channel: any Channel, of kind: PortKind, at now: Instant, limit: Int = .max
    ) -> ClientInfo? {
        state.withLock { state in
            guard state.clients.count < limit, !state.isStopping else { return nil }
            state.lastID += 1
            let info = ClientInfo(id: state.lastID, channel: channel, kind: kind, at: now)
            state.clients[info.id] = info
            return info
        }
    }

    /// The connection is closed.
    func remove(_ info: ClientInfo, at now: Instant) {
        defer { info.isClosed.store(true, ordering: .releasing) }
        let key = info.groupKey
        let load = info.meter.recent
        let waiting = state.withLock { state in
            state.closed.add(load, of: key, at: now)
            let known = state.clients.removeValue(forKey: info.id)
            precondition(known === info, "connection \(info.id) is removed, but was not admitted")
            guard state.clients.isEmpty else { return [CheckedContinuation<Void, Never>]() }
            defer { state.whenEmpty = [] }
            return state.whenEmpty
        }
        for continuation in waiting { continuation.resume() }
    }

    /// Admits nobody from now on; the connections that are left.
    func stopAdmitting() -> [ClientInfo] {
        state.withLock { $0.isStopping = true }
        return clients
    }

    /// Returns when no connection is left.
    func waitUntilEmpty() async {
        await withCheckedContinuation { continuation in
            let isEmpty = state.withLock { state in
                if !state.clients.isEmpty { state.whenEmpty.append(continuation) }
                return state.clients.isEmpty
            }
            if isEmpty { continuation.resume() }
        }
    }
}

/// The recent load of connections that have closed. Without it, a client that connects for each
/// request would seem to cause no load.
struct ClosedLoads {
    /// Clients choose their names, so the groups need a limit. Further ones are not counted.
    static let groupLimit = 1_024

    private(set) var groups: [ClientGroup.Key: RecentLoad] = [:]
    /// The period in which old groups were last removed.
    private var period: Int64 = 0

    mutating func add(_ load: RecentLoad, of key: ClientGroup.Key, at now: Instant) {
        if RecentLoad.period(of: now) > period {
            period = RecentLoad.period(of: now)
            groups = groups.filter { $0.value.sum(at: now) != ClientLoad() }
        }
        guard groups.count < Self.groupLimit || groups[key] != nil else { return }
        var load = load
        load.advance(to: now)
        load.add(ClientLoad(disconnects: 1))
        groups[key, default: RecentLoad()].add(load)
    }
}
