import AccessControl
import EmberCluster
import Foundation
import TestKit
import Testing

/// Each set of rules that the manual or the contract recommends is read from there, and tried.
@Suite struct ManualRuleTests {
    private struct Promise {
        var allowed: [String]
        var refused: [String]
    }

    private static let handshake = [
        "CLIENT SETINFO LIB-NAME x", "PING", "INFO", "COMMAND COUNT", "CLUSTER SLOTS",
        "CLUSTER SHARDS", "CLUSTER NODES",
    ]
    /// No user but an admin may send these.
    private static let harmful = [
        "FLUSHALL", "FLUSHDB", "FUNCTION LOAD x", "FUNCTION RESTORE x", "FUNCTION DELETE x",
        "FUNCTION FLUSH", "ACL SETUSER x", "ACL LIST", "ACL LOG", "CONFIG SET maxmemory 1", "SYNC",
        "MONITOR", "SHUTDOWN", "CLIENT PAUSE 1", "CLIENT KILL ID 999", "KEYS *",
        "MIGRATE example.org 1 secret 0 1",
    ]
    private static let clusterChanges = ["CLUSTER DELSLOTS 1", "CLUSTER MEET 127.0.0.1 7002"]
    private static let reads = ["GET secret", "DUMP secret", "COPY secret {secret}x"]

    private static func application(_ prefix: String) -> Promise {
        Promise(
            allowed: handshake + ["SET \(prefix):1 v", "GET \(prefix):1", "MULTI", "EXEC"],
            refused: harmful + clusterChanges + reads + [
                "SET catalog:1 v", "DEL secret", "SORT \(prefix):1 BY secret", "EVAL x 0",
                "FCALL f 0", "SCRIPT FLUSH", "SUBSCRIBE c", "CLUSTER GETKEYSINSLOT 1 1",
            ])
    }

    /// By the file and the name of the user.
    private static let promises: [String: Promise] = [
        "acl.md root": Promise(
            allowed: handshake + ["ACL SETUSER x", "FUNCTION FLUSH"], refused: []),
        "acl.md shop": application("shop"), "emberctl.md app": application("app"),
        "openapi.json app": application("app"),
        "acl.md exporter": Promise(
            allowed: handshake + ["CONFIG GET *", "SLOWLOG GET", "SLOWLOG LEN", "LATENCY LATEST"],
            refused: harmful + clusterChanges + reads + ["SCAN 0", "RANDOMKEY", "SLOWLOG RESET"]),
        "acl.md tool": Promise(
            allowed: handshake + clusterChanges + ["DBSIZE", "MIGRATE 127.0.0.1 7001 absent 0 1"],
            refused: harmful + reads),
        "kubernetes.md app": Promise(
            allowed: handshake + ["SET k v", "EVAL return 0"], refused: harmful + clusterChanges),
    ]

    /// The rules without passwords, by the keys of ``promises``.
    private static func recipes() throws -> [String: String] {
        let docs = Repository.url("deploy/docs")
        let pages = try FileManager.default.subpathsOfDirectory(atPath: docs.path)
        var recipes: [String: String] = [:]
        for page in pages where page.hasSuffix(".md") {
            let text = try String(contentsOf: docs.appendingPathComponent(page), encoding: .utf8)
                .replacing("\\\n", with: " ")
            for found in text.matches(of: #/acl setuser (\w+) on (?:"[^"]*"|'[^']*')(.*)/#) {
                recipes["\(page) \(found.1)"] = found.2.filter { $0 != "'" }
            }
            for found in text.matches(of: #/user (?:create|update) (\w+) .*--rules '([^']*)'/#) {
                recipes["\(page) \(found.1)"] = String(found.2)
            }
        }
        let contract = try String(
            contentsOf: Repository.url("openapi/openapi.json"), encoding: .utf8)
        for found in contract.matches(of: #/"rules": \[("~(\w+):[^\]]*)\]/#) {
            recipes["openapi.json \(found.2)"] = found.1.filter { $0 != "\"" && $0 != "," }
        }
        return recipes
    }

    @Test func `each set of rules allows and forbids what its page says`() async throws {
        let recipes = try Self.recipes()
        #expect(recipes.keys.sorted() == Self.promises.keys.sorted())
        try await SecuredCluster.run { cluster, admin in
            try await admin.expectInline("CONFIG SET slowlog-log-slower-than 0", begins: "+OK")
            for (recipe, promise) in Self.promises {
                try await admin.setUser("u", "role=none " + #require(recipes[recipe]))
                let user = try await cluster.client(of: "u")
                try await admin.expectInline("SET secret 4111-4111", begins: "+OK")
                for line in promise.allowed {
                    let reply = try await user.askInline(line)
                    #expect(!reply.hasPrefix("-") && !reply.contains("4111-"), "\(recipe): \(line)")
                    try await admin.expectInline("SET secret 4111-4111", begins: "+OK")
                }
                for line in promise.refused {
                    #expect(
                        try await user.askInline(line).hasPrefix("-NOPERM"), "\(recipe): \(line)")
                }
            }
        }
    }

    @Test func `no plan warns of these rules`() throws {
        for (recipe, text) in try Self.recipes() where !text.contains("role=admin") {
            let words = text.split(separator: " ").filter { !$0.hasPrefix("role=") }
            let rules = try RuleSet(parsing: words.map(String.init))
            #expect(!rules.lacksDiscovery && !rules.erasesAllKeys, "\(recipe)")
        }
    }
}
