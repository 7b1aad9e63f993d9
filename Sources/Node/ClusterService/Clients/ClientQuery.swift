// Queries about the Redis connections of a node. The node itself filters, groups, sorts and
// truncates the list, because it can have far more connections than fit into an answer on the bus.

package import EmberCluster

/// Selects the connections that match all of its values.
package struct ClientFilter: Hashable, Sendable {
    /// Bytes of the longest name that `CLIENT SETNAME` accepts.
    package static let textByteLimit = 1_024

    /// The connection's id, as `CLIENT ID` returns it. Ids are unique only within one node.
    package var id: UInt64?
    /// The client's `ip:port`.
    package var address: String?
    /// The client's IP address.
    package var host: String?
    /// An empty name selects the connections without one.
    package var name: String?
    package var user: String?
    /// The minimum idle time. Subscribers, monitors and blocked clients never match it, because
    /// they are expected to be silent.
    package var idleMin: Duration?

    package init() {}

    /// Whether the filter is narrow enough for closing connections. An empty name does not count,
    /// because most connections have no name, and an unset variable in a script would also send an
    /// empty name.
    var isSpecific: Bool {
        id != nil || address != nil || host != nil || user != nil || idleMin != nil
            || name?.isEmpty == false
    }

    /// The filter as text for the audit log. That log truncates long texts, so the name comes last.
    var summary: String {
        let fields: [(String, String?)] = [
            ("id", id.map { "\($0)" }), ("address", address), ("host", host), ("user", user),
            ("min_idle_ms", idleMin.map { "\($0.wholeMilliseconds)" }), ("name", name),
        ]
        return fields.compactMap { name, value in value.map { "\(name)=\($0)" } }
            .joined(separator: " ")
    }
}

/// Asks for the first connections, or groups of connections, in some order.
package struct ClientQuery: Hashable, Sendable {
    /// A property by which connections are grouped.
    package enum Field: String, CaseIterable, Sendable {
        case host, name, user
    }

    /// The metric to sort by, in descending order.
    package enum Order: String, CaseIterable, Sendable {
        case commands, bytes, time, connections, idle, age

        package func value(of usage: ClientUsage) -> Double {
            switch self {
            case .commands: usage.commandsPerSecond
            case .bytes: usage.bytesPerSecond
            case .time: usage.timeShare
            case .connections: Double(usage.connectionCount)
            case .idle: Double(usage.idleMilliseconds)
            case .age: Double(usage.ageMilliseconds)
            }
        }
    }

    /// The maximum number of items in an answer. That many group keys with the longest names fit
    /// into a question.
    package static let countLimit = 200

    package var filter: ClientFilter
    /// The fields to group by; empty to list single connections.
    package var grouping: Set<Field>
    package var order: Order
    package var count: Int
    /// If it is not empty, the answer has only these groups.
    package var keys: [ClientGroup.Key] = []

    package init(
        _ filter: ClientFilter = ClientFilter(), groupedBy grouping: Set<Field> = [],
        order: Order, count: Int
    ) {
        self.filter = filter
        self.grouping = grouping
        self.order = order
        self.count = count
    }

    /// The first ``count`` of these groups. Among equal ones, the larger group comes first.
    package func first(of groups: [ClientGroup.Key: ClientUsage]) -> [ClientGroup] {
        // Keep only the top groups instead of sorting all. There may be a group for each
        // connection, and most of them need only one comparison this way.
        var first: [ClientGroup] = []
        for (key, usage) in groups {
            let group = ClientGroup(key: key, usage: usage)
            if first.count == count, let last = first.last, precedes(last, group) { continue }
            first.insert(group, at: first.partitioningIndex { precedes(group, $0) })
            if first.count > count { first.removeLast() }
        }
        return first
    }

    private func precedes(_ one: ClientGroup, _ other: ClientGroup) -> Bool {
        let lead = order.value(of: one.usage) - order.value(of: other.usage)
        guard lead == 0 else { return lead > 0 }
        let surplus = one.usage.connectionCount - other.usage.connectionCount
        return surplus == 0 ? one.key < other.key : surplus > 0
    }
}

/// The Redis connections of this node. No call waits long for an I/O thread or for the keys, so
/// all return while a slow command keeps the node busy.
package protocol NodeClients: Sendable {
    /// Lists or groups the connections that match the query. It takes some milliseconds with 10,000
    /// connections.
    func report(for query: ClientQuery) -> ClientReport

    /// Closes the connections that match. Returns when they are closed, or after
    /// ``ClosedClients/waitLimit``.
    func close(_ filter: ClientFilter) async -> ClosedClients

    /// The number of connections that would be closed if `table` took effect. Nil if an I/O thread
    /// is busy for longer than ``ClosedClients/waitLimit``.
    func countRevoked(by table: AccessTable) async -> Int?

    /// For each password, the number of the user's connections that have logged in with it.
    func countLogins(of user: String, with passwords: [SecretHash]) -> [Int]
}
