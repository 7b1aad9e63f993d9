import ClusterService
import RESPAdapter
import Synchronization
import Testing

/// `SAVE`, `BGSAVE` and `SYNC`, with files that the test makes.
@Suite struct KeyFilesTests {
    private final class Files: KeyFiles {
        let blocker: KeyFilesError?
        let byteCount: Int
        let openCount = Atomic<Int>(0)

        init(_ blocker: KeyFilesError? = nil, byteCount: Int = 0) {
            self.blocker = blocker
            self.byteCount = byteCount
        }

        var status: SaveStatus { SaveStatus(lastSuccess: 7) }
        func checkDump() {}
        func save() async throws(KeyFilesError) { if let blocker { throw blocker } }
        func copy() async throws(KeyFilesError) -> any KeyFile {
            if let blocker { throw blocker }
            return File(self)
        }
    }

    private final class File: KeyFile {
        let files: Files
        var byteCount: Int { files.byteCount }

        init(_ files: Files) {
            self.files = files
            files.openCount.wrappingAdd(1, ordering: .relaxed)
        }

        deinit { files.openCount.wrappingSubtract(1, ordering: .relaxed) }

        func read(from offset: Int, count: Int) async throws(KeyFilesError) -> [UInt8] {
            [UInt8](repeating: 0, count: min(count, byteCount - offset))
        }
    }

    private func withFiles(
        _ files: Files, reads: Bool = true, _ body: (RESPClient) async throws -> Void
    ) async throws {
        let node = try await TestNode.start(keyFiles: files) {
            $0.stallLimit = .milliseconds(200)
        }
        do {
            try await body(try await node.client(reads: reads))
        } catch {
            await node.stop()
            throw error
        }
        await node.stop()
    }

    @Test(arguments: [
        (KeyFilesError.loading, "-LOADING Redis is loading the dataset in memory\r\n"),
        (.noRoom, "-ERR No space left on device\r\n"),
        (.isSaving, "-ERR Background save already in progress\r\n"),
    ])
    func `a file that cannot be made gets the error text of Redis`(
        blocker: KeyFilesError, line: String
    ) async throws {
        try await withFiles(Files(blocker)) { client in
            try await client.expect("SAVE", is: line)
            try await client.expect("BGSAVE", is: line)
            try await client.expect("SYNC", is: line)
            try await client.expect("LASTSAVE", is: ":7\r\n")
        }
    }

    @Test func `a client that does not read its copy loses the connection, and the copy goes`()
        async throws
    {
        let files = Files(byteCount: 64 << 20)
        try await withFiles(files, reads: false) { client in
            try await client.send(words: ["SYNC"])
            let deadline = ContinuousClock.now.advanced(by: .seconds(30))
            while files.openCount.load(ordering: .relaxed) == 0 {
                try #require(ContinuousClock.now < deadline)
                try await Task.sleep(for: .milliseconds(1))
            }
            while files.openCount.load(ordering: .relaxed) > 0 {
                try #require(ContinuousClock.now < deadline)
                try await Task.sleep(for: .milliseconds(10))
            }
            try await client.read()
            try await client.waitForClose()
        }
    }
}
