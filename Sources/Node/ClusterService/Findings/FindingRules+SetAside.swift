// Data that a node has set aside waits for an operator's decision. Each entry travels in the node's
// report, like a check that fails. It is no check of `/readyz`, because the node itself is well.

import EmberCluster

extension FindingRules {
    /// The entry's id follows.
    static let setAsideCheckPrefix = "set_aside:"
    /// The keys of a large shard can be hundreds of entries, and a report has a limit.
    private static let setAsideLimit = 4

    static func failures(of entries: [SetAsideData]) -> [(name: String, message: String)] {
        let total = entries.count > setAsideLimit ? "; it has \(entries.count) such entries" : ""
        return entries.prefix(setAsideLimit).map { entry in
            let message =
                "\(entry.byteCount) bytes that no other node is known to hold are set aside as "
                + entry.id + total
            return (setAsideCheckPrefix + entry.id, message)
        }
    }

    /// Nil for another check.
    func dataSetAside(_ check: String, at node: NodeID, since: Int64, _ evidence: String)
        -> Finding?
    {
        guard check.hasPrefix(Self.setAsideCheckPrefix) else { return nil }
        let id = check.dropFirst(Self.setAsideCheckPrefix.count)
        // It comes from another node, and goes into a command line.
        guard id.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" }) else { return nil }
        var finding = Finding(
            .dataSetAside, of: "node:\(node)", since: since, evidence,
            remedy: "if you need its keys, send them to the primary that has their slots; then "
                + "remove the entry",
            [
                .shell(
                    "ember-node --data-dir DIRECTORY --export-set-aside \(id) "
                        + "| redis-cli -h HOST -p PORT --pipe"),
                .request(method: "DELETE", path: "/v1/set_aside/\(id)?node_id=\(node)"),
            ])
        finding.id += ":\(id)"
        return finding
    }
}
