// The use cases of a cluster: the one API behind HTTP, RESP and tools. A read is answered from the
// node's current view. A change is handed to the engine, and returns once this node has applied it.

package import ClusterEngine
package import EmberCluster
package import Keyspace
import RaftConsensus

/// The service layer of a node, with one function for each use case. It has no state of its own, so
/// any task may call it.
package struct ClusterService: Sendable {
    let control: any ControlPlane
    package let keys: any SlotKeys
    /// The replicas of this node's shard, and their primary.
    package let replicas: any ShardReplicas
    /// Writes this node's keys to RDB files.
    package let keyFiles: any KeyFiles
    /// The storage of this node's keys on disk; nil when the keys are in memory only.
    package let persistence: (any KeyPersistence)?
    /// Runs imports and exports.
    package let imports: any KeyImports
    /// Sends the keys for backups. Nil for a node without a store.
    let exports: KeyExports?
    /// The store, for scans and hot key measurements. Nil for a node without a store.
    let store: (any InspectedKeyspace & Sendable)?
    /// This node's access to the backup archive; nil if it has no location for backups.
    package let archive: NodeArchive?
    /// The client on whose behalf the use cases run.
    package private(set) var caller = Caller.node
    /// The audit records that are not in the Raft log yet. All copies of a service share them.
    package let audit = AuditBuffer()
    let compiler = LibraryCompiler()
    /// The options of the current request, such as its idempotency key; see ``perform(on:_:)``.
    private(set) var context: ChangeContext?

    package init(
        control: any ControlPlane, keys: any SlotKeys, replicas: any ShardReplicas = NoReplicas(),
        keyFiles: any KeyFiles = NoKeyFiles(), persistence: (any KeyPersistence)? = nil,
        imports: any KeyImports = NoImports(), exports: KeyExports? = nil,
        store: (any InspectedKeyspace & Sendable)? = nil, archive: NodeArchive? = nil
    ) {
        self.control = control
        self.keys = keys
        self.replicas = replicas
        self.keyFiles = keyFiles
        self.persistence = persistence
        self.imports = imports
        self.exports = exports
        self.store = store
        self.archive = archive
    }

    /// Returns a copy of the service that acts on behalf of a client. The HTTP and RESP servers
    /// call this for each request.
    package func acting(for caller: Caller) -> ClusterService {
        var service = with(nil)
        service.caller = caller
        return service
    }

    func with(_ context: ChangeContext?) -> ClusterService {
        var service = self
        service.context = context
        return service
    }

    // MARK: Reading

    package var published: PublishedState { control.published }

    /// This node's current view of the cluster.
    package var view: ClusterView { control.published.view }

    package func now() -> Instant { control.now() }

    /// Milliseconds since 1970, for dates.
    package func wallMilliseconds() -> Int64 { control.wallMilliseconds() }

    /// A view that shows everything committed before the call (ReadIndex, Raft thesis 6.4).
    ///
    /// - Throws: ``ClusterError/noLeader`` when no quorum confirms in time,
    ///   ``ClusterError/outcomeUnknown`` when this node does not catch up in time.
    package func linearizableView() async throws(ClusterError) -> ClusterView {
        let cluster = view.state.id
        guard case .readable(let index) = try await control.call(.readIndex) else {
            throw .internal(
                "unexpected response while reading the cluster state; please report this bug")
        }
        let view = await control.published.view(by: deadline(.seconds(5))) {
            $0.raft.applied.rawValue >= index
        }
        // If this node has moved to another cluster meanwhile, start again, because the read index
        // belongs to the old cluster's log.
        guard view.state.id == cluster else { return try await linearizableView() }
        // This node has not applied the log up to the read index, so its view is not linearizable.
        guard view.raft.applied.rawValue >= index else { throw .outcomeUnknown }
        return view
    }

    /// Whether this node may serve its slots at this moment.
    package var holdsLease: Bool { control.published.leaseDeadline > control.now() }

    /// Checks that this node is a member of a cluster. It waits up to two seconds for a join in
    /// progress.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` if this node is not a member of a cluster.
    package func requireMembership() async throws(ClusterError) {
        let view = await published.view(by: deadline(.seconds(2))) { $0.membership != .joining }
        if let refusal = view.membership.refusal { throw refusal }
    }

    // MARK: Steps

    /// Waits until this node knows its cluster, then returns the view. After a start, or during a
    /// join, this takes a moment. Clients send changes as soon as the node answers `PING`, so those
    /// changes wait here, for up to five seconds.
    func stableView() async -> ClusterView {
        let view = view
        if view.isStable { return view }
        return await control.published.view(by: deadline(.seconds(5)), satisfying: \.isStable)
    }

    /// The view on which a change is planned or checked. It shows everything that was committed
    /// before the call (see "Any node answers" in ClusterService/DESIGN.md).
    ///
    /// - Throws: ``ClusterError/noLeader`` when no quorum confirms that, or this node does not
    ///   catch up in time.
    package func planningView() async throws(ClusterError) -> ClusterView {
        let known = await stableView()
        try authorize(.operator)
        guard known.remembered == nil else { throw .noLeader }
        do throws(ClusterError) {
            return try await linearizableView()
        } catch {
            switch error {
            // Nothing has been proposed yet, so report an error that the client can safely retry.
            case .outcomeUnknown: throw .noLeader
            case .notReady, .joining:
                // This node may be moving to another cluster. If so, read the state of that
                // cluster.
                guard await leaves(known.state.id) else { throw error }
                return try await planningView()
            default: throw error
            }
        }
    }

    /// Whether this node has moved from `cluster` to another cluster, or does so within two
    /// seconds.
    func leaves(_ cluster: ClusterID) async -> Bool {
        await published.view(by: deadline(.seconds(2))) { $0.state.id != cluster }.state.id
            != cluster
    }

    /// Returns a cluster state that has everything committed before the call; see
    /// ``planningView()``.
    func stableState() async throws(ClusterError) -> ClusterState {
        try await planningView().state
    }

    func deadline(_ timeout: Duration) -> Instant { control.now().advanced(by: timeout) }

    /// Proposes an entry to the Raft log, and waits until this node has applied it. Use cases call
    /// ``commit(_:as:)`` instead.
    func propose(
        _ command: ClusterCommand, in cluster: ClusterID
    ) async throws(ClusterError) -> ApplyOutcome {
        guard
            case .applied(let outcome, let revision) = try await control.call(
                .propose(command), in: cluster)
        else {
            throw .internal(
                """
                unexpected response while committing a change to the Raft log; please report \
                this bug
                """)
        }
        // If the idempotency key was used before, wait for the view before throwing, because the
        // caller will read that key's receipt from it.
        if case .refused(let error) = outcome, !error.isOfKey { throw error }
        // The engine's answer may arrive before the new state is published, so wait for that state.
        let view = await control.published.view(by: deadline(.seconds(5))) {
            $0.raft.applied.rawValue >= revision || $0.state.id != cluster
        }
        // The entry is committed but not visible on this node yet, so success cannot be reported.
        guard view.raft.applied.rawValue >= revision || view.state.id != cluster else {
            throw .outcomeUnknown
        }
        if case .refused(let error) = outcome { throw error }
        return outcome
    }

    /// Like ``commit(_:as:)``, but retries for up to five seconds while a slot is in quarantine,
    /// which means that its former owner may still be serving it.
    @discardableResult
    func commitAfterQuarantine(
        _ command: ClusterCommand
    ) async throws(ClusterError) -> ApplyOutcome {
        let deadline = deadline(.seconds(5))
        let cluster = view.state.id
        while true {
            do throws(ClusterError) {
                return try await commit(command)
            } catch {
                guard case .slotQuarantined(let slot, let shard) = error,
                    control.now() < deadline
                else { throw error }
                // Wait until this particular slot is free, and not for any change. Each attempt
                // adds a log entry, so two callers that waited for any change would wake each other
                // forever.
                let view = await control.published.view(by: deadline) { view in
                    view.state.id != cluster
                        || !view.state.quarantine.contains {
                            $0.shard == shard && $0.slots.contains(slot)
                        }
                }
                // If this node has been removed meanwhile, the request must not run in its new
                // cluster.
                guard view.state.id == cluster else { throw error }
            }
        }
    }
}

extension ClusterError {
    /// A `blocked` error with a single blocker.
    static func blocked(by code: Blocker.Code, of subject: String, message: String) -> Self {
        .blocked([Blocker(code: code, subject: subject, message: message)])
    }

    fileprivate var isOfKey: Bool { if case .idempotencyKeyReused = self { true } else { false } }
}

extension ClusterView {
    /// Whether this node is a member of the cluster that it shows, and stays in it.
    var isStable: Bool { selfNode != nil && state.seal == nil }
}
