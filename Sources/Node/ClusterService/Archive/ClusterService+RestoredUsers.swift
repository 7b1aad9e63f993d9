// Which credentials a restore from the archive trusts (see "A restore revives no credential" in
// ClusterService/DESIGN.md).

import ClusterEngine
import EmberCluster
import KeyArchive

extension ClusterService {
    /// The users and tokens that the restore may bring back as they were.
    ///
    /// The recovery of a lost cluster's latest data trusts the last users and tokens that the
    /// archive has. They can be newer than the keys, if one shard had stopped archiving.
    func trustedAccess(
        for request: RestoreRequest, saved: ClusterState
    ) async throws(ClusterError) -> AccessState {
        if request.revivesCredentials { return saved.access }
        let reading = request.reading
        guard request.isClusterRecovery, !reading.cuts.isEmpty,
            let catalog = try await catalog(of: reading.cluster), let last = catalog.states.last,
            request.isPerShard || request.isOfLatestTime
                || reading.time >= catalog.window.last?.end ?? .max,
            // A later backup shows that the cluster went on without archiving its users.
            catalog.backups.allSatisfy({ $0.startedAt <= max(last.time, reading.time) })
        else { return AccessState() }
        if catalog.state(at: reading.time)?.revision == last.revision { return saved.access }
        let newest = ArchiveReading(
            reading.backup, of: reading.cluster, cuts: reading.cuts, at: last.time)
        do { return try await savedState(of: newest).state.access } catch {
            // The last change cannot be read, so it may have revoked anything.
            guard error.damagedObject != nil else { throw error }
            return AccessState()
        }
    }

    /// Records in a new request which token it leaves alone, and which users it will disable.
    func noteAccess(
        in request: inout RestoreRequest, for state: ClusterState
    ) async throws(ClusterError) {
        let (saved, wasClosed) = try await savedState(of: request.reading)
        request.keptToken = tokenOfCaller(replacedBy: saved, in: state)
        let trusted = try await trustedAccess(for: request, saved: saved)
        let restored = restoredAccess(of: saved, wasClosed: wasClosed, trusting: trusted, in: state)
        if restored.withholdsCredentials, state.featureLevel == .seventh {
            try await requireNoOldLeader()
        }
        var named = request
        named.disabledUsers = restored.disabledUsers.map(\.name)
        // At level 7 the log cannot hold the names. The users are disabled all the same.
        if ArchiveRequest(.restore(named)).level <= state.featureLevel { request = named }
    }

    /// The leader restores the users, and a leader of release 0.8.0 revives all credentials.
    private func requireNoOldLeader() async throws(ClusterError) {
        let old = try await levelStatus().heldBackBy.first {
            $0.level == FeatureLevel.seventh.number
        }
        guard let old else { return }
        throw .unsupported(
            """
            node \(old.node.short) runs release 0.8.0, which would revive revoked credentials; \
            upgrade all nodes first, or restore without the users (emberctl: --skip users)
            """)
    }
}
