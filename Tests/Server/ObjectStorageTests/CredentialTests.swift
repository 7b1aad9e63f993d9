import HostSystem
import KeyArchive
import Synchronization
import TestKit
import Testing

@testable import ObjectStorage

@Suite struct BucketCredentialTests {
    enum Source: CaseIterable { case webIdentity, container, machine }

    private final class World: Sendable {
        let milliseconds = Atomic<Int64>(1_000_000_000_000)
        let isDown = Atomic(false)

        var now: Int64 { milliseconds.load(ordering: .relaxed) }

        /// Answers as all three sources do. The nth keys are `keyN`, and last for an hour.
        func answer(_ request: FakeServer.Request, earlier: Int) -> FakeServer.Reply {
            guard !isDown.load(ordering: .relaxed) else { return .http(500) }
            let fields = [
                ("AccessKeyId", "key\(earlier)"), ("SecretAccessKey", "s"), ("Token", "t"),
                ("SessionToken", "t"),
                ("Expiration", RFC3339.string(milliseconds: now + 3_600_000)),
            ]
            let json = "{" + fields.map { "\"\($0)\":\"\($1)\"" }.joined(separator: ",") + "}"
            let roles = "/latest/meta-data/iam/security-credentials/"
            let hasSession = request.headers["x-aws-ec2-metadata-token"] == "session"
            switch (request.method, request.target) {
            case ("POST", "/") where request.body.hasSuffix("&WebIdentityToken=proof"):
                return .http(200, fields.map { "<\($0)>\($1)</\($0)>" }.joined())
            case ("GET", "/agent") where request.headers["authorization"] == "proof":
                return .http(200, json)
            case ("PUT", "/latest/api/token"): return .http(200, "session")
            case ("GET", roles) where hasSession: return .http(200, "role\n")
            case ("GET", roles + "role") where hasSession: return .http(200, json)
            default: return .http(403)
            }
        }
    }

    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func environment(of source: Source, at url: String) throws -> [String: String] {
        let proof = try directory.file("proof", "proof\n", mode: 0o644)
        return switch source {
        case .webIdentity:
            [
                "AWS_WEB_IDENTITY_TOKEN_FILE": proof, "AWS_ROLE_ARN": "arn:role",
                "AWS_ENDPOINT_URL_STS": url,
            ]
        case .container:
            [
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": "\(url)/agent",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": proof,
            ]
        case .machine: ["AWS_EC2_METADATA_SERVICE_ENDPOINT": url]
        }
    }

    @Test(arguments: Source.allCases)
    func `temporary keys are renewed early, and outlast a source that is down`(
        source: Source
    ) async throws {
        let world = World()
        let agent = try FakeServer { world.answer($0, earlier: $1) }
        let bucket = try FakeServer { _, _ in .http(206) }
        let store = try bucket.store(environment(of: source, at: agent.url)) {
            $0.wallClock = { world.now }
        }
        func key(afterMinutes minutes: Int64) async throws -> String? {
            world.milliseconds.add(minutes * 60_000, ordering: .relaxed)
            _ = try await store.whole("a")
            return bucket.requests.last?.keyID
        }
        #expect(try await key(afterMinutes: 0) == "key0")
        #expect(bucket.requests.last?.headers["x-amz-security-token"] == "t")
        #expect(try await key(afterMinutes: 54) == "key0")
        #expect(try await key(afterMinutes: 2) == "key1")
        world.isDown.store(true, ordering: .relaxed)
        #expect(try await key(afterMinutes: 57) == "key1")
        let text = try await unavailability { try await key(afterMinutes: 4) as Any }
        #expect(text.contains("no S3 credentials") || text.contains("cannot get credentials"))
        world.isDown.store(false, ordering: .relaxed)
        #expect(try await key(afterMinutes: 1) != "key1")
        withExtendedLifetime(agent) {}
    }

    @Test func `keys that the bucket calls expired are replaced at once`() async throws {
        let world = World()
        let agent = try FakeServer { world.answer($0, earlier: $1) }
        let bucket = try FakeServer { request, _ in
            request.keyID == "key0" ? .error(400, "ExpiredToken") : .http(206)
        }
        let store = try bucket.store(environment(of: .container, at: agent.url)) {
            $0.wallClock = { world.now }
        }
        _ = try await store.whole("a")
        #expect(bucket.requests.map(\.keyID) == ["key0", "key1"])
        #expect(agent.requests.count == 2)
    }

    @Test func `the profile is read from both files, and again when they change`() async throws {
        let bucket = try FakeServer { _, _ in .http(206) }
        func write(_ id: String) throws -> String {
            try directory.file(
                "credentials",
                "[default]\naws_access_key_id=other\n[own]\r\naws_access_key_id = \(id) # a\r\n"
                    + "# aws_access_key_id = old\naws_secret_access_key = a=b\n")
        }
        let store = try bucket.store([
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_PROFILE": "own", "AWS_SHARED_CREDENTIALS_FILE": try write("first"),
            "AWS_CONFIG_FILE": try directory.file("config", "[profile own]\nregion = moon-1"),
        ])
        _ = try await store.whole("a")
        _ = try write("second")
        _ = try await store.whole("a")
        #expect(bucket.requests.map(\.keyID) == ["first", "second"])
        #expect(bucket.requests.last?.headers["authorization"]?.contains("/moon-1/") == true)
    }

