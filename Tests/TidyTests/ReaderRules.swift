/// The programs read text files with `TextFile`, so that all of them follow the same rules.
enum ReaderRules {
    private static let targets: Set<String> = ["ember-node", "emberctl"]
    private static let calls = ["fopen(", "fread(", "getline(", "O_RDONLY"]

    /// They read binary files, flush directories, or show the end of a log.
    private static let exempt: Set<String> = [
        "BackupWriter.swift", "DevNode.swift", "LocalRDBFile.swift",
    ]

    static func ownReaders(_ file: SourceFile) -> [Finding] {
        guard let target = file.sourceTarget, targets.contains(target), file.isSwift,
            !exempt.contains(String(file.name))
        else { return [] }
        return calls.flatMap { call in
            file.code(has: call).map {
                file.finding(at: $0, "`\(call)`: a second reader of files", "use TextFile")
            }
        }
    }
}
