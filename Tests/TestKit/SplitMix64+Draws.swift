package import EmberCluster

extension SplitMix64 {
    /// A number of `0..<bound`. Unlike `Int.random`, it is the same with every version of Swift.
    package mutating func below(_ bound: Int) -> Int { Int(next() % UInt64(bound)) }
}
