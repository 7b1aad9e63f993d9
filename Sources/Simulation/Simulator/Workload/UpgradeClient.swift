// An impatient operator asks any node to raise the feature level, even while some members still run
// the old binary or do not answer. The cluster must refuse until every member knows the level.

import ClusterEngine
import ClusterService
import EmberCluster

extension World {
    /// Whether the operator wants a higher feature level, and every member's binary knows one.
    var isLevelDue: Bool {
        guard plan.clients.finalizeInterval != nil, let level = reference?.state.featureLevel
        else { return false }
        return members.allSatisfy { $0.highestLevel > level }
    }

    /// After the workload, the operator asks only if that can succeed, so that the run can end.
    func startUpgradeClient() {
        guard let interval = plan.clients.finalizeInterval else { return }
        spawn { [self] in
            var random = streams.stream("upgrade client")
            while !isOver {
                await sleep(interval)
                guard !isWorkloadOver || isLevelDue else { continue }
                let node = random.pick(isWorkloadOver ? members : nodes)
                guard node.process?.isOpen == true, !node.isPaused,
                    let service = api(of: node)?.service,
                    service.view.state.featureLevel < FeatureLevel.upcoming
                else { continue }
                // The checkers expect the durability that the run began with.
                let kept = service.view.state.settings.durability
                let level = FeatureLevel.upcoming.number
                _ = try? await service.raiseLevel(to: level, durability: kept).commit()
            }
        }
    }
}
