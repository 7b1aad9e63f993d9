/// Counters of a node's replication since the process started.
package struct ReplicationTotals: Hashable, Sendable {
    /// Copies of the store that were begun for replicas.
    package internal(set) var fullCount = 0
    /// Of these, the ones that did not reach their end.
    package internal(set) var failedCount = 0
    /// Replicas that went on where they were.
    package internal(set) var partialCount = 0
    /// Total duration of the copies that reached their end.
    package internal(set) var fullTime = Duration.zero
    /// Effects that this node has dropped, because a new primary lacked them.
    package internal(set) var givenUpBytes: UInt64 = 0
}
