import CurlClient
import KeyArchive
import TestKit
import Testing

@testable import ObjectStorage

/// Tests the S3 store against a server that fails.
@Suite struct S3StoreTests {
    /// A server that passes the check of `If-None-Match`.
    private func obeying(
        _ answer: @escaping @Sendable (FakeServer.Request, Int) -> FakeServer.Reply
    ) throws -> FakeServer {
        try FakeServer { request, earlier in
            guard request.target.contains("/probe-") else { return answer(request, earlier) }
            return .http(earlier == 1 ? 412 : 200)
        }
    }

    @Test func `a request is signed with its body, and the connection is kept`() async throws {
        let server = try obeying { _, _ in .http(200) }
        try await server.store().create("a/b", Array("abc".utf8))
        let request = try #require(server.requests.last)
        #expect(request.target == "/bucket/prefix/a/b")
        #expect(request.headers["x-amz-content-sha256"]?.hasPrefix("ba7816bf8f01cfea") == true)
        #expect(request.headers["authorization"]?.contains("/us-east-1/s3/aws4_request") == true)
        #expect(server.requests.map(\.connection) == [1, 1, 1])
    }

    @Test func `a request that names a KMS key has the signature that botocore computes`() throws {
        let headers = [
            "x-amz-server-side-encryption": "aws:kms",
            "x-amz-server-side-encryption-aws-kms-key-id": "key",
            RequestSigner.bodyHashHeader: RequestSigner.hash(of: []),
        ]
        let request = HTTPRequest(
            method: "POST", url: "https://host:9000/bucket/a?uploads=", headers: headers)
        let keys = try #require(AccessKeys(id: "id", secret: "secret", token: "token"))
        let signer = RequestSigner(keys: keys, region: "eu-west-1")
        let authorization = signer.sign(request, at: 1_800_000_000_999).headers["Authorization"]
        let signature = "30c5cbac4850a8dbb7796e6c5e07f5402a0c6bb271fbb4c9d69c8907385ec0f3"
        #expect(authorization?.hasSuffix("Signature=\(signature)") == true)
    }

    @Test func `objects and parts have the headers that Object Lock and SSE require`() async throws
    {
        let server = try obeying { _, _ in
            .http(200, "<UploadId>1</UploadId>", headers: ["ETag: 1"])
        }
        var options = LocationOptions(endpoint: server.url)
        options.environment = ["AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "hidden"]
        options.serverSideEncryption = .kms
        options.kmsKeyID = "key"
        let store = try S3Store(url: "s3://bucket", options: options)
        try await store.create("a", Array("abc".utf8))
        try await store.beginUpload("b").append(Array("abc".utf8))
        _ = try await store.read("a", from: 0, count: 1)

        /// Of the object, the start of the upload, its part, and the read.
        func values(of header: String) -> [String?] {
            server.requests.suffix(4).map { $0.headers[header] }
        }
        let checksum = "kAFQmDzST7DWlj99KOF/cg=="
        #expect(values(of: "content-md5") == [checksum, nil, checksum, nil])
        let encryption = "x-amz-server-side-encryption"
        #expect(values(of: encryption) == ["aws:kms", "aws:kms", nil, nil])
        #expect(values(of: encryption + "-aws-kms-key-id") == ["key", "key", nil, nil])
    }

    @Test(arguments: [400, 403, 507])
    func `an unknown error shows the server's message, without the token`(status: Int) async throws
    {
        let server = try FakeServer { _, _ in
            .http(status, "<Error><Code>Odd</Code><Message>No\nquota for T0KEN</Message></Error>")
        }
        let store = try server.store([
            "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "hidden",
            "AWS_SESSION_TOKEN": "T0KEN",
        ])
        let text = try await unavailability { try await store.read("a", from: 0, count: 1) }
        #expect(text.hasSuffix("\(status) Odd; the server says: No quota for [redacted]"))
    }

    @Test(arguments: [
        ("Access Denied", "may require --archive-sse"),
        ("User: u is not authorized to perform: kms:Decrypt", "to perform: kms:Decrypt"),
    ])
    func `a denied upload names what may be missing`(message: String, advice: String) async throws {
        let server = try FakeServer { _, _ in
            .http(403, "<Error><Code>AccessDenied</Code><Message>\(message)</Message></Error>")
        }
        let text = try await unavailability { try await server.store().create("a", [1]) }
        #expect(text.hasSuffix(advice))
    }

    @Test func `passing failures are retried, a few times`() async throws {
        let server = try obeying { request, earlier in
            let replies: [FakeServer.Reply] = [
                .error(503, "SlowDown"), .error(409, "ConditionalRequestConflict"),
                .error(500, "InternalError"), .http(200),
            ]
            return replies[request.target.hasSuffix("a") ? earlier : 0]
        }
        let store = try server.store()
        try await store.create("a", [1])
        #expect(try await unavailability { try await store.create("b", [1]) }.contains("SlowDown"))
        #expect(server.requests.count { $0.target.hasSuffix("/b") } == 4)
    }

    @Test func `a create whose reply was lost knows its own object`() async throws {
        let server = try obeying { request, earlier in
            if request.method == "GET" { return .http(206, "own") }
            // libcurl itself repeats a request once, when a kept connection closes.
            return earlier == 0 ? .lost : .error(412, "PreconditionFailed")
        }
        let store = try server.store()
        try await store.create("a", Array("own".utf8))
        await #expect(throws: ArchiveError.exists("b")) {
            try await store.create("b", Array("other".utf8))
        }
    }

