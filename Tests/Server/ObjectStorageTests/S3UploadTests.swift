import KeyArchive
import ObjectStorage
import Synchronization
import Testing

/// Tests the answers to the completion of a multipart upload.
@Suite struct S3UploadTests {
    /// What the bucket has under the name of the upload.
    enum Stored { case own, foreign, nothing }

    private final class Mark: Sendable {
        let value = Mutex("")
    }

    private static let success = FakeServer.Reply.http(
        200, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")

    /// - Parameter completions: The replies to the attempts. The last one repeats.
    private func bucket(_ completions: [FakeServer.Reply], has stored: Stored) throws -> FakeServer
    {
        let header = "x-amz-meta-ember-upload"
        let mark = Mark()
        return try FakeServer { request, earlier in
            switch request.method {
            case "POST" where request.target.hasSuffix("?uploads="):
                mark.value.withLock { $0 = request.headers[header] ?? "" }
                return .http(200, "<UploadId>1</UploadId>")
            case "POST": return completions[min(earlier, completions.count - 1)]
            case "GET" where stored == .nothing: return .error(404, "NoSuchKey")
            case "GET":
                let value = stored == .own ? mark.value.withLock { $0 } : "other"
                return .http(206, "x", headers: ["\(header): \(value)"])
            default: return .http(200, headers: ["ETag: 1"])
            }
        }
    }

    private func upload(to server: FakeServer) async throws {
        let upload = try await server.store().beginUpload("a")
        try await upload.append([1])
        try await upload.finish()
    }

    @Test func `only the completion has the condition`() async throws {
        let server = try bucket([Self.success], has: .own)
        try await upload(to: server)
        #expect(server.requests.map { $0.headers["if-none-match"] } == [nil, nil, "*"])
    }

    @Test func `an upload replaces no object of a bucket`() async throws {
        try await StoreKind.bucket.with { store in
            try await store.create("a", [1])
            let upload = try await store.beginUpload("a")
            try await upload.append([2])
            await #expect(throws: ArchiveError.exists("a")) { try await upload.finish() }
            #expect(try await store.whole("a") == [1])
        }
    }

    @Test func `a server that does not implement the condition still gets the object`() async throws
    {
        let server = try bucket([.error(501, "NotImplemented"), Self.success], has: .own)
        try await upload(to: server)
        #expect(server.requests.map { $0.headers["if-none-match"] } == [nil, nil, "*", nil])
    }

    @Test(arguments: [
        FakeServer.Reply.error(412, "PreconditionFailed"), .error(404, "NoSuchUpload"),
        .error(200, "PreconditionFailed"), .error(409, "OperationAborted"), .http(200, " "),
    ])
    func `an upload whose reply was lost knows its own object`(reply: FakeServer.Reply) async throws
    {
        let server = try bucket([.lost, reply], has: .own)
        try await upload(to: server)
        #expect(server.requests.last?.method == "GET")
    }

    @Test(arguments: [
        FakeServer.Reply.http(412), .error(200, "PreconditionFailed"),
        .error(409, "ConditionalRequestConflict"), .error(200, "ConditionalRequestConflict"),
    ])
    func `the object of another writer stays, and the parts go`(reply: FakeServer.Reply)
        async throws
    {
        let server = try bucket([reply], has: .foreign)
        await #expect(throws: ArchiveError.exists("a")) { try await upload(to: server) }
        #expect(server.requests.last?.method == "DELETE")
        #expect(server.requests.last?.target == "/bucket/prefix/a?uploadId=1")
    }

    @Test func `a conflict that leaves no object is neither success nor exists`() async throws {
        let server = try bucket(
            [.error(409, "ConditionalRequestConflict"), .error(404, "NoSuchUpload")], has: .nothing)
        let text = try await unavailability { try await upload(to: server) }
        #expect(text.contains("did not complete a multipart upload (404 NoSuchUpload)"))
    }
}
