import APIDocuments
import ClusterEngine
import EmberCluster
@testable import HTTPAdapter

extension Exchanges {
    static let restores = [
        Exchange("uploadImportData", 200, piece("REDIS", at: 0)) { startUpload(in: $0) },
        Exchange("uploadImportData", 404, piece("REDIS", at: 0)),
        Exchange("uploadImportData", 409, piece("REDIS", at: 0)) {
            startUpload(in: $0)
            $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
        },
        Exchange("uploadImportData", 421, piece("REDIS", at: 0)) { startUpload(in: $0, at: 1) },
        Exchange("restoreUsers", 200, restoreUsers([User(name: "app")])) { $0.addUsers() },
    ]

    static func piece(_ bytes: String, at offset: Int) -> Request {
        .put(
            "/v1/imports/\(job)/data?offset=\(offset)", bytes,
            ["Content-Type": "application/octet-stream"])
    }

    /// An upload of 10 bytes and 100 keys runs at the node with this position.
    static func startUpload(in cluster: StubCluster, at position: Int = 0, merges: Bool = false) {
        prepare(cluster)
        cluster.follow { $0.holdsJobs = true }
        let request = ImportRequest(
            from: .upload(ImportUpload(name: "monday", byteCount: 10, keyCount: 100)),
            by: StubCluster.nodeIDs[position], boot: 3, merges: merges)
        cluster.apply(
            .createJob(
                Job(
                    id: job, kind: .keyImport(request), createdAt: StubCluster.created,
                    createdBy: "rest:127.0.0.1")))
    }

    /// The request for a backup with these users and tokens.
    static func restoreUsers(
        _ users: [User], _ tokens: [Token] = [], wasClosed: Bool = false, revives: Bool = true
    ) -> Request {
        var state = StubCluster.initialState
        _ = state.apply(.changeAccess(.restore(users, tokens)), at: 8)
        let snapshot = SnapshotDocument(ClusterBackup(state))
        return .post(
            "/v1/cluster/restore_users",
            """
            {"snapshot":{"cluster_id":"\(snapshot.cluster_id)","revision":\(snapshot.revision),\
            "byte_count":\(snapshot.byte_count),"crc32c":"\(snapshot.crc32c)",\
            "state":"\(snapshot.state)"},"was_closed":\(wasClosed),\
            "revive_credentials":\(revives)}
            """)
    }
}
