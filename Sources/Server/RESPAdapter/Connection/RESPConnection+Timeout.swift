// Redis' `timeout`: the server closes connections that have been idle for too long.

import EmberCluster
import NIOCore
import Synchronization

extension ServerContext {
    /// Subscribers, monitors and blocked clients are meant to be silent, so they stay.
    func closeIdleClients(at now: Instant) {
        let limit = Duration.seconds(idleSecondsMax.load(ordering: .relaxed))
        guard limit > .zero else { return }
        for client in registry.clients where client.idleTime(at: now) > limit {
            guard !client.isWaiting, !client.isSubscriber,
                !client.details.withLock({ $0.isMonitor })
            else { continue }
            let channel = client.channel
            channel.eventLoop.execute {
                // A request may have arrived meanwhile.
                guard client.idleTime(at: now) > limit,
                    let connection = try? channel.pipeline.syncOperations.handler(
                        type: RESPConnection.self),
                    connection.inbound.acceptsRequests, !connection.outbound.hasHeldReplies
                else { return }
                channel.close(promise: nil)
            }
        }
    }
}
