package import EmberCluster
import WireCodec

/// The committed state of a cluster at one revision, to be stored outside the cluster: topology,
/// slots and jobs. It contains no keys.
package struct ClusterBackup: Hashable, Sendable {
    package let cluster: ClusterID
    package let revision: Revision
    /// The state, in the wire format of this version.
    package let bytes: [UInt8]
    /// CRC32C of ``bytes``.
    package let checksum: UInt32

    /// Makes a backup of the state, leaving out the audit log and the idempotency keys.
    package init(_ state: ClusterState) {
        cluster = state.id
        revision = state.revision
        bytes = state.withoutRequests.wireBytes
        checksum = crc32c(bytes)
    }

    /// Recreates a backup from its stored fields. ``state()`` validates them.
    package init(cluster: ClusterID, revision: Revision, bytes: [UInt8], checksum: UInt32) {
        self.cluster = cluster
        self.revision = revision
        self.bytes = bytes
        self.checksum = checksum
    }

    /// Validates the backup and decodes its state.
    ///
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` when something was lost or
    ///   changed, or another version wrote it.
    package func state() throws(ClusterError) -> ClusterState {
        guard crc32c(bytes) == checksum else {
            throw .invalidArgument(
                pointer: "/crc32c",
                message: """
                    the checksum does not match the contents, so the snapshot is damaged; use \
                    another copy
                    """)
        }
        let state: ClusterState
        do {
            state = try ClusterState(wireBytes: bytes)
        } catch {
            throw .invalidArgument(
                pointer: "/state", message: "cannot be read by this version: \(error)")
        }
        guard state.id == cluster, state.revision == revision else {
            throw .invalidArgument(
                pointer: "/state",
                message: """
                    the encoded state does not match the cluster ID or revision given in the \
                    snapshot; use an unedited snapshot
                    """)
        }
        return state
    }
}

extension ClusterState {
    /// A copy of the state without its records of past requests: the audit log and the idempotency
    /// keys.
    package var withoutRequests: ClusterState {
        var state = self
        state.audit = AuditLog()
        state.receipts = OrderedTable()
        return state
    }
}