    @Test func `a delete marker is told from a name that never existed`() async throws {
        let server = try FakeServer { request, _ in
            if request.target.hasSuffix("/live") { return .http(206, "x") }
            let marker = request.target.hasSuffix("/gone") ? ["x-amz-delete-marker: true"] : []
            return .http(404, "<Error><Code>NoSuchKey</Code></Error>", headers: marker)
        }
        let store = try server.store()
        #expect(try await store.presence(of: "live") == .present)
        #expect(try await store.presence(of: "gone") == .deleted)
        #expect(try await store.presence(of: "never") == .absent)
    }

    @Test func `a listing decides where a server denies the read of a missing object`() async throws
    {
        let server = try FakeServer { request, _ in
            guard request.target.contains("prefix=prefix%2Fa%2F") else {
                return .error(403, "AccessDenied")
            }
            let entry = "<Contents><Key>prefix/a/12</Key></Contents>"
            return .http(200, "<ListBucketResult>\(entry)</ListBucketResult>")
        }
        let store = try server.store()
        #expect(try await store.presence(of: "a/1") == .absent)
        #expect(try await store.presence(of: "a/12") == .present)
        let text = try await unavailability { try await store.presence(of: "b/1") }
        #expect(text.contains("s3:ListBucket"))
    }

    @Test func `a server that ignores the condition gets no object`() async throws {
        let server = try FakeServer { _, _ in .http(200) }
        let store = try server.store()
        for _ in 0..<2 {
            let text = try await unavailability { try await store.create("a", [1]) }
            #expect(text.contains("ignores If-None-Match"))
        }
        #expect(server.requests.map(\.method) == ["PUT", "PUT"])
        #expect(server.requests.allSatisfy { $0.target.contains("/probe-") })
    }

    @Test func `an error within a 200 fails the upload, and abort names it`() async throws {
        let server = try FakeServer { request, _ in
            if request.target.hasSuffix("?uploads=") {
                return .http(200, "<R><UploadId>a+b&amp;&#x2F;</UploadId></R>")
            }
            return request.method == "POST"
                ? .error(200, "InternalError") : .http(200, headers: ["ETag: \"1\""])
        }
        let upload = try await server.store().beginUpload("a")
        try await upload.append([1])
        #expect(try await unavailability { try await upload.finish() }.contains("InternalError"))
        await upload.abort()
        #expect(server.requests.last?.method == "DELETE")
        #expect(server.requests.last?.target == "/bucket/prefix/a?uploadId=a%2Bb%26%2F")
    }

