import APIDocuments
import ArgumentParser
import EmberCluster
import Testing

@testable import emberctl

@Suite struct ValueSpellingTests {
    @Test func `a capital M is refused in every option, with what to write`() throws {
        for arguments in [
            ["keys", "expire", "session:*", "--ttl", "1M"],
            ["backup", "schedule", "set", "nightly", "@daily", "--keep-for", "12M"],
        ] {
            let error = try #require(throws: (any Error).self) {
                try Emberctl.parseAsRoot(arguments)
            }
            let fault = TimeSpan.fault(in: Emberctl.message(for: error)[...])
            #expect(fault?.description.contains("write m for minutes") == true)
        }
        #expect(throws: ValueError.self) { try ArchiveRestore.Moment("1M ago", now: 3_600_000) }
        #expect(try ArchiveRestore.Moment("10 minutes ago", now: 3_600_000) == .time(3_000_000))
    }

    @Test func `printed sizes and durations read back to the same text`() throws {
        var random = SplitMix64(seed: 1)
        for _ in 0..<500 {
            let count = Int.random(in: 0..<1 << 42, using: &random) >> (random.next() % 42)
            let size = Format.bytes(count)
            #expect(Format.bytes(try ByteRate.parse(size + "/s").bytes) == size)
            let duration = Format.duration(.milliseconds(count))
            #expect(TimeSpan(argument: duration)?.defaultValueDescription == duration)
        }
    }

    @Test func `a plan shows the TTL without rounding it`() {
        var request = KeyOperationRequestDocument(action: "expire")
        request.ttl_ms = 1_500
        #expect(request.summary.contains("at most 1s500ms "))
    }

    @Test func `config set reads a value as the type of its setting`() throws {
        #expect(try ConfigCommand.value("2s", of: "lease_ms", like: .number(1)) == .number(2_000))
        #expect(try ConfigCommand.value("Off", of: "any", like: .flag(true)) == .flag(false))
        #expect(try ConfigCommand.value("5", of: "voters", like: .text("auto")) == .text("5"))
        #expect(throws: CommandError.self) {
            try ConfigCommand.value("2s", of: "databases", like: .number(16))
        }
    }

    @Test func `a Boolean Redis parameter needs no quotes in the cluster file`() throws {
        var reader = SchemaReader()
        let node = try YAMLNode.parse("settings: {parameters: {activedefrag: yes}}")
        let file = try reader.read(node, as: .root)
        #expect(file[["settings", "parameters", "activedefrag"]] == .text("yes"))
    }

    @Test func `the cluster file takes units, YAML's Booleans and the names of cron`() throws {
        let text = """
            settings: {automatic_failover: False, max_lag_ms: 1m30s, lease_ms: 1500}
            backup_schedules: {nightly: {cron: 0 3 * * MON-FRI, keep_ms: 2w}}
            """
        var reader = SchemaReader()
        let file = try reader.read(try YAMLNode.parse(text), as: .root)
        #expect(file[["settings", "automatic_failover"]] == .flag(false))
        #expect(file[["settings", "max_lag_ms"]] == .number(90_000))
        #expect(file[["settings", "lease_ms"]] == .number(1_500))
        #expect(file[["backup_schedules", "nightly", "cron"]] == .text("0 3 * * 1-5"))
        #expect(file[["backup_schedules", "nightly", "keep_ms"]] == .number(1_209_600_000))
    }
}
