package import EmberCluster

/// Why a member that is alive cannot do its job.
public struct ImpairmentDocument: Codable, Hashable, Sendable {
    /// `disk_full`, `fsync_overdue`, `disk_slow`, `cpu_starved`, `packet_loss` or `out_of_sync`.
    public var cause: String
    /// The cause and the measured value, in words.
    public var message: String
    /// The share of the time, or of the pings, that was lost. Missing for `fsync_overdue`.
    public var lost_percent: Int?
    /// For how long the fsync had not returned. Only for `fsync_overdue`.
    public var fsync_ms: Int?
    /// The other ends of the links that lose packets, or the primary that it cannot follow.
    public var peer_ids: [String]
    /// Whether other nodes have the same problem, so that moving its work would not help.
    public var is_widespread: Bool
}

extension ImpairmentDocument {
    package init(_ impairment: Impairment) {
        let isOfFsync = impairment.cause == .fsyncOverdue
        self.init(
            cause: impairment.cause.name, message: "it \(impairment.evidence)",
            lost_percent: isOfFsync ? nil : impairment.measured,
            fsync_ms: isOfFsync ? impairment.measured : nil,
            peer_ids: impairment.peers.map(\.description), is_widespread: impairment.isWidespread)
    }
}
