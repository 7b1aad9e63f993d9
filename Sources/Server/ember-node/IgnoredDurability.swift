import ClusterEngine
import ClusterService
import EmberCluster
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
