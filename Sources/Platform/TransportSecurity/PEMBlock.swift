// Finds the blocks of a PEM file (RFC 7468) where OpenSSL finds them. GnuTLS decodes their content,
// but would also take a block that is commented out, and stop without an error at a truncated one.

internal import HostSystem

/// One certificate, key or other object of a PEM file.
struct PEMBlock {
    /// Such as `CERTIFICATE`.
    let label: String
    /// From the start of the BEGIN line to the last dash of the END line. It is no copy.
    let bytes: ArraySlice<UInt8>

    private static let begin = Array("-----BEGIN ".utf8)
    private static let end = Array("-----END ".utf8)
    private static let dashes = Array("-----".utf8)

    var isCertificate: Bool { ["CERTIFICATE", "X509 CERTIFICATE"].contains(label) }
    var isPrivateKey: Bool { label.hasSuffix("PRIVATE KEY") }

    var text: [UInt8] { Array(bytes) + "\n".utf8 }

    /// Skips everything between the blocks, in whatever encoding it is.
    ///
    /// - Returns: Nil if a block lacks its first or its last line.
    static func all(in bytes: [UInt8]) -> [PEMBlock]? {
        var blocks: [PEMBlock] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            rest = rest.drop { $0 <= UInt8(ascii: " ") || TextFile.byteOrderMark.contains($0) }
            let line = rest.prefix { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") }
            guard let label = label(in: line, after: begin) else {
                let endsInMarker =
                    line.count == rest.count && line.count > dashes.count
                    && (begin.starts(with: line) || line.starts(with: begin))
                guard !endsInMarker, label(in: line, after: end) == nil else { return nil }
                rest = rest[line.endIndex...]
                continue
            }
            rest = rest[(label.endIndex + dashes.count)...]
            let lastLine = end + label + dashes
            guard let stop = position(of: dashes, in: rest), rest[stop...].starts(with: lastLine)
            else { return nil }
            rest = rest[(stop + lastLine.count)...]
            let whole = bytes[line.startIndex..<rest.startIndex]
            blocks.append(PEMBlock(label: String(decoding: label, as: UTF8.self), bytes: whole))
        }
        return blocks
    }

    private static func label(
        in line: ArraySlice<UInt8>, after marker: [UInt8]
    ) -> ArraySlice<UInt8>? {
        guard line.starts(with: marker) else { return nil }
        let rest = line.dropFirst(marker.count)
        return position(of: dashes, in: rest).map { rest[..<$0] }
    }

    private static func position(of mark: [UInt8], in bytes: ArraySlice<UInt8>) -> Int? {
        bytes.indices.first { bytes[$0] == mark[0] && bytes[$0...].starts(with: mark) }
    }
}
