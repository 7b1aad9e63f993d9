import ArchiveReplay
import ClusterService
import EmberCluster
import Foundation
import HostSystem
import KeyArchive
import Logging
import ObjectStorage
import Synchronization
import TestKit
import Testing

@testable import ember_node

@Suite struct ArchiveSettingsTests {
    private final class Lines: Sendable {
        let all = Mutex<[String]>([])

        func take() -> [String] { all.withLock { exchange(&$0, with: []) } }
    }

    private struct Recorder: LogHandler {
        let lines: Lines
        var metadata = Logger.Metadata()
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { lines.all.withLock { $0.append("\(event.message)") } }
    }

    private func read(_ options: String, environment: [String] = []) -> SettingsReader {
        let arguments = "--data-dir d \(options)".split(separator: " ").map(String.init)
        return SettingsReader(SettingSources(arguments: arguments, environment: environment))
    }

    @Test func `a location is made without being reached`() {
        #expect(read("").settings.archive.location == nil)
        let directory = read("--archive-url file:///not/mounted --restore-memory 128mb")
        #expect(directory.problems == [])
        #expect(directory.settings.archive.location?.store is DirectoryStore)
        #expect(directory.settings.archive.settings.reader.scratchByteLimit == 128 << 20)
        let bucket = read(
            "--archive-url s3://b/p --archive-endpoint http://127.0.0.1:1",
            environment: ["AWS_SECRET_ACCESS_KEY=a=b", "OTHER=1", "https_proxy=p"])
        #expect(bucket.problems == [])
        #expect(bucket.settings.archive.location?.store is S3Store)
        let passed = ["AWS_SECRET_ACCESS_KEY": "a=b", "https_proxy": "p"]
        #expect(bucket.settings.archive.options.environment == passed)
    }

    @Test(arguments: [
        ("backups", "file:///DIRECTORY"), ("https://id:hidden@host/b", "s3://BUCKET/PREFIX"),
        ("s3://id:hidden@b", "AWS environment"), ("s3://b/../c", "s3://BUCKET/PREFIX"),
        ("s3://b --archive-endpoint host:9000", "https://HOST:PORT"),
        ("s3://b --archive-endpoint https://id:hidden@host", "https://HOST:PORT"),
        ("s3://b --archive-region a:b", "invalid region"),
        ("s3://b --archive-addressing virtual", "'auto', 'path' or 'host'"),
        ("s3://b --archive-ca-file /no/file", "PEM"),
        ("s3://b --archive-sse yes", "AES256"), ("/d --archive-sse AES256", "an S3 bucket"),
        ("s3://b --archive-sse-kms-key-id k", "--archive-sse aws:kms"),
        ("/d --archive-key-file /no/keys", "/no/keys"),
        ("/d --restore-memory 12", "from 1mb"),
    ])
    func `a bad setting of the archive is refused with advice`(options: String, advice: String) {
        let problems = read("--archive-url \(options)").problems
        #expect(problems.count == 1)
        #expect(problems.allSatisfy { $0.contains(advice) && !$0.contains("hidden") })
    }

    @Test func `a bucket is not taken for the data directory`() {
        let sources = SettingSources(arguments: ["--data-dir", "s3://b/p"], environment: [])
        #expect(SettingsReader(sources).problems.contains { $0.contains("got a URL") })
    }

    @Test func `trouble and a bad key file are logged when they begin and end`() throws {
        let directory = try TemporaryDirectory()
        try directory.write(Array("none".utf8), to: "keys")
        chmod(directory("keys"), 0o600)
        let lines = Lines()
        let watch = ArchiveWatch(
            keys: try ArchiveKeys(file: directory("keys")),
            log: Logger(label: "test") { _ in Recorder(lines: lines) })
        for mode: mode_t in [0o600, 0o644, 0o644, 0o600, 0o600] {
            chmod(directory("keys"), mode)
            watch.reloadKeys(isRequested: false)
        }
        #expect(
            lines.take() == [
                "cannot reload the archive encryption keys; keeping the previous keys",
                "archive encryption keys reloaded",
            ])
        for message in [nil, "a", "a", "b", nil, nil] {
            watch.report(message.map { ArchiveTrouble(.unavailable, $0) }, at: .zero)
        }
        #expect(lines.take() == ["archive is unavailable", "archive has recovered"])
    }

    @Test func `the archive's tasks run on its own threads`() async throws {
        let executor = BackgroundExecutor(name: "archive", threadCount: 2)
        let name = try await withTaskExecutorPreference(executor) { try await Self.threadName() }
        #expect(name == "archive\n")
    }

    @concurrent private static func threadName() async throws -> String {
        await Task.yield()
        let file = try #require(FileHandle(forReadingAtPath: "/proc/thread-self/comm"))
        return String(decoding: try file.read(upToCount: 16) ?? Data(), as: UTF8.self)
    }

    @Test func `clients leave descriptors for the archive`() {
        let without = DescriptorBudget(limit: 1_024, clients: 10_000, http: 100)
        let with = DescriptorBudget(limit: 1_024, clients: 10_000, http: 100, archive: 60)
        #expect(without.clients - with.clients == 60)
    }
}
