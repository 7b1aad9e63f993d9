/// Rows in aligned columns, without borders, so that `grep` and `awk` can read them.
struct Table {
    private let titles: [String]
    private let rightAligned: Set<String>
    private var rows: [[StyledText]] = []

    /// - Parameter rightAligned: The titles of the columns that hold numbers.
    init(_ titles: [String], rightAligned: Set<String> = []) {
        self.titles = titles
        self.rightAligned = rightAligned
    }

    /// Names with their values, one pair on each line.
    static func fields(_ pairs: [(name: String, value: StyledText)]) -> [StyledText] {
        var table = Table(["", ""])
        for pair in pairs { table.add([StyledText(pair.name, .dim), pair.value]) }
        return Array(table.lines.dropFirst())
    }

    mutating func add(_ cells: [StyledText]) {
        precondition(cells.count == titles.count, "\(cells.count) cells for the columns \(titles)")
        rows.append(cells)
    }

    mutating func add(plain cells: [String]) { add(cells.map { StyledText($0) }) }

    /// The titles, and then the rows. No line ends in spaces.
    var lines: [StyledText] {
        let all = [titles.map { StyledText($0, .bold) }] + rows
        let widths = titles.indices.map { column in all.map { $0[column].width }.max() ?? 0 }
        return all.map { cells in
            var line: StyledText = ""
            var gap = 0
            for (column, cell) in cells.enumerated() {
                let padding = widths[column] - cell.width
                let isRight = rightAligned.contains(titles[column])
                if isRight { gap += padding }
                if cell.width > 0 {
                    line = "\(line)\(String(repeating: " ", count: gap))\(cell)"
                    gap = 0
                }
                gap += (isRight ? 0 : padding) + 2
            }
            return line
        }
    }
}
