import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import Logging

/// Warns if this node has not formed a cluster yet, and would form it with another durability than
/// its options say. The log has the value of the node's first start, which may have been with other
/// options or with an older release.
func warnOfIgnoredDurability(
    in settings: EngineSettings, of service: ClusterService, _ log: Logger
) async {
    // A node that is alone is its own quorum, so a node that gets no view has a cluster.
    guard let state = try? await service.planningView().state, state.isBlank,
        state.settings.durability != settings.durability
    else { return }
    // The log of a founder follows the option by itself.
    if settings.forming.isOn, state.featureLevel >= .eighth { return }
    log.warning(
        """
        this node would form a cluster with \(state.settings.durability) durability, because \
        --durability applies only at its first start; to use \(settings.durability), change the \
        cluster setting, or start an unused node on an empty data directory
        """)
}

/// Warns if this node is alone, has `sync` in its options, and later joins an `async` cluster. That
/// is right for a cache that grows, so the join is not refused. But `CLUSTER MEET` also makes a new
/// cluster `async` if the node that the others join has that option by mistake.
///
/// - Parameter first: The node's cluster at its start. A join may end before this function begins.
func warnOfJoinedAsyncCluster(
    after first: ClusterID, in settings: EngineSettings, of service: ClusterService, _ log: Logger
) async {
    guard settings.durability == .sync else { return }
    var view = service.view
    // A node that has just joined has the cluster's settings only when its log names it.
    while view.state.nodes.count <= 1 || view.state.nodes[view.selfID] == nil {
        guard (try? await Ticker.shared.sleep(upTo: .seconds(2))) != nil else { return }
        view = service.view
    }
    guard view.state.id != first, view.state.settings.durability == .async else { return }
    log.warning(
        """
        this node has joined a cluster with async durability, so a failure can lose acknowledged \
        writes; the cluster's setting overrides this node's --durability; unless the cluster is a \
        cache, run 'emberctl config set durability=sync sync_without_replicas=auto'
        """)
}
