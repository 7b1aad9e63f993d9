import APIDocuments
import EmberCluster
import JSONCoding

/// A glob as the members `pattern` and `pattern_encoding` of a body have it.
struct KeyPattern {
    let text: String?
    let encoding: String?

    /// For clients that are no admins. A pattern may be the name of a key.
    static let redacted = KeyPattern(text: "(redacted)", encoding: nil)

    /// Nil without a pattern.
    var bytes: [UInt8]? {
        get throws(Problem) {
            let encoding = try encoding?.choice(
                \SlotKeyDocument.Encoding.rawValue, at: "/pattern_encoding")
            guard let text else { return nil }
            guard let bytes = encoding == .base64 ? Base64.bytes(text) : Array(text.utf8) else {
                throw Problem(fault: "must be base64", at: "/pattern")
            }
            guard (1...KeyJobRequest.patternByteLimit).contains(bytes.count) else {
                throw Problem(
                    fault:
                        "must be 1 to \(KeyJobRequest.patternByteLimit) bytes long", at: "/pattern")
            }
            return bytes
        }
    }
}

extension KeyPattern {
    init(_ bytes: [UInt8]) {
        let text = bytes.contains(0) ? nil : String(validating: bytes, as: UTF8.self)
        self.init(text: text ?? Base64.string(bytes), encoding: text == nil ? "base64" : nil)
    }
}
