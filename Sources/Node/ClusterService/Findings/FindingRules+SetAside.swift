// Findings about set-aside data, which waits for an operator's decision. Each entry is sent in the
// node's report like a failed check. It is not a check of `/readyz`, because the node itself is
// healthy.

import EmberCluster

extension FindingRules {
    /// The prefix of the check name for a set-aside entry. The entry's id follows it.
    static let setAsideCheckPrefix = "set_aside:"
    /// The maximum number of entries in a node's report. A large shard can produce hundreds of
    /// entries, and the size of a report is limited.
    private static let setAsideLimit = 4

    /// The failure that a node reports while it cannot write a set-aside entry to its disk.
    static let unsavedOrphans = (
        name: "unsaved_orphans",
        message: """
        the keys of slots that were reassigned without a migration cannot be saved to \
        set-aside files, because the disk is full or failing
        """
    )

    static func failures(of entries: [SetAsideData]) -> [(name: String, message: String)] {
        let total =
            entries.count > setAsideLimit
            ? "; the node has \(entries.count) set-aside entries in total" : ""
        return entries.prefix(setAsideLimit).map { entry in
            let message = """
                \(entry.byteCount) bytes of keys that may exist on no other node were saved to \
                files, as set-aside entry \(entry.id)\(total)
                """
            return (setAsideCheckPrefix + entry.id, message)
        }
    }

    /// The finding for a reported failure about set-aside data; nil if the check is about something
    /// else.
    func dataSetAside(_ check: String, at node: NodeID, since: Int64, _ evidence: String)
        -> Finding?
    {
        if check == Self.unsavedOrphans.name {
            return setAsideFailed(at: node, since: since, evidence)
        }
        guard check.hasPrefix(Self.setAsideCheckPrefix) else { return nil }
        let id = String(check.dropFirst(Self.setAsideCheckPrefix.count))
        // Validate the id, because it comes from another node and is put into a command line.
        guard id.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" }) else { return nil }
        var finding = Finding(
            .dataSetAside, of: "node:\(node)", since: since, evidence,
            remedy: """
                if you need the saved keys, export them to the primary that owns their slots; \
                delete the set-aside entry after the export, or to discard the keys
                """,
            .alternatives([
                .exportSetAside(id: id),
                .deleteSetAside(id: id, on: node),
            ]))
        finding.id += ":\(id)"
        return finding
    }

    private func setAsideFailed(at node: NodeID, since: Int64, _ evidence: String) -> Finding {
        var finding = Finding(
            .dataSetAside, of: "node:\(node)", since: since, evidence,
            remedy: """
                free up disk space on the node; if its shard has been given these slots back, do \
                not stop the node until then, because the keys are only in its memory
                """,
            .only(.showChecks(of: node)))
        finding.id += ":unsaved"
        return finding
    }
}
