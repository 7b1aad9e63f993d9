// Content negotiation, for the event stream, which has two formats.

import HTTPServer

extension HTTPRequest {
    /// The media type that suits the client best (RFC 9110, section 12.5.1); nil if none does.
    /// - Parameter offered: In the order of our preference, which decides between equals.
    func acceptedType(of offered: [String]) -> String? {
        let fields = headers.fields.filter { $0.name.isEqualIgnoringASCIICase(to: "Accept") }
        guard !fields.isEmpty else { return offered.first }
        let ranges = fields.flatMap { $0.value.split(separator: ",") }.map(MediaRange.init)
        var best: (type: String, quality: Double)?
        for type in offered {
            // The most specific range counts.
            let match = ranges.filter { $0.matches(type) }.max { $0.precision < $1.precision }
            guard let match, match.quality > best?.quality ?? 0 else { continue }
            best = (type, match.quality)
        }
        return best?.type
    }
}

/// One item of `Accept`, such as `text/*;q=0.5`.
private struct MediaRange {
    let type: String
    /// 0 means "not this one".
    let quality: Double

    init(_ text: Substring) {
        let parts = text.split(separator: ";").map { $0.trimmingSpaces().lowercased() }
        type = parts.first ?? ""
        let weight = parts.dropFirst().first { $0.hasPrefix("q=") }
        quality = weight.flatMap { Double($0.dropFirst(2)) } ?? 1
    }

    /// `*/*` is less precise than `text/*`, and that less than a whole type.
    var precision: Int { type == "*/*" ? 0 : type.hasSuffix("/*") ? 1 : 2 }

    func matches(_ other: String) -> Bool {
        switch precision {
        case 0: true
        case 1: other.hasPrefix(type.dropLast())
        default: other == type
        }
    }
}
