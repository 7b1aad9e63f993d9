// The cluster's state as JSON, from which users and functions can be restored. It has no keys, but
// it has the hashes of passwords and tokens, so only admins get it.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import JSONCoding

extension ControlHandlers {
    func getSnapshot(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let backup = ClusterBackup(reading.view.state)
        return try reply(
            SnapshotDocument(backup), from: reading, taggedBy: reading.view.state.revision)
    }
}

extension SnapshotDocument {
    init(_ backup: ClusterBackup) {
        self.init(
            cluster_id: backup.cluster.description, revision: backup.revision,
            byte_count: backup.bytes.count, crc32c: backup.checksum.hexadecimal,
            state: Base64.string(backup.bytes))
    }

    /// - Throws: What cannot be read, with its location below `/snapshot`.
    var restoredState: ClusterState {
        get throws(Problem) {
            let backup = try backup
            return try validated(backup.state(), at: "/snapshot")
        }
    }

    private var backup: ClusterBackup {
        get throws(Problem) {
            let cluster: ClusterID = try cluster_id.identifier(at: "/snapshot/cluster_id")
            guard let checksum = UInt32(hexadecimal: crc32c) else {
                throw Problem(fault: "must be 8 hexadecimal digits", at: "/snapshot/crc32c")
            }
            guard let bytes = Base64.bytes(state) else {
                throw Problem(fault: "must be base64 with padding", at: "/snapshot/state")
            }
            guard bytes.count == byte_count else {
                throw Problem(
                    fault: "is \(bytes.count) bytes long, which differs from byte_count",
                    at: "/snapshot/state")
            }
            return ClusterBackup(
                cluster: cluster, revision: revision, bytes: bytes, checksum: checksum)
        }
    }
}
