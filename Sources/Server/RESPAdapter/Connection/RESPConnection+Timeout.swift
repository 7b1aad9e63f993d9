// Redis' `timeout`: the server closes connections that have been idle for too long.

import EmberCluster
import Synchronization

extension ServerContext {
    func closeIdleClients(at now: Instant) {
        let limit = Duration.seconds(idleSecondsMax.load(ordering: .relaxed))
        guard limit > .zero else { return }
        let idle = registry.clients.filter { $0.isIdle(for: limit, at: now) }
        ConnectionRegistry.close(idle, ifIdleFor: limit, at: now)
    }
}
