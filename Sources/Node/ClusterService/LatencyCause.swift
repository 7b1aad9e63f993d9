package import EmberCluster

/// A possible cause of high latency, which a node has measured while its requests were slow (see
/// "Health is what clients experience" in RESPAdapter/DESIGN.md).
package struct LatencyCause: Equatable, Sendable {
    /// The kinds of causes. The API uses the name of a case, and the bus uses its raw value.
    package enum Kind: UInt8, CaseIterable, Sendable {
        // What keeps the I/O threads busy.
        case command, script, key, client
        /// The I/O threads are busy with work other than commands, or TLS handshakes queue up.
        case network
        /// The I/O threads wait for partition locks that background work holds.
        case background
        /// The I/O threads are late without being busy, because they get no CPU.
        case cpu
        // What requests or replies wait for.
        case disk, replica, lease, pause
        /// Correct logins wait, because their host also sends wrong passwords for the user.
        case login
        /// One client sends pipelined requests faster than the node executes them.
        case pipelines
    }

    package let kind: Kind
    /// The name of the command, script, key or client, in printable characters; empty for other
    /// kinds.
    package let name: String
    /// The fraction of the time in which the cause is active, or in which requests wait for it. It
    /// can exceed 1 if several threads contribute to it.
    package let share: Double

    package init(_ kind: Kind, _ name: String = "", share: Double) {
        self.kind = kind
        self.name = name
        self.share = share
    }

    /// The name to show to this reader; nil if the cause has no name, or if the reader may not see
    /// it.
    ///
    /// - Parameter reader: Nil stands for a viewer.
    package func name(for reader: Principal?) -> String? {
        switch kind {
        case .command: name
        case .key: reader?.mayReadKeys == true ? name : nil
        case .script, .client, .pipelines: reader?.role ?? .viewer >= .operator ? name : nil
        case .network, .background, .cpu, .disk, .replica, .lease, .pause, .login: nil
        }
    }

    /// Describes the cause in one clause, without names that the reader may not see.
    package func description(for reader: Principal?) -> String {
        let time = "\(min(100, max(1, Int(share * 100)))) % of the time"
        let name = name(for: reader)
        let key = name.map { "the key \"\($0)\"" } ?? "one key"
        let client = name.map { "the client \($0)" } ?? "one client"
        return switch kind {
        case .command: "the command \(self.name.uppercased()) runs \(time)"
        case .script: "slow calls of \(name.map { "the script \($0)" } ?? "one script") run \(time)"
        case .key: "slow or large commands on \(key) run \(time)"
        case .client: "commands of \(client) run \(time)"
        case .pipelines: "long pipelines of \(client) queue up"
        case .network:
            """
            the I/O threads are busy \(time) with other work than commands, such as large \
            replies, messages, new connections or TLS handshakes
            """
        case .background:
            """
            background work holds the keys \(time), such as a full sync, a backup, a migration or \
            a replica's stream
            """
        case .cpu: "the I/O threads do not get a CPU \(time)"
        case .disk: "requests wait for the disk \(time)"
        case .replica: "requests wait for a replica or a migration's target \(time)"
        case .lease: "requests wait for the lease, for moving keys or for evictions \(time)"
        case .pause: "CLIENT PAUSE holds requests back \(time)"
        case .login: "correct logins wait \(time), because their host also sends wrong passwords"
        }
    }
}
