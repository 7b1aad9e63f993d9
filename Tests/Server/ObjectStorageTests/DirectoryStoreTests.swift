import Dispatch
import EmberCluster
import Foundation
import KeyArchive
import Synchronization
import TestKit
import Testing

@testable import ObjectStorage

@Suite struct DirectoryStoreTests {
    private let directory: TemporaryDirectory
    private let store: DirectoryStore

    init() throws {
        directory = try TemporaryDirectory()
        store = DirectoryStore(path: directory.path)
    }

    @Test(arguments: [StoreKind.directory, .directoryWithoutLinks])
    func `of many writers of one name exactly one succeeds`(kind: StoreKind) async throws {
        try await kind.with { store in
            let winners = await withTaskGroup(of: UInt8?.self) { group in
                for writer in UInt8(0)..<20 {
                    group.addTask { (try? await store.create("a/b", [writer])).map { writer } }
                }
                return await group.compactMap { $0 }.reduce([]) { $0 + [$1] }
            }
            let stored = try await store.whole("a/b")
            #expect(stored == winners)
        }
    }

    @Test func `empty folders go, and that never fails a writer`() async throws {
        try await withThrowingTaskGroup { [store] group in
            for writer in 0..<4 {
                group.addTask {
                    for _ in 0..<25 {
                        try await store.create("a/b/c/\(writer)", [0])
                        try await store.remove(["a/b/c/\(writer)"])
                    }
                }
            }
            try await group.waitForAll()
        }
        #expect(try directory.names() == [])
    }

    @Test func `an empty mount point gets no segment and no part of a backup`() async throws {
        let names = ArchiveNames(of: ClusterID(high: 1, middle: 2, low: 3))
        let history = History(shard: ShardID(high: 4, middle: 5, low: 6), since: 1, boot: 1)
        let objects = [
            names.segment(0, of: StreamRun(1, in: history, after: 1, basis: 0)),
            names.backup(JobID(high: 0x7001, low: 1 << 63), after: 1).part(1),
        ]
        for name in objects {
            let creation = try await unavailability { try await store.create(name, [1]) }
            let upload = try await unavailability { try await store.beginUpload(name).finish() }
            #expect(creation.contains("mount") && upload.contains("mount"))
        }
        #expect(try directory.names() == [])

        try await store.create(names.manifest(1), [1])
        for name in objects { try await store.create(name, [1]) }
    }

    @Test func `a missing directory is unavailable, and is not made`() async throws {
        let store = DirectoryStore(path: directory("volume"))
        #expect(try await unavailability { try await store.whole("a") }.contains("mount"))
        #expect(try await unavailability { try await store.create("a", []) }.contains("mount"))
        #expect(try await unavailability { try await store.all("a/") }.contains("mount"))
        #expect(try directory.names() == [])
    }

    @Test func `only the owner may read the files, and links are not followed`() async throws {
        try await store.create("a/b", [1])
        for (name, mode) in [("a", 0o700), ("a/b", 0o600)] {
            let attributes = try FileManager.default.attributesOfItem(atPath: directory(name))
            #expect(attributes[.posixPermissions] as? Int == mode)
        }
        let outside = try TemporaryDirectory()
        symlink(try outside.file("secret", "x"), directory("file"))
        symlink(outside.path, directory("folder"))
        _ = try await unavailability { try await store.whole("file") }
        _ = try await unavailability { try await store.whole("folder/secret") }
        _ = try await unavailability { try await store.create("folder/new", []) }
        _ = try await unavailability { try await store.remove(["folder/secret"]) }
        #expect(try await store.all() == ["a/b"])
        #expect(try outside.names() == ["secret"])
    }

    @Test func `a listing removes the temporary files of dead writers only`() async throws {
        _ = try await store.beginUpload("dead/x")
        let upload = try await store.beginUpload("slow/x")
        let file = directory("dead/" + (try #require(directory.names(in: "dead").first)))
        try FileManager.default.setAttributes(
            [.modificationDate: Date(timeIntervalSinceNow: -90_000)], ofItemAtPath: file)
        #expect(try await store.all() == [])
        #expect(try directory.names() == ["slow"])
        try await upload.finish()
    }

    @Test func `a folder sorts as the names below it do`() async throws {
        let names = ["a-b", "a/1", "a/2", "a0"]
        for name in names { try await store.create(name, []) }
        #expect(try await store.all() == names)
        #expect(try await store.all(after: "a-b") == Array(names[1...]))
    }

    @Test(arguments: [(0, BlockingCalls.threadLimit), (8 << 20, 2)])
    func `calls that hang end for their callers, and keep few threads`(
        byteCount: Int, threadCount: Int
    ) async throws {
        let calls = BlockingCalls(timeoutText: "it hangs")
        let begun = Atomic(0)
        let gate = DispatchSemaphore(value: 0)
        let work: @Sendable (BlockingCalls.Call) -> Void = { _ in
            begun.add(1, ordering: .relaxed)
            gate.wait()
        }
        func hang() async {
            await #expect(throws: ArchiveError.unavailable("it hangs")) {
                try await calls.run(within: .milliseconds(10), holding: byteCount, work)
            }
        }
        while begun.load(ordering: .relaxed) < threadCount { await hang() }
        for _ in 0..<5 { await hang() }
        #expect(begun.load(ordering: .relaxed) == threadCount)
        for _ in 0..<threadCount { gate.signal() }
        try await eventually("the hanging calls have made room") { () -> Bool? in
            try? await calls.run(within: testTimeout, holding: 1) { _ in true }
        }
    }
}
