/// What a release has stored is kept as it was recorded. A fixture that is recorded again would
/// hide a change of format from the tests that open it.
enum FixtureRules {
    static let folder = "Tests/System/Compatibility/"
    static let list = folder + "SHA256SUMS"

    /// Whether the file is in the directory of a release, whose name is a version or a commit.
    static func isRecorded(_ path: String) -> Bool {
        guard path.hasPrefix(folder) else { return false }
        let parts = path.dropFirst(folder.count).split(separator: "/")
        return parts.count > 1 && parts[0].allSatisfy { $0.isHexDigit || $0 == "." }
    }

    /// - Parameters:
    ///   - found: The output of `sha256sum` for the recorded files, with paths from ``folder``.
    ///   - listed: The text of ``list``, in the same form.
    static func changes(found: String, listed: String) -> [Finding] {
        let now = sums(in: found)
        let recorded = sums(in: listed)
        return Set(now.keys).union(recorded.keys).sorted().compactMap { name in
            guard now[name] != recorded[name] else { return nil }
            guard recorded[name] != nil else {
                return Finding(
                    path: folder + name, line: 0, reason: "a new fixture",
                    remedy: "add it to \(list)")
            }
            return Finding(
                path: folder + name, line: 0,
                reason: "a recorded fixture \(now[name] == nil ? "is missing" : "has changed")",
                remedy: "take it back from git; a new format adds fixtures")
        }
    }

    private static func sums(in text: String) -> [String: Substring] {
        var sums: [String: Substring] = [:]
        for line in text.split(separator: "\n") {
            sums[String(line.dropFirst(66))] = line.prefix(64)
        }
        return sums
    }
}
