extension Int {
    /// Reads a number with one of Redis' units: `1k` is 1,000 bytes, and `1kb` is 1,024.
    package init?(byteCount text: String) {
        let units = [
            "": 1, "b": 1, "k": 1_000, "kb": 1 << 10, "m": 1_000_000, "mb": 1 << 20,
            "g": 1_000_000_000, "gb": 1 << 30,
        ]
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        guard let number = Int(digits), let unit = units[text[digits.endIndex...].lowercased()]
        else { return nil }
        let (count, overflows) = number.multipliedReportingOverflow(by: unit)
        guard !overflows else { return nil }
        self = count
    }

    /// Reads a size in an option of `ember-node` or `emberctl`. It accepts Redis' units, and also
    /// `KiB`, `MiB` and `GiB`, which equal `kb`, `mb` and `gb`.
    package init?(sizeOption text: String) {
        let isBinary = ["kib", "mib", "gib"].contains(text.suffix(3).lowercased())
        self.init(byteCount: isBinary ? "\(text.dropLast(2))b" : text)
    }
}
