import CLua

/// The SHA-1 of a script's source, as 40 hexadecimal digits in lower case. It names the script.
package struct ScriptDigest: Hashable, Sendable, CustomStringConvertible {
    private var words: (UInt64, UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0, 0)

    package init(of source: UnsafeRawBufferPointer) {
        withUnsafeMutableBytes(of: &words) { ember_sha1_hex(.init(source), $0.baseAddress) }
    }

    /// Reads the argument of `EVALSHA`, in either case. Returns nil unless it has 40 bytes.
    package init?(digits: UnsafeRawBufferPointer) {
        guard digits.count == 40 else { return nil }
        func word(_ index: Int) -> UInt64 {
            let bytes = digits.loadUnaligned(fromByteOffset: index &* 8, as: UInt64.self)
            // A letter has the bit 0x40, and the bit 0x20 makes it lower case.
            return bytes | (bytes & 0x4040_4040_4040_4040) &>> 1
        }
        words = (word(0), word(1), word(2), word(3), word(4))
    }

    package func withDigits<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        withUnsafeBytes(of: words, body)
    }

    package var description: String { withDigits { String(decoding: $0, as: UTF8.self) } }

    package static func == (left: Self, right: Self) -> Bool { left.words == right.words }

    package func hash(into hasher: inout Hasher) { hasher.combine(words.0) }

    // A script is looked up several times in each run, and SipHash would cost as much as a short
    // script does. A digest is well mixed already. The seed keeps clients from choosing buckets.
    // swift-format-ignore: NoLeadingUnderscores
    package func _rawHashValue(seed: Int) -> Int {
        let key = UInt64(truncatingIfNeeded: seed) &* 0x9E37_79B9_7F4A_7C15
        let product = (words.0 ^ key).multipliedFullWidth(by: words.1 &+ key)
        return Int(truncatingIfNeeded: product.high ^ product.low)
    }
}

extension ember_lua_bytes {
    init(_ bytes: UnsafeRawBufferPointer) { self.init(base: bytes.baseAddress, count: bytes.count) }

    var buffer: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: base, count: count) }

    var text: String { String(decoding: buffer, as: UTF8.self) }
}
