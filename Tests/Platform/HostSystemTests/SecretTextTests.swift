import EmberCluster
import HostSystem
import Testing

@Suite struct SecretTextTests {
    private static let invisible = [
        " ", "\t", "\u{A0}", "\u{200B}", "\u{200E}", "\u{2060}", "\u{FEFF}", "\u{AD}", "\u{1A}",
        "\u{1B}", "\u{85}", "\u{2028}", "\u{3000}", "\u{3164}", "\u{FE0F}",
    ]
    private static let comments = ["# managed by the deployment", "#", "  ## a \"b\" # c", ""]

    private func fault(_ text: String, _ kind: SecretText.Kind) throws -> SecretFault {
        try #require(throws: SecretFault.self) { try SecretText.single(in: text, of: kind) }
    }

    private func randomSecret(using random: inout SplitMix64) -> String {
        (0..<2).map { _ in (random.next() as UInt64).hexadecimal }.joined()
    }

    /// Puts comments, marks and any kind of line end around the lines.
    private func saved(_ lines: [String], using random: inout SplitMix64) -> String {
        let end = ["\n", "\r\n", "\r"].randomElement(using: &random)!
        let all = lines.flatMap { line in
            let mark = Bool.random(using: &random) ? "\u{FEFF}" : ""
            let before = Self.comments.shuffled(using: &random).prefix(Int(random.next() % 3))
            return (before + [line]).map { mark + $0 }
        }
        return all.joined(separator: end) + String(repeating: end, count: Int(random.next() % 3))
    }

    @Test(arguments: [SecretText.Kind.key, .token, .secret])
    func `nothing around a generated secret changes it`(kind: SecretText.Kind) throws {
        for seed: UInt64 in 0..<500 {
            var random = SplitMix64(seed: seed)
            let secrets = (0...seed % 3).map { _ in randomSecret(using: &random) }
            let lines = secrets.map { secret in
                let padding = (Self.invisible + ["", ""]).shuffled(using: &random)
                let comment = ["", " # old", "\t#2"].randomElement(using: &random)!
                return padding[0] + secret + padding[1] + comment
            }
            let found = try SecretText.entries(in: saved(lines, using: &random), of: kind)
            #expect(found.map(\.text) == secrets, "seed \(seed)")
        }
    }

    @Test func `marks, line ends and lines of comment do not change a password`() throws {
        let passwords = [
            "p", "two words", "a#b", "pässwörd", "it's", "\"x", "//x", "a=b;", "exact:",
        ]
        for seed: UInt64 in 0..<500 {
            var random = SplitMix64(seed: seed)
            let password = passwords.randomElement(using: &random)!
            let text = saved([password], using: &random)
            #expect(try SecretText.single(in: text, of: .password) == password, "seed \(seed)")
        }
    }

    @Test(arguments: SecretText.Kind.allCases)
    func `an inserted invisible character is dropped or named`(kind: SecretText.Kind) {
        for seed: UInt64 in 0..<500 {
            var random = SplitMix64(seed: seed)
            let secret = randomSecret(using: &random)
            let hidden = Self.invisible.dropFirst().randomElement(using: &random)!
            let offset = [0, 16, 32].randomElement(using: &random)!
            let text = String(secret.prefix(offset)) + hidden + secret.dropFirst(offset)
            do throws(SecretFault) {
                let found = try SecretText.single(in: text, of: kind)
                #expect(found == secret && offset != 16, "seed \(seed)")
            } catch {
                #expect(error.cause == .invisible(hidden.unicodeScalars.first!), "seed \(seed)")
                #expect(!error.description.contains(secret.prefix(8)), "seed \(seed)")
            }
        }
    }

    @Test func `every password can be written exactly`() throws {
        let pieces = Self.invisible + ["#", "\"", "\\", "\n", "\r", "\0", "a", "é", "😀"]
        for seed: UInt64 in 0..<500 {
            var random = SplitMix64(seed: seed)
            let password = pieces.shuffled(using: &random).prefix(1 + Int(seed % 6)).joined()
            let escaped = password.utf16.map { "\\u" + $0.hexadecimal }.joined()
            let text = saved(["exact:\"\(escaped)\""], using: &random)
            let found = try SecretText.single(in: text, of: .password)
            #expect(Array(found.utf8) == Array(password.utf8), "seed \(seed)")
        }
        let plain = ##"exact:"#a \"b\" # \\c \n""##
        #expect(try SecretText.single(in: plain, of: .password) == "#a \"b\" # \\c \n")
    }

    @Test(arguments: [
        ("", "is empty"), (" \r\n", "is empty"), ("# hunter2\n", "only comments"),
        ("#hunter2\n", "line 1 begins with '#'"), ("#hunter2\nnote", "line 1 begins with '#'"),
        ("hunter2\nother\n", "several lines"), ("hunter2 # shop", "'#' after a space"),
        ("\"hunter2\"", "in quotes"), ("'hunter2'", "in quotes"), ("“hunter2”", "in quotes"),
        ("hunter2 \n", "ends with a space"), (" hunter2", "begins or ends with a space"),
        ("hunter2\u{A0}", "U+00A0"), ("hunter2\u{FFFD}", "not UTF-8"),
        ("; hunter2", "looks like a comment"), ("exact:\"hunter2", "no valid JSON string"),
        ("exact:\"\"", "no valid JSON string"), ("exact:\"hunter2\"x\"", "no valid JSON string"),
        (#"exact:"hunter2\ud800""#, "no valid JSON string"),
    ])
    func `an ambiguous password is refused with its cause`(text: String, cause: String) throws {
        let message = try fault(text, .password).description
        #expect(message.contains(cause))
        #expect(!message.contains("hunter2"))
    }

    @Test func `a generated password in a variable is refused only if it is in quotes`() throws {
        let symbols = (33...126).map { String(Unicode.Scalar(UInt8($0))) }
        for first in symbols {
            for last in symbols where first != last || !["\"", "'"].contains(first) {
                let password = first + "x7#b" + last
                #expect(try SecretText.value(password + "\r\n", of: .password) == password)
            }
        }
        #expect(try SecretText.value("#x7!b", of: .secret) == "#x7!b")
        #expect(try SecretText.value("# ours\nx7!b", of: .password) == "x7!b")
        for text in ["# ours", "#ours\nx7!b", "#x7!b ", "'x7!b'"] {
            #expect(throws: SecretFault.self) { try SecretText.value(text, of: .password) }
        }
    }

    @Test func `a phrase may have spaces, and a token may not`() throws {
        #expect(try SecretText.single(in: " a long phrase ", of: .secret) == "a long phrase")
        #expect(try fault("a long phrase #1", .secret).cause == .trailingComment)
        #expect(try fault("\"abc\" # quoted", .secret).cause == .quotes)
        #expect(try fault("Bearer abc", .token).cause == .innerSpace)
        #expect(try SecretText.single(in: "# ours\nnew\nold\n", of: .token) == "new")
        #expect(try SecretText.single(in: "0a0a#old key #2", of: .key) == "0a0a")
    }
}
