/// A node may reword its messages in any release, so `emberctl` only prints them.
enum ProseRules {
    private static let fields = ["message", "detail", "evidence", "remedy"]
    private static let parsers = [
        "contains", "hasPrefix", "starts", "split", "replacing", "firstRange", "firstMatch",
    ]

    static func parsedMessages(_ file: SourceFile) -> [Finding] {
        guard file.sourceTarget == "emberctl", file.isSwift else { return [] }
        let calls = fields.flatMap { field in
            parsers.flatMap { ["\(field).\($0)(", "\(field)?.\($0)(", "\(field).\($0) {"] }
        }
        return calls.flatMap { file.code(has: $0) }.sorted().map {
            file.finding(
                at: $0, "the wording of a node's message may change",
                "use the code or a typed field, and add one to the API if there is none")
        }
    }
}
