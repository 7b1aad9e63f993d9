// A scan of the whole cluster reads only slots that this node serves as their primary (see "Scans"
// in Keyspace/DESIGN.md). A replica may lack keys, and a client that alternates between nodes would
// begin a slot again and again.

import ClusterEngine
import EmberCluster
package import Keyspace

extension ServingGate {
    /// Calls `body` with keys until the page is full, or until this node does not serve the next
    /// slot. A partition is locked while `body` runs.
    package func scan(
        _ scan: inout KeyScan, in keyspace: some InspectedKeyspace, _ body: (ScannedKey) -> Void
    ) -> ScanStop {
        scan.topologyNumber = routing.owned.number
        while let slot = scan.cursor?.slot {
            var opening: Revision?
            switch admit(Request(.slot(slot))) {
            case .serve: break
            case .openSlot(let route, _): opening = route.opening
            case .wait: return .wait
            case .readCopy, .serveWithoutLease, .refuse: return .elsewhere
            }
            if let stop = keyspace.advance(&scan, opening: opening, body) { return stop }
        }
        return .end
    }
}
