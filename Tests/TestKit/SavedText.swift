package import EmberCluster

/// The same lines as people, editors and Windows save them.
package enum SavedText {
    /// UTF-8 with any kind of line end. The byte-order mark and the final line end may be missing.
    package static func utf8(_ lines: [String], using random: inout SplitMix64) -> [UInt8] {
        let end = ["\n", "\r\n", "\r"][random.below(3)]
        let mark = random.below(2) == 0 ? "\u{FEFF}" : ""
        // An empty last line exists only through its end.
        let isEnded = !lines.isEmpty && (lines.last == "" || random.below(2) == 0)
        return Array((mark + lines.joined(separator: end) + (isEnded ? end : "")).utf8)
    }

    /// UTF-16 or UTF-32 in either byte order and with or without a mark, or Latin-1 with an accent.
    package static func notUTF8(_ lines: [String], using random: inout SplitMix64) -> [UInt8] {
        let text = (random.below(2) == 0 ? "\u{FEFF}" : "") + lines.joined(separator: "\r\n") + "\n"
        let isBigEndian = random.below(2) == 0
        func bytes(of unit: some FixedWidthInteger) -> [UInt8] {
            withUnsafeBytes(of: isBigEndian ? unit.bigEndian : unit.littleEndian) { Array($0) }
        }
        switch random.below(3) {
        case 0: return text.utf16.flatMap { bytes(of: $0) }
        case 1: return text.unicodeScalars.flatMap { bytes(of: $0.value) }
        default: return Array("\(text)# caf".utf8) + [0xE9, 0x0A]
        }
    }
}
