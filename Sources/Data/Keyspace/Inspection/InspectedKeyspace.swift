package import EmberCluster

/// The store of a node, for those who inspect its keys without knowing its locks.
/// ``EmbeddedKeyspace`` is the one implementation, and documents the functions.
package protocol InspectedKeyspace {
    func follow(_ owned: OwnedSlots, at now: Instant)
    func advance(
        _ scan: inout KeyScan, opening: Revision?, _ body: (ScannedKey) -> Void
    ) -> ScanStop?
    func beginSampling(_ id: UInt64, in database: Database?, by order: HotKeyOrder) -> Bool
    func endSampling(_ id: UInt64, limit: Int) -> HotKeys
}

extension EmbeddedKeyspace: InspectedKeyspace {}
