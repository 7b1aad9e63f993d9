package import EmberCluster

extension ImpairmentDocument {
    package init(_ impairment: Impairment) {
        let isOfFsync = impairment.cause == .fsyncOverdue
        self.init(
            cause: impairment.cause.name, message: "the node \(impairment.evidence)",
            lost_percent: isOfFsync ? nil : impairment.measured,
            fsync_ms: isOfFsync ? impairment.measured : nil,
            peer_ids: impairment.peers.map(\.description), is_widespread: impairment.isWidespread)
    }
}
