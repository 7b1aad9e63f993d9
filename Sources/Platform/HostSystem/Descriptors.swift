internal import Glibc

/// Divides the file descriptors of this process between their users.
package struct DescriptorBudget: Hashable, Sendable {
    /// Redis clients.
    package let clients: Int
    /// Redis connections beyond ``clients``, for the cluster's own imports and restores.
    package let reserve: Int
    /// HTTP connections.
    package let http: Int
    /// Streams that others open to the bus: one or two per node, and some from unknown senders.
    package let bus: Int

    /// Divides `limit` descriptors. Even when there are few, each user gets some.
    ///
    /// - Parameter archive: Those that the location of the archive may need.
    package init(limit: Int, clients: Int, http: Int, archive: Int = 0) {
        // For the log, snapshots, event loops, listeners and name look-ups (about forty in an idle
        // node), and for the streams to other nodes.
        let own = min(128, max(48, limit / 4), limit / 2) + min(archive, limit / 8)
        self.http = min(http, max(4, limit / 8))
        bus = max(8, limit / 8)
        // HTTP needs some more than its limit: for probes, and for connections that are still
        // closing.
        let spare = 8 + min(56, self.http / 4)
        reserve = min(64, max(4, limit / 32))
        self.clients = max(1, min(clients, limit - own - bus - self.http - spare - reserve))
    }

    /// Raises the soft limit of this process to the hard limit.
    ///
    /// - Returns: The new soft limit.
    package static func raiseLimit() -> Int {
        var limit = rlimit()
        let kind = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        guard getrlimit(kind, &limit) == 0 else { return 1_024 }
        let before = limit.rlim_cur
        guard before < limit.rlim_max else { return Int(clamping: before) }
        limit.rlim_cur = limit.rlim_max
        let isRaised = setrlimit(kind, &limit) == 0
        return Int(clamping: isRaised ? limit.rlim_max : before)
    }
}
