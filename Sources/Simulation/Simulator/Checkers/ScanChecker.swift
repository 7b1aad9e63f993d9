import ClusterEngine
import ClusterService
import EmberCluster

/// Watches the scans of ``ScanClient``s (see "Scans" in Keyspace/DESIGN.md).
///
/// A scan lists each key that exists throughout. A failover may lose a key for good, so these are
/// the keys that still exist at the end of the run. A scan never returns to an earlier slot, and it
/// ends when the cluster is healed.
final class ScanChecker: Checker {
    /// The keys that the present scan of each client has listed.
    private var listed: [Int: Set<[UInt8]>] = [:]
    /// For each key, the time at which the first scan ended without it.
    private var missed: [[UInt8]: Int64] = [:]

    func began(by client: Int) { listed[client] = [] }

    func received(_ page: KeyPage, after cursor: ScanCursor?, by client: Int, in world: World) {
        listed[client]?.formUnion(page.keys.map(\.name.bytes))
        if let next = page.cursor {
            guard let cursor, next.slot.index < cursor.slot.index else { return }
            return world.fail(.scanDoesNotAdvance, "the cursor \(next.text) follows \(cursor.text)")
        }
        let keys = listed.removeValue(forKey: client) ?? []
        for key in ScanClient.keys where !keys.contains(key) && missed[key] == nil {
            missed[key] = world.time
        }
    }

    func finished(in world: World) {
        if let client = listed.keys.min() {
            return world.fail(.scanDoesNotAdvance, "the scan of client \(client) does not end")
        }
        guard !missed.isEmpty, let state = world.reference?.state else { return }
        for key in ScanClient.keys {
            let owner = state.primary(of: keySlot(key))?.id
            guard let time = missed[key],
                let node = world.nodes.first(where: { $0.identity?.node == owner }),
                world.execute("EXISTS", key, at: node) == ":1"
            else { continue }
            let name = String(decoding: key, as: UTF8.self)
            return world.fail(
                .scanMissesKey,
                "n\(node.index) has \(name); a scan ended without it at \(time / 1_000_000) ms")
        }
    }
}
