/// The SHA-256 hash of a password or a token, as Redis stores passwords.
public struct SecretHash: Hashable, Sendable {
    /// The 32 bytes as four big-endian words.
    ///
    /// They are not one vector of 32 bytes. If such a value lives across an `await`, the compiler
    /// may give the function too small a frame, and the function then corrupts its task's memory.
    package struct Words: Sendable {
        fileprivate var high = SIMD2<UInt64>()
        fileprivate var low = SIMD2<UInt64>()

        package init() {}

        package init(_ first: UInt64, _ second: UInt64, _ third: UInt64, _ fourth: UInt64) {
            high = SIMD2(first, second)
            low = SIMD2(third, fourth)
        }

        package var indices: Range<Int> { 0..<4 }

        package subscript(index: Int) -> UInt64 {
            get { index < 2 ? high[index] : low[index - 2] }
            set { if index < 2 { high[index] = newValue } else { low[index - 2] = newValue } }
        }
    }

    package let words: Words

    package init(words: Words) { self.words = words }

    /// Parses exactly 64 hexadecimal digits of either case; nil for anything else.
    public init?(hex text: some StringProtocol) {
        guard text.utf8.count == 64 else { return nil }
        var words = Words()
        for (position, byte) in text.utf8.enumerated() {
            guard let digit = Hexadecimal.value(byte) else { return nil }
            words[position / 16] = words[position / 16] << 4 | UInt64(digit)
        }
        self.words = words
    }

    /// 64 lower-case hexadecimal digits.
    public var hex: String { words.indices.map { words[$0].hexadecimal }.joined() }

    /// Compares in constant time, so that the timing does not reveal where two hashes differ.
    public static func == (left: SecretHash, right: SecretHash) -> Bool {
        let difference = (left.words.high ^ right.words.high) | (left.words.low ^ right.words.low)
        return difference[0] | difference[1] == 0
    }

    /// Hashes only the first eight bytes, which are enough to spread values over a table.
    public func hash(into hasher: inout Hasher) { hasher.combine(words[0]) }
}

extension SecretHash: CustomStringConvertible {
    /// Hides the value, so that no log line shows it by accident. ``hex`` has it.
    public var description: String { "<hash>" }
}
