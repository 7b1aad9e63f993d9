import Synchronization

/// `maxclients`: what the operator has asked for, as far as the open file limit allows it.
final class ConnectionLimit: Sendable {
    let wanted: Mutex<Int>
    private let limit: Atomic<Int>
    /// See ``RESPServerSettings/connectionCapacity``.
    let capacity: @Sendable () -> Int
    let reserve: ConnectionReserve
    /// Counts the accepts that have failed for lack of file descriptors.
    let failedAccepts = Atomic<UInt64>(0)

    init(_ settings: RESPServerSettings) {
        capacity = settings.connectionCapacity
        reserve = ConnectionReserve(size: settings.reservedConnections)
        wanted = Mutex(settings.connectionLimit)
        limit = Atomic(min(settings.connectionLimit, capacity()))
    }

    var inForce: Int { limit.load(ordering: .relaxed) }

    /// Open connections stay, also if there are more than the new limit.
    ///
    /// - Parameter count: Nil to follow only a change of the open file limit.
    /// - Returns: Whether ``inForce`` has changed.
    @discardableResult
    func update(to count: Int? = nil) -> Bool {
        wanted.withLock { wanted in
            wanted = count ?? wanted
            let next = min(wanted, capacity())
            return limit.exchange(next, ordering: .relaxed) != next
        }
    }
}

extension ConfigParameter {
    static var maxClients: Self {
        var row = number(["maxclients"], 1...RESPServerSettings.connectionLimitMax) {
            $0.connectionLimit.inForce
        } set: {
            $0.connectionLimit.update(to: $1)
        }
        row.wanted = { $0.connectionLimit.wanted.withLock { "\($0)" } }
        row.blocker = { server, text in
            let capacity = server.connectionLimit.capacity()
            guard Int(text) ?? 0 > capacity else { return nil }
            return """
                the node's open file limit allows only \(capacity) clients; raise the hard limit, \
                for example with 'prlimit --pid PID --nofile=COUNT'
                """
        }
        return row
    }
}
