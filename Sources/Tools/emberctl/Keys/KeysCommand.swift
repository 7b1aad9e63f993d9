import APIDocuments
import ArgumentParser
import JSONCoding

struct KeysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys",
        abstract: "Lists, analyzes, expires and deletes keys across the cluster.",
        subcommands: [
            KeysList.self, KeysWhere.self, KeysHot.self, KeysAnalyze.self, KeysCount.self,
            KeysDelete.self, KeysExpire.self, KeysResult.self, KeysDatabases.self,
        ])
}

/// The option of every command that names or lists keys.
struct DatabaseOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The database number, in a cluster with numbered databases. (default: 0)",
            valueName: "number"))
    var database: Int?

    var query: [String: String] { database.map { ["database": "\($0)"] } ?? [:] }
}

extension Format {
    /// `3 fields`, `12 bytes`.
    static func length(_ length: Int, of type: String) -> String {
        let units = ["string": "byte", "hash": "field", "set": "member", "zset": "member"]
        return count(length, units[type] ?? "item")
    }

    /// `12.5%`.
    static func share(_ part: Double, of whole: Double) -> String {
        let tenths = whole > 0 ? Int((min(max(part / whole, 0), 1) * 1_000).rounded()) : 0
        return "\(tenths / 10).\(tenths % 10)%"
    }
}

extension KeyNameDocument {
    /// The name for a terminal.
    var text: StyledText { "\(escapedKey)\(is_truncated ? "…" : "", .dim)" }

    /// A name that is no text has `\xff` for its other bytes.
    var escapedKey: String {
        let bytes = encoding == SlotKeyDocument.Encoding.base64.rawValue ? Base64.bytes(key) : nil
        let escaped = bytes?.map { byte in
            (0x20..<0x7F).contains(byte) && byte != UInt8(ascii: "\\")
                ? String(Unicode.Scalar(byte))
                : "\\x" + Format.padded(String(byte, radix: 16), to: 2, with: "0")
        }
        return escaped?.joined() ?? key
    }
}
