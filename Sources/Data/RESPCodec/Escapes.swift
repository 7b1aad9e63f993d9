private let hexDigits = Array("0123456789abcdef".utf8)

/// Appends a byte of a word that stands in double quotes. The escapes are those that `redis-cli`
/// reads.
package func appendEscaped(_ byte: UInt8, to line: inout [UInt8]) {
    switch byte {
    case UInt8(ascii: "\\"), UInt8(ascii: "\""): line += [UInt8(ascii: "\\"), byte]
    case 0x20...0x7E: line.append(byte)
    case 0x07: line += "\\a".utf8
    case 0x08: line += "\\b".utf8
    case 0x09: line += "\\t".utf8
    case 0x0A: line += "\\n".utf8
    case 0x0D: line += "\\r".utf8
    default:
        line += "\\x".utf8
        line.append(hexDigits[Int(byte >> 4)])
        line.append(hexDigits[Int(byte & 15)])
    }
}
