import BusSecurity
import Glibc
import HostSystem
import TestKit
import Testing

@testable import ember_node

@Suite struct FormerSecretsTests {
    private static let secret = "0123456789abcdef0123456789abcdef"
    private static let template = "\u{FEFF}# cluster secret, managed by the deployment\n"

    @Test(arguments: [
        (template + secret, "line 1 has a byte-order mark"),
        ("\u{FEFF}\(secret)\r\n", "line 1 has a byte-order mark"),
        ("# ours\n\(secret)\u{A0}\n", "line 2 has the invisible character U+00A0"),
        ("\(secret) # since May\n", "line 1 has a comment"),
        ("\"\(secret)\"\n", "line 1 is in quotes"),
        ("\(secret)\r\(secret)0\r", "U+000D"),
    ])
    func `what 0.8.0 reads differently is named`(text: String, cause: String) throws {
        let found = try #require(FormerSecrets.difference(in: Array(text.utf8)))
        #expect(found.contains(cause))
        #expect(!found.contains(Self.secret))
    }

    @Test func `random bytes are a secret only for 0.8.0`() {
        let bytes = Array(Self.secret.utf8) + [0xFF]
        #expect(FormerSecrets.difference(in: bytes) == "line 1 is not UTF-8 text")
    }

    @Test(arguments: [
        secret, "# ours\r\n\r\n  \(secret)\t\r\n\(secret)0", "a phrase of several long words",
        "\u{FEFF}# short\n\(secret)",
    ])
    func `a file that 0.8.0 reads alike, or refuses, needs no rotation`(text: String) {
        #expect(FormerSecrets.difference(in: Array(text.utf8)) == nil)
    }

    @Test func `a new node takes the secret below a marked comment, and nothing else`() throws {
        let directory = try TemporaryDirectory()
        try directory.write(Array((Self.template + Self.secret).utf8), to: "secret")
        chmod(directory("secret"), 0o600)
        var warnings: [String] = []
        let ring = try SecretFile.keyRing(
            in: directory("secret"), dataDirectory: directory("data"), warn: { warnings.append($0) }
        )
        #expect(warnings.count == 1)
        #expect(
            warnings.allSatisfy { $0.contains("byte-order mark") && $0.contains("cannot join") })
        #expect(try ring == KeyRing(secretFile: Self.secret))
        #expect(try BootstrapTokens.read(directory("secret")).count == 1)
        #expect(try directory.names() == ["secret"])
    }
}
