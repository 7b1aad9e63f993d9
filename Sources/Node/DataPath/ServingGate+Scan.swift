// A scan of the whole cluster reads only slots that this node serves as their primary (DESIGN D24).
// A replica may lack keys, and a client that alternates between nodes would begin a slot again and
// again.

import ClusterEngine
import EmberCluster
package import Keyspace

extension ServingGate {
    /// Shows keys until the page is full, or until this node cannot go on. `body` runs while a
    /// partition is held.
    package func scan(
        _ scan: inout KeyScan, in keyspace: some InspectedKeyspace, _ body: (ScannedKey) -> Void
    ) -> ScanStop {
        scan.topologyNumber = routing.owned.number
        while let slot = scan.cursor?.slot {
            let open = openRoute(slot)
            guard open != nil || admits(slot, isWrite: false) else {
                return isPaused(slot) || mustWait ? .wait : .elsewhere
            }
            if let stop = keyspace.advance(&scan, opening: open?.opening, body) { return stop }
        }
        return .end
    }
}
