import ClusterEngine
import EmberCluster
import ShardReplication
import WireCodec

/// The data of a member goes no further than it has reported, until the leader has chosen the next
/// primary. Otherwise somebody with less than others may be chosen.
///
/// A member that does not hear of the choice goes on after a while.
final class DataPauseChecker: Checker {
    /// Ends of the streams, by the number of the node.
    private var reports: [Int: UInt64] = [:]

    func ended(_ node: SimNode, in world: World) { reports[node.index] = nil }

    func reported(_ report: StreamReport, by node: SimNode, in world: World) {
        reports[node.index] = report.position?.offset
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        switch action {
        case .quiesce, .resume: reports[node.index] = nil
        default: break
        }
    }

    func moved(_ node: SimNode, in world: World) {
        guard let end = reports[node.index], let replicator = node.process?.replicator else {
            return
        }
        guard replicator.isPaused else {
            reports[node.index] = nil
            return
        }
        guard replicator.store.offset > end else { return }
        world.fail(
            .dataMovesAfterReport,
            "n\(node.index) has reported \(end) bytes, and goes on to \(replicator.store.offset)")
    }
}
