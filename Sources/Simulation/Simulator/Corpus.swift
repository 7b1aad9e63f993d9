/// Seeds that have failed once: `SCENARIO SEED`, and behind a `#` what it was.
package enum Corpus {
    /// Skips lines of another form.
    package static func parse(_ text: String) -> [RunRequest] {
        text.split(separator: "\n").compactMap { line in
            let words = line.prefix { $0 != "#" }.split(separator: " ")
            guard words.count == 2, let seed = UInt64(words[1]) else { return nil }
            return RunRequest(scenario: String(words[0]), seed: seed)
        }
    }
}
