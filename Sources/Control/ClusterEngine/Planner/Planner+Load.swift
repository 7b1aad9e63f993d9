// The last goal: the shards have about the same load.

extension Planner {
    mutating func balanceLoad() {}
}
