/// A kind of event.
public enum EventType: String, Hashable, Sendable, CaseIterable {
    /// The stream begins here. Read the state now, and every later change follows.
    case streamStarted = "stream_started"
    /// Events before this one are lost. Read the state anew.
    case gap
    /// The node is in another cluster now. Read the state anew.
    case clusterChanged = "cluster_changed"
    case nodeAdded = "node_added"
    case nodeRemoved = "node_removed"
    case addressChanged = "address_changed"
    case shardChanged = "shard_changed"
    case primaryChanged = "primary_changed"
    case slotsChanged = "slots_changed"
    case leaderChanged = "leader_changed"
    case healthChanged = "health_changed"
    case operationChanged = "operation_changed"
    case operationProgressed = "operation_progressed"
    case hostChanged = "host_changed"
    case leavingChanged = "leaving_changed"
    case specChanged = "spec_changed"
    /// A `FLUSHALL` or `FLUSHDB` has removed keys of a shard.
    case keysFlushed = "keys_flushed"
}
