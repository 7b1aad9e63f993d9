import Keyspace
import Testing

@testable import RESPAdapter

/// The parameters that `CONFIG SET` changes while the node runs.
@Suite struct ConfigTests {
    private let ok = "+OK\r\n"

    @Test func `the limits of encodings reach the store, under their old names too`() async throws {
        try await withNode { node, client in
            try await client.expectInline(
                "CONFIG SET hash-max-ziplist-entries 1 hash-max-ziplist-value 2kb "
                    + "set-max-intset-entries 3 set-max-listpack-entries 4 "
                    + "set-max-listpack-value 5 zset-max-ziplist-entries 6 "
                    + "ZSET-max-listpack-value 7k list-max-ziplist-size -3 "
                    + "stream-node-max-entries 9 stream-node-max-bytes 10 "
                    + "hll-sparse-max-bytes 11 list-compress-depth 12", is: ok)
            var limits = EncodingLimits()
            limits.hashEntries = 1
            limits.hashValueBytes = 2_048
            limits.setIntsetEntries = 3
            limits.setEntries = 4
            limits.setValueBytes = 5
            limits.sortedSetEntries = 6
            limits.sortedSetValueBytes = 7_000
            limits.listSize = -3
            limits.streamNodeEntries = 9
            limits.streamNodeBytes = 10
            limits.hllSparseBytes = 11
            #expect(node.keyspace.encodingLimits == limits)
            try await client.expectInline(
                "CONFIG GET hash-max-*-value",
                is: "*4\r\n$23\r\nhash-max-listpack-value\r\n$4\r\n2048\r\n"
                    + "$22\r\nhash-max-ziplist-value\r\n$4\r\n2048\r\n")
            try await client.expectInline("CONFIG GET list-compress-depth", shows: "\r\n0\r\n")
        }
    }

    @Test(arguments: [
        ("maxmemory bla", "must be a memory value"), ("maxmemory -1", "must be a memory value"),
        ("maxmemory 9223372036854775807gb", "must be a memory value"),
        ("maxmemory 9223372036854775807", "must be between 0 and"),
        ("hash-max-ziplist-entries 1k", "couldn't be parsed into an integer"),
        ("list-max-ziplist-size 3000000000", "between -2147483648 and 2147483647 inclusive"),
        ("maxmemory", "syntax error"), ("timeout 500ms", "couldn't be parsed into an integer"),
    ])
    func `one bad value changes nothing`(pair: String, error: String) async throws {
        try await withNode { node, client in
            try await client.expectInline(
                "CONFIG SET set-max-intset-entries 1 \(pair)", shows: error)
            #expect(node.keyspace.encodingLimits == EncodingLimits())
        }
    }

    @Test(arguments: [
        ("maxmemory", "1GiB", "1073741824"), ("maxmemory", "1g", "1000000000"),
        ("timeout", "5min", "300"), ("busy-reply-threshold", "1.5s", "1500"),
        ("activedefrag", "False", "no"), ("slowlog-log-slower-than", "2.5ms", "2500"),
        ("commandlog-reply-larger-than", "1mb", "1048576"),
        ("commandlog-reply-larger-than", "-1", "-1"),
    ])
    func `a value is shown as Redis spells it`(name: String, text: String, shown: String)
        async throws
    {
        try await withNode { _, client in
            try await client.run("CONFIG SET \(name) \(text)")
            try await client.expectInline("CONFIG GET \(name)", shows: "\r\n\(shown)\r\n")
        }
    }

    @Test func `maxmemory is set and lifted while the node runs`() async throws {
        try await withNode { _, client in
            try await client.run("SET a 1", "CONFIG SET maxmemory 1")
            try await client.expectInline("SET a 2", begins: "-OOM")
            try await client.expectInline("INFO memory", shows: "maxmemory:1\r\n")
            try await client.run("MULTI")
            try await client.expectInline("SET a 3", begins: "-OOM")
            try await client.expectInline("EXEC", begins: "-EXECABORT")
            try await client.run("MULTI", "GET a", "CONFIG SET maxmemory 0")
            try await client.expectInline("EXEC", is: "*2\r\n$1\r\n1\r\n+OK\r\n")
            try await client.expectInline("SET a 4", is: ok)
        }
    }
}
