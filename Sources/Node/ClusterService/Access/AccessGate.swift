package import ClusterEngine
@_spi(Mutants) package import EmberCluster
import RaftConsensus
import SecretHashing
import Synchronization

/// Publishes the ``AccessTable`` of this node, which follows from the log and from the node's
/// bootstrap token (see "Access" in ClusterService/DESIGN.md). Any thread may use it.
package final class AccessGate: Sendable {
    /// The users and tokens that are stored in the Raft log.
    private struct Decisions: Equatable {
        let cluster: ClusterID
        let access: AccessState
    }

    private struct State {
        /// The users and tokens in effect; nil until this process has learned its cluster's state.
        var decisions: Decisions?
        /// The hashes of the tokens in this node's bootstrap token file; nil without such a file.
        var bootstrapTokens: [SecretHash]?
        var hasClusterSecret = false
        var importPasswords: [String] = []
        /// Whether the cluster has denied admin rights to clients without credentials. It is
        /// remembered, so that a node does not become open by being removed from a closed cluster.
        var wasClosed = false
        /// The wall-clock time of the latest cluster state, in milliseconds since 1970. Tokens
        /// expire against it.
        var time: Int64 = 0
        var nextExpiry = Int64.max
        var table = AccessTable(
            users: OrderedTable(), tokens: [], bootstrapTokens: [], isOpen: true, isKnown: true)
        var observers: [@Sendable () -> Void] = []

        func makeTable(of access: AccessState) -> AccessTable {
            AccessTable(
                users: access.users, tokens: access.tokens.filter { !$0.isExpired(at: time) },
                bootstrapTokens: bootstrapTokens ?? [],
                isOpen: bootstrapTokens == nil && !wasClosed,
                isKnown: decisions != nil || !hasClusterSecret,
                importPasswords: importPasswords.map { SecretHash(hashing: $0.utf8) },
                cluster: decisions?.cluster)
        }
    }

    private let state = Mutex(State())
    private let changes = Atomic<UInt64>(1)
    let failures = Mutex(FailureLimiter())

    package var table: AccessTable { state.withLock { $0.table } }

    /// The table that this node would have after the change.
    ///
    /// - Throws: Why the change does not fit the users that this node knows, as when it lags.
    package func table(after change: AccessChange) throws(ClusterError) -> AccessTable {
        let state = state.withLock { $0 }
        let access = state.decisions?.access ?? AccessState()
        return state.makeTable(of: try access.applying(change))
    }

    /// Increases with every new ``table``; never 0. Read it before the table.
    package var generation: UInt64 { changes.load(ordering: .acquiring) }

    /// Whether the bus of this node refuses peers without the secret.
    var hasClusterSecret: Bool { state.withLock { $0.hasClusterSecret } }

    /// Whether this node's cluster, or a former one, has denied admin rights to clients without
    /// credentials.
    package var wasClosed: Bool { state.withLock { $0.wasClosed } }

    package var posture: AccessPosture {
        state.withLock { state -> AccessPosture in
            let role: AccessRole = state.table.anonymous?.principal.role ?? .viewer
            if role >= .operator { return .open }
            if state.bootstrapTokens != nil { return .closedByFile }
            return state.table.isKnown || state.wasClosed ? .closed : .open
        }
    }

    /// Restores ``wasClosed`` from an earlier run of this node. Call it before any port is open.
    package func stayClosed() {
        update { state in
            state.wasClosed = true
            return true
        }
    }

    /// Calls `observer` after each change of the table, on the thread that made it. It must not
    /// block.
    package func onChange(_ observer: @escaping @Sendable () -> Void) {
        state.withLock { $0.observers.append(observer) }
    }

    /// Records whether this node has a cluster secret, which is required for having users. Call it
    /// before any network port is open.
    package func configure(hasClusterSecret: Bool) {
        update { state in
            state.hasClusterSecret = hasClusterSecret
            return true
        }
    }

    /// - Parameter hashes: Nil if the node has no token file. With one, even an empty one, the user
    ///   `default` is off unless the log says otherwise.
    package func setBootstrapTokens(_ hashes: [SecretHash]?) {
        update { state in
            defer { state.bootstrapTokens = hashes }
            return state.bootstrapTokens != hashes
        }
    }

    /// The password with which an import logs in at the members; nil without a cluster secret.
    var importPassword: String? { state.withLock { $0.importPasswords.first } }

    /// The keys for the ids of passwords, one for each cluster secret. A node without a secret has
    /// one empty key, because its bus shows the hashes themselves to anybody.
    var passwordIDKeys: [String] {
        state.withLock { $0.importPasswords.isEmpty ? [""] : $0.importPasswords }
    }

    /// - Parameter passwords: One for each cluster secret. Each is accepted, and the first is sent.
    package func setImportPasswords(_ passwords: [String]) {
        update { state in
            defer { state.importPasswords = passwords }
            return state.importPasswords != passwords
        }
    }

    func follow(_ view: ClusterView) {
        update { state in
            let before = state.decisions
            state.time = view.wallMilliseconds
            state.decisions = Self.decisions(in: view, after: before)
            return state.decisions != before || state.nextExpiry <= state.time
        }
    }

    /// The users and tokens that apply in this view. A node replays its log after a restart or a
    /// join, and revoked credentials must not become valid again during the replay. So until it has
    /// caught up, it keeps what it knew before, or what its disk says.
    private static func decisions(in view: ClusterView, after known: Decisions?) -> Decisions? {
        var state = view.remembered ?? view.state
        if Mutant.replayRevivesUsers.isPlanted { state = view.state }
        // The Raft id of a member is the index of the entry that admitted it, so this tests whether
        // the replay has reached that entry.
        let isAdmitted =
            view.remembered != nil || view.raft.applied.rawValue >= view.raft.selfID.rawValue
        // A node that the autopilot has removed still follows the Raft log while it waits to
        // rejoin.
        let isFollowing =
            state.nodes[view.selfID] != nil || state.tombstones[view.selfID]?.mayReturn == true
        guard isFollowing, isAdmitted else { return known }
        if let known, known.cluster == state.id, known.access.revision > state.access.revision,
            !view.condition.knowsPast
        {
            return known
        }
        return Decisions(cluster: state.id, access: state.access)
    }

    /// Runs `change` under the lock, and rebuilds the access table if it returns true.
    private func update(_ change: (inout State) -> Bool) {
        let observers: [@Sendable () -> Void] = state.withLock { state in
            guard change(&state) else { return [] }
            let access = state.decisions?.access ?? AccessState()
            if let user = access.users[User.defaultName] {
                state.wasClosed = !user.isEnabled || !user.needsNoPassword || user.role != .admin
            }
            let time = state.time
            state.nextExpiry =
                access.tokens.compactMap(\.expiresAt).filter { $0 > time }.min() ?? .max
            state.table = state.makeTable(of: access)
            changes.wrappingAdd(1, ordering: .releasing)
            return state.observers
        }
        for observer in observers { observer() }
    }
}
