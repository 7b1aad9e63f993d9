/// Counters of a node's replication since the process started.
package struct ReplicationTotals: Hashable, Sendable {
    /// Full synchronisations that this node has begun for replicas.
    package internal(set) var fullCount = 0
    /// Full synchronisations that broke off before their end.
    package internal(set) var failedCount = 0
    /// Partial synchronisations, in which a replica continued from the backlog.
    package internal(set) var partialCount = 0
    /// Total duration of the copies that reached their end.
    package internal(set) var fullTime = Duration.zero
    /// Bytes of effects that this node has dropped, because a new primary lacked them.
    package internal(set) var givenUpBytes: UInt64 = 0
}
