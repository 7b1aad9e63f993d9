// The rule that an export sends nothing to its target once clients may have gone back there. It is
// judged by what really happens in the world, and not by what the export has noticed.

import EmberCluster

/// Whether one process may still overwrite the target.
struct ExportPermission {
    enum Outage: CaseIterable { case noQuorum, refusedWrites, frozenNode }

    /// When each outage began that lasts now.
    var starts: [Outage: Int64] = [:]
    /// The outage that has ended the permission; nil while it holds.
    var end: Outage?
}

extension ImportWorld {
    /// Six seconds, and one step of the world on either side.
    private static let outageLimit: Int64 = 6_020

    var isRefusingWrites: Bool { own.shards.contains { $0.refusesWritesUntil > time } }

    func refuseWrites(for milliseconds: Int64) {
        note("fault: writes are refused for \(milliseconds) ms")
        for shard in own.shards { shard.refusesWritesUntil = time + milliseconds }
    }

    func resumeExport() {
        node.permission = ExportPermission()
        apply(state.changingPhase(of: job, to: .queued))
    }

    func trackPermission(of node: ModelNode) {
        for outage in ExportPermission.Outage.allCases {
            let start = node.permission.starts[outage] ?? time
            if time - start > Self.outageLimit { node.permission.end = outage }
            let lasts =
                switch outage {
                case .noQuorum: !hasQuorum
                case .refusedWrites: isRefusingWrites
                case .frozenNode: node.frozenUntil > time
                }
            node.permission.starts[outage] = lasts ? start : nil
        }
    }

    /// The node is about to send something to the target.
    func checkPermission(of node: ModelNode) {
        guard let outage = node.permission.end else { return }
        require(false, "the export writes after six seconds of \(outage)")
    }
}
