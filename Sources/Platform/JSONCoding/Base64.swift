import CSodium

/// Base64 with padding (RFC 4648, section 4), by libsodium. JSON has no other way to carry bytes.
package enum Base64 {
    private static let variant = sodium_base64_VARIANT_ORIGINAL

    package static func string(_ bytes: [UInt8]) -> String {
        var text = [CChar](repeating: 0, count: sodium_base64_encoded_len(bytes.count, variant))
        sodium_bin2base64(&text, text.count, bytes, bytes.count, variant)
        return String(decoding: text.dropLast().map { UInt8($0) }, as: UTF8.self)
    }

    /// Nil for any character outside the alphabet, white space included, and for wrong padding.
    /// Unused bits in the last digit are ignored.
    package static func bytes(_ text: String) -> [UInt8]? {
        // libsodium 1.0.18 reads every byte above 127 as the digit `/`.
        guard text.utf8.allSatisfy({ $0 < 0x80 }) else { return nil }
        // It refuses unused bits that are set. So the padding is read as zero digits, and the bytes
        // that these complete are dropped.
        let padding = text.hasSuffix("==") ? 2 : text.hasSuffix("=") ? 1 : 0
        let digits = String(text.dropLast(padding)) + String(repeating: "A", count: padding)
        var bytes = [UInt8](repeating: 0, count: digits.utf8.count + 1)
        var count = 0
        let status = sodium_base642bin(
            &bytes, bytes.count, digits, digits.utf8.count, nil, &count, nil, variant)
        return status == 0 ? Array(bytes.prefix(count - padding)) : nil
    }
}
