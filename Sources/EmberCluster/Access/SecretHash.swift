/// The SHA-256 hash of a password or a token, as Redis stores passwords.
public struct SecretHash: Hashable, Sendable {
    /// The 32 bytes as four big-endian words.
    package let words: SIMD4<UInt64>

    package init(words: SIMD4<UInt64>) { self.words = words }

    /// Parses exactly 64 hexadecimal digits of either case; nil for anything else.
    public init?(hex text: some StringProtocol) {
        guard text.utf8.count == 64 else { return nil }
        var words = SIMD4<UInt64>()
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
        let difference = left.words ^ right.words
        return difference[0] | difference[1] | difference[2] | difference[3] == 0
    }

    /// Hashes only the first eight bytes, which are enough to spread values over a table.
    public func hash(into hasher: inout Hasher) { hasher.combine(words[0]) }
}

extension SecretHash: CustomStringConvertible {
    /// Hides the value, so that no log line shows it by accident. ``hex`` has it.
    public var description: String { "<hash>" }
}
