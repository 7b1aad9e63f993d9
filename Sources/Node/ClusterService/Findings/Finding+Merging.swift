// Merges findings, so that one cause is reported once. For example, a node that is down also makes
// a replica fall behind, leaves a shard without a successor, and costs a voter. Each rule reports
// its own symptom (a *part*), and names the findings that would explain it (its *wholes*).

extension Finding {
    /// Identifies a finding that explains another one, and into which that one is merged.
    typealias Whole = (code: Code, subject: String)

    /// When findings are merged into the one that explains them, at most this many with the same
    /// code add their text to its evidence.
    fileprivate static let clauseLimit = 3

    /// Returns a copy that will be merged into another finding that explains it, instead of being
    /// listed separately. `wholes` are the candidates, and the first that is actually reported is
    /// used.
    ///
    /// - Parameter clause: The text that is added to the evidence of that whole; nil to add
    ///   nothing.
    func part(of wholes: [Whole], adding clause: String? = nil) -> Finding {
        var finding = self
        finding.wholeIDs = wholes.map { Self.id(of: $0.code, $0.subject) }
        finding.clause = clause
        return finding
    }
}

extension [Finding] {
    /// The findings after merging: a finding that another one explains is removed, and its text is
    /// added to the evidence of that other finding.
    package var merged: [Finding] {
        let positions = Dictionary(zip(map(\.id), indices)) { first, _ in first }
        func root(of position: Int) -> Int {
            self[position].wholeIDs.lazy.compactMap { positions[$0] }.first.map(root) ?? position
        }
        var findings = self
        // Count the merged findings by code in order to limit the text, because one cause can
        // explain hundreds of them.
        var counts: [Int: [Finding.Code: Int]] = [:]
        for part in indices where root(of: part) != part {
            let whole = root(of: part)
            guard let clause = self[part].clause, self[whole].facts.isEmpty else { continue }
            let code = self[part].code
            let count = counts[whole]?[code] ?? 0
            counts[whole, default: [:]][code] = count + 1
            if count < Finding.clauseLimit { findings[whole].evidence += "; \(clause)" }
            if count == Finding.clauseLimit { findings[whole].evidence += " (and more)" }
        }
        return indices.filter { root(of: $0) == $0 }.map { findings[$0] }
    }
}
