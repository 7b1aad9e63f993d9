// Which records a full audit drops. It is the "longest queue drop" of fair queueing (McKenney,
// "Stochastic Fairness Queueing", 1990): whoever floods the audit replaces its own records.

extension [AuditRecord] {
    /// The positions of the records that must go so that `limit` are left.
    ///
    /// Each dropped record is chosen in three steps: the user with the most records, then that
    /// user's most frequent host, then that host's most frequent action. The oldest such record
    /// goes. The array must be ordered oldest first, and its last record is never dropped.
    package func surplus(over limit: Int) -> [Int] {
        guard count > limit else { return [] }
        return shares(of: count - limit, among: [Int](indices.dropLast())) { $0.user[...] }
            .flatMap { shares(of: $0.count, among: $0.positions) { $0.host } }
            .flatMap { shares(of: $0.count, among: $0.positions) { $0.action[...] } }
            .flatMap { $0.positions.prefix($0.count) }
    }

    /// Groups the records by `key`, and takes `count` of them one by one from the largest group.
    /// Among groups of equal size, it takes from the one with the oldest record.
    ///
    /// - Returns: The groups that lose records, and how many.
    private func shares(
        of count: Int, among positions: [Int], by key: (AuditRecord) -> Substring
    ) -> [(positions: [Int], count: Int)] {
        var numbers: [Substring: Int] = [:]
        var groups: [[Int]] = []
        for position in positions {
            let name = key(self[position])
            if let number = numbers[name] {
                groups[number].append(position)
            } else {
                numbers[name] = groups.count
                groups.append([position])
            }
        }
        var sizes = groups.map(\.count)
        for _ in 0..<count {
            if let most = sizes.max(), let largest = sizes.firstIndex(of: most) {
                sizes[largest] -= 1
            }
        }
        return zip(groups, sizes).map { (positions: $0, count: $0.count - $1) }
            .filter { $0.count > 0 }
    }
}
