// The little that S3 needs of URLs and of XML.

import CurlClient

extension StringProtocol {
    /// Without the white space at both ends.
    var trimmed: String {
        String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }

    /// As SigV4 wants it: all but the unreserved characters of RFC 3986 as `%` and two capitals.
    var percentEncoded: String {
        utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isLetter || character.isNumber || "-_.~".contains(character)
            if byte < 0x80, isPlain { return String(character) }
            return (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}

/// The parameters as SigV4 signs them: sorted, encoded, and each with `=`.
func canonicalQuery(_ parameters: [String: String]) -> String {
    parameters.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.percentEncoded)" }
        .joined(separator: "&")
}

/// The URL of a server: `http` or `https`, a host, and perhaps a port and a path.
struct ServerURL: Sendable, CustomStringConvertible {
    let scheme: String
    /// The host, with its port if there is one.
    var authority: String
    /// Empty, or begins with `/`. It does not end with one.
    let path: String

    init(scheme: String = "https", host: String) {
        self.scheme = scheme
        authority = host
        path = ""
    }

    /// Nil also for a URL with a password or a query.
    init?(_ text: String) {
        guard let scheme = ["https", "http"].first(where: { text.hasPrefix("\($0)://") })
        else { return nil }
        let rest = text.dropFirst(scheme.count + "://".count)
        let isPlain = rest.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.:/[]".contains($0))
        }
        self.scheme = scheme
        authority = String(rest.prefix { $0 != "/" })
        path = rest.dropFirst(authority.count).split(separator: "/").map { "/\($0)" }.joined()
        guard isPlain, !authority.isEmpty else { return nil }
    }

    /// Whether the host is an IP address, which has no subdomains.
    var isNumeric: Bool {
        authority.hasPrefix("[") || authority.allSatisfy { $0.isNumber || ".:".contains($0) }
    }

    var description: String { "\(scheme)://\(authority)\(path)" }
}

/// Part of an XML document in which no element stands within one of its own name.
struct XMLText {
    fileprivate let bytes: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    /// The contents of the elements of this name, at any depth.
    func elements(_ name: String) -> [XMLText] {
        var found: [XMLText] = []
        var rest = bytes
        while let start = Self.find("<\(name)", in: rest) {
            rest = rest[start.upperBound...]
            guard rest.first == UInt8(ascii: ">") || rest.first == UInt8(ascii: " "),
                let head = rest.firstIndex(of: UInt8(ascii: ">"))
            else { continue }
            guard let end = Self.find("</\(name)>", in: rest[head...]) else { break }
            found.append(XMLText(rest[(head + 1)..<end.lowerBound]))
            rest = rest[end.upperBound...]
        }
        return found
    }

    /// The text of the first element of this name.
    subscript(name: String) -> String? {
        guard let element = elements(name).first else { return nil }
        let pieces = String(decoding: element.bytes, as: UTF8.self)
            .split(separator: "&", omittingEmptySubsequences: false)
        return pieces.dropFirst().reduce(into: String(pieces[0])) { text, piece in
            let entity = piece.prefix { $0 != ";" }
            text += Self.character(of: entity).map { String($0) } ?? "?"
            text += piece.dropFirst(entity.count + 1)
        }
    }

    private static func character(of entity: Substring) -> Unicode.Scalar? {
        let named: [Substring: Unicode.Scalar] = [
            "amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'",
        ]
        guard entity.first == "#" else { return named[entity] }
        let number =
            entity.hasPrefix("#x")
            ? UInt32(entity.dropFirst(2), radix: 16) : UInt32(entity.dropFirst())
        return number.flatMap { Unicode.Scalar($0) }
    }

    private static func find(_ text: String, in bytes: ArraySlice<UInt8>) -> Range<Int>? {
        let pattern = Array(text.utf8)
        var rest = bytes
        while let start = rest.firstIndex(of: pattern[0]) {
            if rest[start...].starts(with: pattern) { return start..<start + pattern.count }
            rest = rest[(start + 1)...]
        }
        return nil
    }
}

extension HTTPReply {
    var xml: XMLText { XMLText(body[...]) }

    /// The code of an error of AWS.
    var errorCode: String? {
        xml.elements("Error").first?["Code"].map { String($0.prefix(64).prefix(while: \.isLetter)) }
    }

    /// The beginning of the server's explanation of an error, as one line of printable ASCII. It
    /// may repeat the request's credentials, so call ``redact(_:)`` first.
    var errorMessage: String? {
        let message = xml.elements("Error").first?["Message"] ?? ""
        let printable = message.utf8.prefix(500).map { (0x20..<0x7F).contains($0) ? $0 : 0x20 }
        let line = String(decoding: printable, as: UTF8.self).trimmed
        return line.isEmpty ? nil : line
    }

    /// Removes the secrets from the server's explanation of an error.
    mutating func redact(_ secrets: [String]) {
        guard let message = xml.elements("Error").first?.elements("Message").first?.bytes else {
            return
        }
        var redacted = Array(message)
        for secret in secrets + secrets.map(\.percentEncoded) where !secret.isEmpty {
            redacted.replace(secret.utf8, with: "[redacted]".utf8)
        }
        body.replaceSubrange(message.indices, with: redacted)
    }

    /// For people, as in `403 AccessDenied`.
    var summary: String { errorCode.map { "\(status) \($0)" } ?? "\(status)" }
}
