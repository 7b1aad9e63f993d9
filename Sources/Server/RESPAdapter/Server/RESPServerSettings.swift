package import Keyspace
package import DataPath
package import RESPCodec
package import TransportSecurity

/// The settings of the RESP listener.
package struct RESPServerSettings: Sendable {
    /// Address to listen on.
    package var host = "127.0.0.1"
    /// 0 takes any free port; ``RESPServer/port`` says which.
    package var port: UInt16 = 0
    /// Nil: only plain connections. The limits hold for both ports together.
    package var tls: TLSListening?
    /// If false, connections wait in the backlog until ``RESPServer/beginAccepting()``.
    package var acceptsAtOnce = true
    /// For clients of Sentinel; it speaks TLS if ``port`` does. Nil: none; 0: any free port.
    package var sentinelPort: UInt16?
    /// The same with TLS, beside a plain ``port``.
    package var sentinelTLSPort: UInt16?
    /// The name by which clients of Sentinel ask for the primary.
    package var sentinelName = "mymaster"
    /// Threads that read, execute and write. One thread already saturates the client side of a
    /// two-core machine; a second pays off when cores are idle, and costs contended partitions.
    package var threads = 1
    /// Open connections. Lower: clients are turned away with Redis' `max number of clients` error.
    /// Higher: a descriptor and a few hundred bytes each.
    package var connectionLimit = 10_000
    /// The most connections that the open file limit allows now. `maxclients` never exceeds it.
    package var connectionCapacity: @Sendable () -> Int = { .max }
    /// Connections beyond the limit, for the cluster's own imports and restores. Lower: a storm of
    /// refused clients may displace those before they have logged in. Higher: a descriptor each.
    package var reservedConnections = 64
    /// The check `connections` recovers after so long without a refusal. Lower: it flaps while
    /// clients retry. Higher: the operator waits longer to see that a remedy has worked.
    package var refusalMemory = Duration.seconds(15)
    package static let connectionLimitMax = 1_000_000
    /// `SHUTDOWN` calls this. It begins the graceful stop of the node, and returns at once.
    package var stopNode: @Sendable () -> Void = {}
    /// The limits for the memory that one request may take.
    package var requestLimits = RequestLimits()
    /// Bytes of replies that wait for a client before its further requests wait too. Lower: more
    /// turns for large replies. Higher: memory per slow reader.
    package var outputPauseBytes = 256 << 10
    /// Bytes of replies that wait for a client before its connection is closed: reached only by a
    /// single reply of that size, since nothing is executed while ``outputPauseBytes`` wait.
    package var outputByteLimit = 1 << 30
    /// Bytes of one reply beyond which it takes no further value; the client gets an error instead.
    /// Lower: `MGET`, `KEYS` and `EXEC` must ask for less. Higher: one short request takes more
    /// memory, about twice this much.
    package var replyByteLimit = 256 << 20
    /// Maximum number of request bytes that wait in memory for a client that does not read its
    /// replies. Without it, a client that writes a whole pipeline before it reads would wait for
    /// ever. Lower: such pipelines must be shorter. Higher: more memory per client.
    package var heldInputLimit = 256 << 20
    /// The same limit for all clients together. Large replies that they have not read may take as
    /// much again.
    package var totalHeldInputLimit = 1 << 30
    /// How long a client at one of these limits may leave its replies unread before its connection
    /// is closed. In this state, client and server wait for each other.
    package var stallLimit = Duration.seconds(30)
    /// How long a client that has closed its side of the connection may wait for the cluster. It is
    /// usually gone. Lower: tools such as `nc` miss slow replies. Higher: clients that give up keep
    /// counting towards ``connectionLimit`` for longer.
    package var halfClosedTimeout = Duration.seconds(2)
    /// How long a connection may stay without a login, if it needs one. Lower: people cannot type
    /// `AUTH` in time. Higher: anonymous clients keep their memory and their descriptors for
    /// longer.
    package var authenticationTimeout = Duration.seconds(10)
    /// How long `EXEC` goes on with commands that read many keys, such as `KEYS`. Later ones get
    /// an error, and a later slow write undoes the transaction. Lower: fewer of them fit into one
    /// transaction. Higher: all clients wait longer.
    package var transactionTimeLimit = Duration.seconds(2)
    /// Steps of matching patterns for the messages of one request. Lower: the patterns miss
    /// messages of long scripts sooner. Higher: other clients wait longer.
    package var patternStepLimit = PatternBudget.usualSteps
    /// Bytes that keys, values and tables may take before commands that need memory are refused;
    /// nil for no limit. Client buffers, the backlog and the allocator need memory too: about three
    /// quarters of the machine's are safe. Higher: the system may kill the process.
    package var memoryLimit: Int?
    /// The keys that are evicted at ``memoryLimit``, so that such commands are not refused.
    package var evictionPolicy = EvictionPolicy.noEviction
    /// The node's own length of a lease. `CONFIG GET` reports it while the log has none.
    package var leaseLength = Duration.milliseconds(1_500)
    /// How long keys are kept after their slot went to another shard. They are never served again,
    /// but tools can still count and list them. Lower: less time to notice a mistake. Higher: more
    /// memory.
    package var outdatedKeyLifetime = Duration.seconds(60)
    /// Commands that take so many microseconds enter `SLOWLOG`; negative: none does. Lower: more
    /// commands are copied, under one lock. Higher: fewer slow ones are seen.
    package var slowLogMicroseconds = 10_000
    /// Entries of `SLOWLOG`, up to ``slowLogLimitMax``. Lower: less history. Higher: up to 8 KiB
    /// for each.
    package var slowLogLimit = 128
    package static let slowLogLimitMax = 10_000
    /// `LATENCY` records the events that keep an I/O thread for so long; zero: none. Lower: short
    /// events displace older ones. Higher: fewer are seen.
    package var latencyThreshold = Duration.zero
    /// Whether `INFO stats` shows the longest hold of a partition of the store. That costs each
    /// command two system calls.
    package var measuresPartitionHolds = false
    package var scripts = ScriptSettings()
    /// A script or a transaction whose effects and messages have more bytes is undone.
    package var scriptEffectByteLimit = UnitBudget.effectByteLimit
    /// The product's version, for `INFO`.
    package var version = "dev"
    /// The commit that the program was built from, for `INFO`; nil if it is unknown.
    package var commit: String?
    /// The path of the file with the node's settings, for `INFO`; nil without one.
    package var configFile: String?
    /// Connections that wait to be accepted; Redis' `tcp-backlog`. The kernel allows no more than
    /// `net.core.somaxconn`, which has the same default. Lower: when all clients reconnect after a
    /// failover, the surplus is dropped, and tries again only a second later. Higher: kernel
    /// memory.
    package var backlog = 4_096

    package init() {}

    /// The most bytes of one client that wait to be executed: one request, or many behind a reply.
    var queryBufferLimit: Int { max(requestLimits.requestByteLimit, heldInputLimit) }

    /// One sentence for each invalid setting; empty if all are valid.
    package var problems: [String] {
        let checks: [(Bool, String)] = [
            ((1...64).contains(threads), "--io-threads must be from 1 to 64"),
            (connectionLimit > 0, "--max-clients must be positive"),
            (
                outputPauseBytes >= 1_024,
                "the backpressure threshold for replies must be at least 1 KiB"
            ),
            (
                outputByteLimit >= outputPauseBytes,
                "the output limit must not be below the backpressure threshold"
            ),
            (
                heldInputLimit >= 0 && totalHeldInputLimit >= heldInputLimit,
                "--max-memory-clients must be at least --client-buffer-limit"
            ),
            ((1...65_535).contains(backlog), "the TCP listen backlog must be from 1 to 65535"),
        ]
        return checks.filter { !$0.0 }.map(\.1)
    }
}
