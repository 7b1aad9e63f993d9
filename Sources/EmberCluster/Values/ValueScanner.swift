// What the parsers of sizes, durations, times and Booleans share. See "Values that people write"
// in EmberCluster/DESIGN.md.

/// Why a text is not a value, and what to write instead.
///
/// The description never repeats the text, which might be a misplaced secret. It names units and
/// forms, but no example value, because only the caller knows which values are in range.
package struct ValueError: Error, Hashable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// Reads a short text from left to right. White space around the text is ignored.
package struct ValueScanner {
    /// Longer than any time that a common tool prints, also with the name of its zone.
    package static let byteLimit = 128

    private var rest: ArraySlice<Unicode.Scalar>

    package init(_ text: some StringProtocol) throws(ValueError) {
        guard text.utf8.count <= Self.byteLimit else {
            throw ValueError("the value is longer than \(Self.byteLimit) bytes")
        }
        rest = Array(text.unicodeScalars)[...]
        while rest.last?.properties.isWhitespace == true { rest.removeLast() }
        skipSpaces()
    }

    package var isAtEnd: Bool { rest.isEmpty }

    package var next: Unicode.Scalar? { rest.first }

    /// Whether one of the `marks` comes next, and a digit after it.
    package func hasDigit(after marks: String) -> Bool {
        guard let next, marks.unicodeScalars.contains(next) else { return false }
        return rest.dropFirst().first.map(Self.isDigit) ?? false
    }

    /// Consumes the next character if it is one of the `marks`.
    package mutating func take(oneOf marks: String) -> Bool {
        guard let next, marks.unicodeScalars.contains(next) else { return false }
        rest.removeFirst()
        return true
    }

    package mutating func take(while isWanted: (Unicode.Scalar) -> Bool) -> String {
        let run = rest.prefix(while: isWanted)
        rest = rest[run.endIndex...]
        return String(String.UnicodeScalarView(run))
    }

    package mutating func skipSpaces() { _ = take { $0.properties.isWhitespace } }

    package mutating func digits() -> String { take(while: Self.isDigit) }

    /// ASCII letters, and the two characters that Unicode has for the prefix micro.
    package mutating func letters() -> String {
        take { $0.isASCII ? $0.properties.isAlphabetic : $0 == "\u{B5}" || $0 == "\u{3BC}" }
    }

    /// Consumes a number such as `15`, `1.5`, `.5` or `1.5e+09`; nil if none comes next.
    mutating func number() throws(ValueError) -> DecimalNumber? {
        guard !hasDigit(after: "-") else { throw ValueError("the value must not be negative") }
        var number = DecimalNumber(whole: digits())
        if hasDigit(after: "."), take(oneOf: ".") { number.fraction = digits() }
        guard !number.whole.isEmpty || !number.fraction.isEmpty else { return nil }
        guard !hasDigit(after: ",'_.") else {
            throw ValueError(
                """
                a comma or another separator in a number is ambiguous; leave out thousands \
                separators, and use a point for decimals
                """)
        }
        var ahead = self
        guard ahead.take(oneOf: "eE") else { return number }
        _ = ahead.take(oneOf: "+")
        guard let exponent = UInt8(ahead.digits()) else { return number }
        self = ahead
        number.exponent = Int(exponent)
        return number
    }

    private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { ("0"..."9").contains(scalar) }
}

/// A number as its digits, because `Double` would round large sizes.
struct DecimalNumber {
    var whole: String
    var fraction = ""
    var exponent = 0

    var isZero: Bool { (whole + fraction).allSatisfy { $0 == "0" } }

    /// False also for `1.000`, which is a thousand in many countries.
    var isInteger: Bool { fraction.count <= exponent }

    /// The product, rounded down; nil if it is above `limit`.
    func times(_ unit: Int64, limit: Int64) -> Int64? {
        let shifted = fraction + String(repeating: "0", count: exponent)
        guard let integer = Int64("0" + whole + shifted.prefix(exponent)) else { return nil }
        // From the last digit to the first, so that no step exceeds ten units.
        let part = shifted.utf8.dropFirst(exponent).reversed().reduce(Int128(0)) {
            ($0 + Int128($1 - 0x30) * Int128(unit)) / 10
        }
        let product = Int128(integer) * Int128(unit) + part
        return product <= limit ? Int64(product) : nil
    }
}
