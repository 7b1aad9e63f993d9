/// The load of one connection or of a group. Rates are averages of about the last ten seconds.
package struct ClientUsage: Hashable, Sendable {
    /// Open connections.
    package var connectionCount = 0
    /// The number of connections that have been idle for ten seconds or more, as
    /// ``ClientFilter/idleMin`` defines it.
    package var idleCount = 0
    package var commandsPerSecond = 0.0
    package var receivedBytesPerSecond = 0.0
    package var sentBytesPerSecond = 0.0
    /// Seconds of execution for each second, so 1 keeps one I/O thread busy.
    package var timeShare = 0.0
    package var disconnectsPerSecond = 0.0
    /// Bytes of replies that wait because the client does not read.
    package var unreadByteCount = 0
    /// The time since the last command. A group has the longest time of its connections.
    package var idleMilliseconds = 0
    /// The time since the connection was opened. A group has the age of its oldest connection.
    package var ageMilliseconds = 0

    package init() {}

    /// The traffic in both directions.
    package var bytesPerSecond: Double { receivedBytesPerSecond + sentBytesPerSecond }

    package mutating func add(_ other: ClientUsage) {
        connectionCount += other.connectionCount
        idleCount += other.idleCount
        commandsPerSecond += other.commandsPerSecond
        receivedBytesPerSecond += other.receivedBytesPerSecond
        sentBytesPerSecond += other.sentBytesPerSecond
        timeShare += other.timeShare
        disconnectsPerSecond += other.disconnectsPerSecond
        unreadByteCount += other.unreadByteCount
        idleMilliseconds = max(idleMilliseconds, other.idleMilliseconds)
        ageMilliseconds = max(ageMilliseconds, other.ageMilliseconds)
    }
}

/// Connections that have a host, a name or a user in common. The rates include connections that
/// have closed, so a client that connects for each request shows too.
package struct ClientGroup: Hashable, Sendable {
    /// The values that a group's connections share. A field is empty if they are not grouped by it.
    package struct Key: Hashable, Comparable, Sendable {
        package var host: String
        package var name: String
        package var user: String

        package init(host: String, name: String, user: String) {
            self.host = host
            self.name = name
            self.user = user
        }

        package static func < (one: Key, other: Key) -> Bool {
            (one.host, one.name, one.user) < (other.host, other.name, other.user)
        }
    }

    package let key: Key
    package let usage: ClientUsage

    package init(key: Key, usage: ClientUsage) {
        self.key = key
        self.usage = usage
    }
}

/// One open connection. Its texts are those of `CLIENT LIST`.
package struct ClientConnection: Hashable, Sendable {
    package let id: UInt64
    package let address: String
    package let key: ClientGroup.Key
    package let usage: ClientUsage
    /// The name of the client's library and its version; empty if it has sent neither.
    package var library = ""
    package var flags = ""
    package var lastCommand = ""

    package init(id: UInt64, address: String, key: ClientGroup.Key, usage: ClientUsage) {
        self.id = id
        self.address = address
        self.key = key
        self.usage = usage
    }
}

/// One node's answer to a ``ClientQuery``. It has connections or groups, in the query's order.
package struct ClientReport: Hashable, Sendable {
    /// The number of open connections that match the filter, including those beyond the query's
    /// count.
    package var connectionCount = 0
    package var connections: [ClientConnection] = []
    package var groups: [ClientGroup] = []

    package init() {}
}

/// The result of closing connections.
package struct ClosedClients: Hashable, Sendable {
    /// How long a node waits for its I/O threads to close them.
    package static let waitLimit = Duration.seconds(2)

    package var closedCount = 0
    /// Connections that will close as soon as their I/O thread is free.
    package var pendingCount = 0

    package init(closedCount: Int = 0, pendingCount: Int = 0) {
        self.closedCount = closedCount
        self.pendingCount = pendingCount
    }
}
