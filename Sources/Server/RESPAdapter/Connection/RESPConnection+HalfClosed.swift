// A client that has closed its socket looks like one that only sends nothing more. The second kind
// gets its replies. The first kind must not keep its place while the cluster makes it wait:
// for replicas, for a lease, for a slot, for a change of the topology or for another server.

import EmberCluster
import NIOCore

extension RESPConnection {
    /// The client sends nothing more. `WAIT` answers now, and every other wait gets a time limit.
    func endWaits(_ context: ChannelHandlerContext) {
        state.pointee.wait?.cancel()
        closeIfStillWaiting(context)
    }

    /// A change that has begun goes on without its client, as in Redis.
    private func closeIfStillWaiting(_ context: ChannelHandlerContext) {
        guard context.channel.isActive else { return }
        let unexecuted = state.pointee.backlog.readableBytes
        let timeout = TimeAmount.nanoseconds(server.settings.halfClosedTimeout.wholeNanoseconds)
        context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [weak self] in
            guard let self, let context = state.pointee.context else { return }
            guard isWaiting, state.pointee.backlog.readableBytes == unexecuted else {
                return closeIfStillWaiting(context)
            }
            context.close(promise: nil)
        }
    }

    /// Whether the client waits for this node. Otherwise this node waits for it to read.
    private var isWaiting: Bool {
        switch state.pointee.phase {
        case .waiting, .yielding: true
        case .serving, .closing: state.pointee.heldReplies > 0
        }
    }
}