    @Test(arguments: ["aws_access_key_id = a", "aws_access_key_id =\naws_secret_access_key = b"])
    func `half a key pair does not lead to the machine's role`(lines: String) async throws {
        let server = try FakeServer { _, _ in .http(206) }
        var variables = try environment(of: .machine, at: server.url)
        variables["AWS_SHARED_CREDENTIALS_FILE"] = try directory.file("keys", "[default]\n" + lines)
        let store = try server.store(variables)
        #expect(try await unavailability { try await store.whole("a") }.contains("needs both"))
        #expect(server.requests.isEmpty)
    }

    @Test func `a metadata service that connects and stays silent suggests the hop limit`()
        async throws
    {
        let bucket = try FakeServer { _, _ in .http(206) }
        let silent = try FakeServer { _, _ in .silence }
        let distant = try bucket.store(environment(of: .machine, at: silent.url))
        let text = try await unavailability { try await distant.whole("a") }
        #expect(text.contains("hop limit") && !text.contains("IAM role"))
        #expect(silent.requests.map(\.method) == ["PUT"])

        let empty = try FakeServer { request, _ in .http(request.method == "PUT" ? 200 : 404, "t") }
        let roleless = try bucket.store(environment(of: .machine, at: empty.url))
        #expect(try await unavailability { try await roleless.whole("a") }.contains("IAM role"))
        #expect(empty.requests.count == 2)
    }

    @Test func `credentials of a profile go to no server but that of the profile`() async throws {
        let first = try FakeServer { _, _ in .http(206) }
        let second = try FakeServer { _, _ in .http(206) }
        func write(_ id: String, _ server: FakeServer) throws -> String {
            try directory.file(
                "config",
                "[default]\nendpoint_url = \(server.url)\naws_access_key_id = \(id)\n"
                    + "aws_secret_access_key = s\n")
        }
        var options = LocationOptions()
        options.environment = [
            "AWS_CONFIG_FILE": try write("first", first), "AWS_EC2_METADATA_DISABLED": "true",
        ]
        // With any other address, the requests below would leave this machine.
        try #require(BucketAddress("s3://bucket", options: options).base == "\(first.url)/bucket")
        let used = try S3Store(url: "s3://bucket", options: options)
        let unused = try S3Store(url: "s3://bucket", options: options)
        _ = try await used.whole("a")
        _ = try write("second", second)
        _ = try await used.whole("a")
        let text = try await unavailability { try await unused.whole("a") }
        #expect(text.contains("now leads to \(second.url)"))
        #expect(first.requests.map(\.keyID) == ["first", "first"])
        #expect(second.requests.isEmpty)
    }

    @Test(arguments: [true, false])
    func `a failed connection says that a proxy was not used`(hasProxy: Bool) async throws {
        let server = try FakeServer { _, _ in .lost }
        let proxy = try FakeServer { _, _ in .http(206) }
        let keys = ["AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "hidden"]
        for var variables in [keys, try environment(of: .webIdentity, at: server.url)] {
            variables["HTTP_PROXY"] = hasProxy ? proxy.url : ""
            let store = try server.store(variables)
            let text = try await unavailability { try await store.whole("a") }
            #expect(text.contains("the proxy in HTTP_PROXY was not used") == hasProxy)
        }
        #expect(proxy.requests.isEmpty)
    }

    @Test(arguments: [
        (["AWS_EC2_METADATA_DISABLED": "true"], "set AWS_ACCESS_KEY_ID"),
        (["AWS_ACCESS_KEY_ID": "id"], "requires AWS_SECRET_ACCESS_KEY"),
        (["AWS_ACCESS_KEY_ID": "\"id\""], "AWS_ACCESS_KEY_ID: it is in quotes"),
        (["AWS_PROFILE": "lost"], "profile 'lost' not found"),
        (["AWS_DEFAULT_PROFILE": "lost"], "check AWS_DEFAULT_PROFILE"),
        (["AWS_CONFIG_FILE": "$HOME/config"], "AWS_CONFIG_FILE must be a path without variables"),
        (["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1.example/"], "use https"),
    ])
    func `without credentials nothing is sent`(
        environment: [String: String], advice: String
    ) async throws {
        let bucket = try FakeServer { _, _ in .http(206) }
        let store = try bucket.store(
            environment.merging(["AWS_EC2_METADATA_DISABLED": "true"]) { $1 })
        #expect(try await unavailability { try await store.whole("a") }.contains(advice))
        #expect(bucket.requests.isEmpty)
    }
}
