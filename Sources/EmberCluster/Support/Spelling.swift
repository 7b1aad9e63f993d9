extension Sequence<String> {
    /// The name that was probably meant by a mistyped one; nil if none is close.
    ///
    /// Case, dashes and underscores do not count. Of equally close names the first one wins.
    package func closest(to typed: String) -> String? {
        // Skip long input: the comparison takes quadratic time, and no valid name is longer than 64
        // bytes.
        guard typed.utf8.count <= 64 else { return nil }
        let letters = typed.significantLetters
        let best = map { (name: $0, distance: editDistance(letters, $0.significantLetters)) }
            .min { $0.distance < $1.distance }
        guard let best, best.distance <= Swift.min(letters.count / 3, 3) else { return nil }
        return best.name
    }
}

extension String {
    fileprivate var significantLetters: [Character] { lowercased().filter { !"-_".contains($0) } }
}

/// The number of letters to insert, remove, replace or swap with a neighbour to turn one word into
/// the other (optimal string alignment distance).
private func editDistance(_ left: [Character], _ right: [Character]) -> Int {
    var rows = [Array(0...right.count)]
    for i in left.indices {
        var row = [i + 1]
        for j in right.indices {
            let replaced = rows[i][j] + (left[i] == right[j] ? 0 : 1)
            var cost = min(replaced, rows[i][j + 1] + 1, row[j] + 1)
            if i > 0, j > 0, left[i] == right[j - 1], left[i - 1] == right[j] {
                cost = min(cost, rows[i - 1][j - 1] + 1)
            }
            row.append(cost)
        }
        rows.append(row)
    }
    return rows[left.count][right.count]
}
