// One cause makes one finding. A node that is down also makes a replica fall behind, leaves a shard
// without a successor, and costs a voter. Each rule finds its part, and names what explains it.

extension Finding {
    /// Names a finding that another one is a part of.
    typealias Whole = (code: Code, subject: String)

    /// The parts with one code add at most so many clauses to the evidence of their whole.
    fileprivate static let clauseLimit = 3

    /// The same finding, as a part of the first of these that is found too.
    ///
    /// - Parameter clause: What this adds to the evidence of that one; nil if nothing.
    func part(of wholes: [Whole], adding clause: String? = nil) -> Finding {
        var finding = self
        finding.wholeIDs = wholes.map { Self.id(of: $0.code, $0.subject) }
        finding.clause = clause
        return finding
    }
}

extension [Finding] {
    /// Those that are no part of another one, with the evidence of their parts.
    package var merged: [Finding] {
        let positions = Dictionary(zip(map(\.id), indices)) { first, _ in first }
        func root(of position: Int) -> Int {
            self[position].wholeIDs.lazy.compactMap { positions[$0] }.first.map(root) ?? position
        }
        var findings = self
        // The loss of a zone can have hundreds of parts.
        var counts: [Int: [Finding.Code: Int]] = [:]
        for part in indices where root(of: part) != part {
            guard let clause = self[part].clause else { continue }
            let whole = root(of: part)
            let code = self[part].code
            let count = counts[whole]?[code] ?? 0
            counts[whole, default: [:]][code] = count + 1
            if count < Finding.clauseLimit { findings[whole].evidence += "; \(clause)" }
            if count == Finding.clauseLimit { findings[whole].evidence += " (and more)" }
        }
        return indices.filter { root(of: $0) == $0 }.map { findings[$0] }
    }
}
