/// A condition of the machine, or of the connection to peers, that the engine does not see.
///
/// The component that detects a change reports it to ``PublishedState``, good or bad, and writes
/// the log line. `/readyz` and `/metrics` show the latest report.
package struct HostCondition: Hashable, Sendable {
    /// The name of the check in `/readyz`. A new one is also listed in `openapi.json`.
    package enum Name: String, CaseIterable, Sendable {
        /// Free disk space for the log.
        case diskSpace = "disk_space"
        /// The UDP socket for gossip. Without it, members find each other only over streams.
        case gossipSocket = "gossip_socket"
        /// Whether this node and its peers accept each other's secret.
        case secret
        /// Whether the data directory's path still leads to the directory that the node has open.
        case dataDirectory = "data_directory"
        /// The process that notifies the others if this one dies.
        case witness
        /// Room for keys below `--max-memory`. Not reported without that limit.
        case memory
        /// Whether new Redis clients get a connection: the node is below `maxclients`, and has
        /// file descriptors.
        case connections
        /// Whether the certificates are not about to expire, and match their files. Reported only
        /// with TLS.
        case certificate
        /// Whether a client that verifies certificates can connect. Only with TLS.
        case certificateAccepted = "certificate_accepted"
        /// Whether this node has applied the cluster-wide parameters, so that `CONFIG GET` shows
        /// them. Reported only if the cluster has had some.
        case parameters
        /// Whether the data directory is free of a `dump.rdb` that the node did not write. Reported
        /// only once there has been one.
        case dumpFile = "dump_file"

        /// Whether new clients cannot connect while the check fails, so that the cluster is not
        /// healthy.
        var locksClientsOut: Bool { self == .certificateAccepted || self == .connections }
    }

    package let name: Name
    package let isWell: Bool
    /// A short description of the condition, such as "the disk has room".
    package let message: String

    package init(_ name: Name, isWell: Bool, _ message: String) {
        self.name = name
        self.isWell = isWell
        self.message = message
    }
}
