import EmberCluster

/// Calls that wait for the answers of the primaries.
///
/// Invariant: each of them waits for somebody, between two turns.
struct QueryBook: Sendable {
    struct Query: Sendable {
        /// Number of the request to the primaries.
        let id: UInt64
        let caller: CallID
        let deadline: Instant
        var awaited: Set<NodeID>
        /// The answers that have come, merged.
        var answer: PrimaryAnswer
    }

    private var queries: [Query] = []

    var count: Int { queries.count }

    mutating func add(_ query: Query) { queries.append(query) }

    /// Late and repeated answers are ignored.
    mutating func answered(_ id: UInt64, by node: NodeID, with answer: PrimaryAnswer) {
        guard let position = queries.firstIndex(where: { $0.id == id }),
            queries[position].awaited.remove(node) != nil
        else { return }
        queries[position].answer.merge(answer)
    }

    /// Removes the queries that have all their answers, and those that are late.
    ///
    /// - Parameter time: Nil if only complete ones end.
    mutating func takeEnded(lateAt time: Instant?) -> [Query] {
        let isOver = { (query: Query) in
            query.awaited.isEmpty || time.map { query.deadline <= $0 } ?? false
        }
        defer { queries.removeAll(where: isOver) }
        return queries.filter(isOver)
    }

    func checkInvariants() {
        precondition(queries.allSatisfy { !$0.awaited.isEmpty }, "a query waits for nobody")
    }
}
