/// What only a node itself knows about its state. Other nodes ask for it; the log does not have it.
package struct NodeReport: Hashable, Sendable {
    /// A check of the node that fails.
    package struct Failure: Hashable, Sendable {
        /// Its name in `/readyz`.
        package let check: String
        package let message: String
        /// When the check began to fail, in milliseconds since 1970 on the node's clock.
        package let since: Int64

        /// Cuts a message that is too long.
        package init(check: String, message: String, since: Int64) {
            self.check = check
            self.since = since
            self.message =
                message.utf8.count <= NodeReport.textByteLimit
                ? message : String(message.unicodeScalars.prefix(NodeReport.textByteLimit / 4))
        }
    }

    /// The node's release, as `ember-node --version` prints it; empty just after the start.
    package var release = ""
    /// The value of `--zone`.
    package var zone = ""
    /// The node's clock when it answered, in milliseconds since 1970.
    package var wallTime: Int64 = 0
    package var failures: [Failure] = []
    /// The delays that are too long for the lease; nil while the node's stalls and round trips fit
    /// the lease.
    package var leaseRisk: LeaseRisk?
    /// How the node keeps its keys while the cluster's durability is `sync`; 0.8.0 does not say it.
    package var syncPersistence: PersistenceMode?
    /// The shortest lease that fits the node's election timeout, while the cluster's lease is
    /// shorter; 0.8.0 does not say it.
    package var leaseLengthMin: Duration?

    /// The maximum number of ``failures``. A node has about 20 checks.
    package static let failureLimit = 64
    /// The maximum length of a text in bytes. A message is only one sentence.
    package static let textByteLimit = 1_024

    package init() {}
}
