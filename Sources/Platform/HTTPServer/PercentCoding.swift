import EmberCluster

/// Percent-encoding of URI parts (RFC 3986, section 2.1).
package enum PercentCoding {
    /// Encodes every byte that is not an unreserved character.
    package static func encode(_ text: some StringProtocol) -> String {
        text.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isUnreserved =
                character.isLetter || character.isNumber || "-._~".contains(character)
            if character.isASCII, isUnreserved { return String(character) }
            return (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }

    /// The bytes that `text` stands for; nil if a `%` is not followed by two hexadecimal digits.
    static func decode(_ text: some Collection<UInt8>) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var rest = text[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            guard let high = rest.popFirst().flatMap(Hexadecimal.value),
                let low = rest.popFirst().flatMap(Hexadecimal.value)
            else { return nil }
            bytes.append(high << 4 | low)
        }
        return bytes
    }

    /// As `decode`, as text; nil too if the bytes are not UTF-8.
    static func decodeText(_ text: Substring) -> String? {
        guard text.utf8.contains(UInt8(ascii: "%")) else { return String(text) }
        return decode(text.utf8).flatMap { String(validating: $0, as: UTF8.self) }
    }
}
