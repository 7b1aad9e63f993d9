/// The one parser of sizes.
///
/// Units have the meanings of Redis, in either case: `1k` is 1,000 bytes, and `1kb` is 1,024.
/// Kubernetes agrees on `1k` and `1G`, and its `1Ki` is 1,024 bytes, as is `1KiB`.
package enum SizeText {
    private static let units: [String: Int64] = {
        var units: [String: Int64] = ["": 1, "b": 1, "byte": 1, "bytes": 1]
        var decimal: Int64 = 1
        var binary: Int64 = 1
        for prefix in ["k", "m", "g", "t", "p", "e"] {
            decimal *= 1_000
            binary *= 1_024
            units[prefix] = decimal
            for suffix in ["b", "i", "ib"] { units[prefix + suffix] = binary }
        }
        return units
    }()

    private static let malformed = ValueError(
        """
        write a number of bytes, or a number with one of the units kb, mb, gb, tb, KiB, MiB, GiB, \
        TiB, Ki, Mi, Gi, Ti (powers of 1024) or k, m, g, t (powers of 1000)
        """)

    /// Reads a size such as `4096`, `1gb`, `512Mi` or `1.5 GiB`, rounded down to whole bytes.
    package static func bytes(_ text: some StringProtocol) throws(ValueError) -> Int {
        var scanner = try ValueScanner(text)
        let (count, _) = try size(from: &scanner)
        guard scanner.isAtEnd else { throw malformed }
        return count
    }

    /// Reads a size that may end in `/s`.
    package static func bytesPerSecond(_ text: some StringProtocol) throws(ValueError) -> Int {
        var scanner = try ValueScanner(text)
        let (count, unit) = try size(from: &scanner)
        // Redis takes `Mb` for megabytes, but in a rate it usually means megabits.
        guard !["Kb", "Mb", "Gb", "Tb"].contains(unit) else {
            throw ValueError("in a rate, \(unit) could mean bits; for bytes, write KiB, MiB or GiB")
        }
        if scanner.take(oneOf: "/"), scanner.letters() != "s" { throw malformed }
        guard scanner.isAtEnd else { throw malformed }
        return count
    }

    private static func size(
        from scanner: inout ValueScanner
    ) throws(ValueError) -> (count: Int, unit: String) {
        guard let number = try scanner.number() else { throw malformed }
        scanner.skipSpaces()
        let name = scanner.letters()
        guard let unit = units[name.lowercased()] else { throw malformed }
        guard unit > 1 || number.isInteger else {
            throw ValueError("a number of bytes has no decimals; remove the point, or add a unit")
        }
        // `1.5G` is binary for INFO, du and systemd, and decimal for Kubernetes. Redis refuses it.
        guard name.count > 1 || number.isInteger else {
            let prefix = name.uppercased()
            throw ValueError(
                """
                with decimals, \(name) could mean powers of 1000 or of 1024; write \(prefix)iB \
                for a size from INFO, du or systemd, or else a whole number
                """)
        }
        guard let count = number.times(unit, limit: .max) else {
            throw ValueError("the size is too large")
        }
        // Zero often means that there is no limit.
        guard count > 0 || number.isZero else { throw ValueError("the size is less than a byte") }
        return (Int(count), name)
    }
}
