import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore

/// Removes keys of slots that another shard has now, and watches memory, traffic and idle
/// clients.
///
/// Only `loop` uses `next` and `nextDrop`.
final class StoreUpkeep: @unchecked Sendable {
    /// Interval of the steps: ten per second, as in Redis.
    private static let interval = TimeAmount.milliseconds(100)

    private let server: ServerContext
    private let loop: any EventLoop
    private var next: Scheduled<Void>?
    /// A step between the regular ones, while the keys of a flushed database are freed.
    private var nextDrop: Scheduled<Void>?
    /// Whether the last check has found the store full; nil before the first one.
    private var isFull: Bool?
    private var memory = MemoryWatch()

    init(_ server: ServerContext, on loop: any EventLoop) {
        self.server = server
        self.loop = loop
        loop.execute { self.schedule() }
    }

    /// Ends the steps. Any thread may call this.
    func cancel() {
        loop.execute {
            self.next?.cancel()
            self.nextDrop?.cancel()
            self.next = nil
            self.nextDrop = nil
        }
    }

    private func schedule() {
        // With nothing to remove, a step follows each second, together with the idle expiry cycle.
        let isIdle = !server.keyspace.hasOutdated()
        let delay = isIdle ? TimeAmount(Ticker.shared.timeToNextTick) : Self.interval
        next = loop.scheduleTask(in: delay) {
            self.followTopology()
            self.dropOutdated()
            self.watchMemory()
            self.server.closeIdleClients(at: NodeClock.now())
            self.server.statistics.sample(self.server.keyspace, at: NodeClock.now())
            self.schedule()
        }
    }

    /// Loads the topology here too, for a node without client commands.
    private func followTopology() {
        let now = NodeClock.now()
        server.keyspace.follow(server.serving.routing.owned, at: now)
        // Keys that have migrated are dropped before that, and need no log line.
        let found = server.keyspace.takeFoundOutdated(since: now.advanced(by: .seconds(-5)))
        guard found.keys > 0 else { return }
        let delay = server.settings.outdatedKeyLifetime
        server.logger.notice(
            """
            this node still holds keys in slots that another shard now serves; they will be \
            dropped from memory after --outdated-keys-ms
            """,
            metadata: [
                "keys": "\(found.keys)", "slots": "\(found.slots)",
                "after_ms": "\(delay.wholeMilliseconds)",
            ])
    }

    /// Reports that little memory is left below the limit, and then that writes are refused.
    private func watchMemory() {
        // A limit that was lifted ends the condition.
        let unlimited = self.isFull == true ? Int.max : nil
        guard let limit = server.keyspace.memoryLimit ?? unlimited else { return }
        let used = server.keyspace.bytesUsed()
        memory.observe(
            byteCount: used, limit: server.keyspace.isCache ? nil : limit,
            refusalCount: server.statistics.errorCount("OOM"))
        server.published.isMemoryFull = memory.level == .full
        let isFull = memory.level >= .nearlyFull
        guard isFull != self.isFull else { return }
        let isFirst = self.isFull == nil
        self.isFull = isFull
        server.published.report(
            HostCondition(
                .memory, isWell: !isFull,
                isFull
                    ? """
                    keys use almost all of the \(limit) bytes that --max-memory allows; writes \
                    that do not fit are refused; delete keys or raise the limit
                    """
                    : "keys use less memory than --max-memory allows, or can be evicted"))
        if isFull {
            server.logger.warning(
                """
                memory for keys is almost used up; writes that do not fit are refused; delete keys \
                or raise --max-memory
                """,
                metadata: ["used_bytes": "\(used)", "max_memory": "\(limit)"])
        } else if !isFirst {
            server.logger.notice(
                "memory for keys is available again",
                metadata: ["used_bytes": "\(used)", "max_memory": "\(limit)"])
        }
    }

    private func dropOutdated() {
        nextDrop?.cancel()
        let pause = OutdatedKeyPace.step(
            in: server.keyspace, of: server.keyspaceKind,
            lifetime: server.settings.outdatedKeyLifetime, clock: { NodeClock.now() })
        nextDrop = pause.map { loop.scheduleTask(in: TimeAmount($0)) { self.dropOutdated() } }
    }
}
