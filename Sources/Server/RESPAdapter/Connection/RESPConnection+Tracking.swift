// The parts of client-side caching that belong to a connection and to its thread.

import DataPath
import EmberCluster
import Keyspace
import NIOCore

extension RESPConnection {
    /// `CLIENT CACHING` counts for one command or one transaction. Other subcommands of `CLIENT`,
    /// and `ASKING`, may come in between.
    ///
    /// - Parameter id: Of the command that has ended; nil for an unknown one.
    @inline(never)
    func endReversedCaching(after id: CommandID?) {
        guard options.isCachingReversed, !isInTransaction else { return }
        if let id, id == .asking || ServerCommand.table[id].container?.description == "client" {
            return
        }
        options.isCachingReversed = false
        options.tracker.cachesReads.toggle()
    }
}

extension IOThread {
    /// How soon a lease that is given back before its end is noticed.
    private static let leaseCheckInterval = Duration.milliseconds(100)

    /// Checks the lease from now on, for as long as clients of this node cache keys. Each thread
    /// with such clients does that, because another thread may be stuck.
    func watchLease(in server: ServerContext) {
        server.keyEvents.noteLease(isHeld: gate.holdsLease, in: server)
        guard !isLeaseCheckDue else { return }
        isLeaseCheckDue = true
        let rest = gate.replyLease.map { gate.refreshedAt.duration(to: $0.until) }
        let delay = min(rest ?? Self.leaseCheckInterval, Self.leaseCheckInterval)
        eventLoop.scheduleTask(in: .nanoseconds(delay.wholeNanoseconds)) { [self] in
            isLeaseCheckDue = false
            refresh()
            if server.keyEvents.readTable({ $0.clientCount }) > 0 { watchLease(in: server) }
        }
    }
}
