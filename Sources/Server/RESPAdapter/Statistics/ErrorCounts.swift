/// Error replies by their first word. A script chooses that word, and may take it from a key.
package struct ErrorCounts: Hashable, Sendable {
    /// The longest word that has a count of its own, in bytes.
    static let codeByteLimit = 32
    /// The codes of scripts that have a count of their own. Redis has the same limit.
    private static let scriptCodeLimit = 128
    /// Counts all words without a count of their own.
    private static let otherCode = "OTHER"
    private static let serverCodes: Set<String> = [
        "ASK", "BUSY", "BUSYGROUP", "BUSYKEY", "CLUSTERDOWN", "CROSSSLOT", "ERR", "EXECABORT",
        "INVALIDOBJ", "IOERR", "LOADING", "MASTERDOWN", "MISCONF", "MOVED", "NOAUTH", "NOGROUP",
        "NOPERM", "NOPROTO", "NOREPLICAS", "NOSCRIPT", "NOTBUSY", "OOM", "READONLY", "TESTFAILED",
        "TRYAGAIN", "UNBLOCKED", "UNKILLABLE", "WRONGPASS", "WRONGTYPE", otherCode,
    ]

    /// For `INFO`: the codes of the server, and the first codes of scripts.
    private(set) var byCode: [String: UInt64] = [:]
    private var scriptCodeCount = 0

    /// For the metrics, which show no word that a client has chosen.
    package var byServerCode: [String: UInt64] {
        let counts = byCode.map { (Self.serverCodes.contains($0) ? $0 : Self.otherCode, $1) }
        return Dictionary(counts, uniquingKeysWith: +)
    }

    var total: UInt64 { byCode.values.reduce(0, +) }

    /// Clients follow a redirect, so it is no failure.
    package var totalWithoutRedirects: UInt64 {
        total - byCode["MOVED", default: 0] - byCode["ASK", default: 0]
    }

    mutating func count(_ word: String) {
        var code = Self.isCode(word) ? word : Self.otherCode
        if byCode[code] == nil, !Self.serverCodes.contains(code) {
            if scriptCodeCount < Self.scriptCodeLimit {
                scriptCodeCount += 1
            } else {
                code = Self.otherCode
            }
        }
        byCode[code, default: 0] += 1
    }

    private static func isCode(_ word: String) -> Bool {
        (1...codeByteLimit).contains(word.utf8.count)
            && word.utf8.allSatisfy { $0 &- UInt8(ascii: "A") < 26 || $0 == UInt8(ascii: "_") }
    }
}