    @Test(arguments: [
        (FakeServer.Reply.error(404, "NoSuchBucket"), "create the bucket"),
        (.http(404), "check the endpoint"), (.error(403, "AccessDenied"), "s3:ListBucket"),
        (.error(403, "SignatureDoesNotMatch"), "check the AWS secret access key"),
        (.http(301, headers: ["x-amz-bucket-region: eu-west-1"]), "--archive-region eu-west-1"),
        (.http(307, headers: ["Location: /elsewhere"]), "with 307"),
        (.http(200, String(repeating: "x", count: 100_000)), "too large"),
    ])
    func `a refusal says what to check, and shows no secret`(
        reply: FakeServer.Reply, advice: String
    ) async throws {
        let server = try FakeServer { _, _ in reply }
        let text = try await unavailability {
            try await server.store().read("a", from: 0, count: 9)
        }
        #expect(text.contains(advice))
        #expect(!text.contains("hidden"))
        #expect(server.requests.count == 1)
    }

    @Test func `a listing passes foreign keys, and a web page is no empty bucket`() async throws {
        let server = try FakeServer { request, _ in
            guard request.target.contains("prefix=prefix%2Fa%2F") else { return .http(200, "<p>") }
            let isFirst = !request.target.contains("?continuation-token=t%3D&list-type=2&")
            return .http(
                200,
                """
                <ListBucketResult xmlns="x"><KeyCount>1</KeyCount>
                <IsTruncated>\(isFirst)</IsTruncated>
                <NextContinuationToken>t=</NextContinuationToken>
                <Contents><Key>prefix/a/\(isFirst ? "" : "1")</Key></Contents></ListBucketResult>
                """)
        }
        let store = try server.store()
        #expect(try await store.list("a/", after: nil) == ["a/1"])
        #expect(try await unavailability { try await store.folders() }.contains("valid S3"))
    }

    @Test func `a silent server is given up, and at once by a cancelled task`() async throws {
        let server = try FakeServer { _, _ in .silence }
        let waiting = try server.store { $0.stallTime = .seconds(3_600) }
        let reads = (0..<8).map { _ in Task { try await waiting.whole("a") } }
        try await eventually("eight requests at once") { server.requests.count == 8 }
        for read in reads {
            read.cancel()
            await #expect(throws: ArchiveError.interrupted("the archive request was cancelled")) {
                try await read.value
            }
        }
        let hasty = try server.store { $0.stallTime = .milliseconds(50) }
        let text = try await unavailability { try await hasty.read("a", from: 0, count: 1) }
        #expect(text.contains("the request timed out"))
    }

    @Test func `the bucket stands in the host name at AWS, and elsewhere in the path`() throws {
        func url(_ text: String, _ options: LocationOptions, _ more: [String: String] = [:]) throws
            -> String
        {
            var options = options
            options.environment = more
            return try BucketAddress(text, options: options).url(of: "o", query: [:])
        }
        let region = ["AWS_REGION": "eu-west-1"]
        #expect(try url("s3://b/p/", .init(), region) == "https://b.s3.eu-west-1.amazonaws.com/p/o")
        #expect(try url("s3://b.c", .init()) == "https://s3.us-east-1.amazonaws.com/b.c/o")
        let servers = ["AWS_ENDPOINT_URL": "http://all", "AWS_ENDPOINT_URL_S3": "http://own:1/"]
        #expect(try url("s3://b", .init(), servers) == "http://own:1/b/o")
        let named = LocationOptions(endpoint: "https://h", addressing: .host)
        #expect(try url("s3://b", named, servers) == "https://b.h/o")
    }
}
