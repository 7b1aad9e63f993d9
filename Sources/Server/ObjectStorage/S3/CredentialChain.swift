// Finds credentials where the tools of AWS do, and in their order: variables, a web identity, the
// shared files, the container's agent, the machine's metadata (IMDSv2). See "AWS SDKs and Tools
// Reference Guide", "Standardized credential providers".

import CurlClient
import EmberCluster
import HostSystem
import JSONCoding
import KeyArchive
import Synchronization
import TransportSecurity

struct AccessKeys: Equatable, Sendable {
    let id: String
    let secret: String
    let token: String?
    /// Unix milliseconds; nil if that is not known.
    var expiry: Int64?

    init?(id: String?, secret: String?, token: String?, expiry: String? = nil) {
        guard let id, let secret else { return nil }
        self.id = id
        self.secret = secret
        self.token = token?.isEmpty == true ? nil : token
        self.expiry = expiry.flatMap(RFC3339.milliseconds)
    }
}

/// The credentials of one store. Its functions block.
final class CredentialChain: Sendable {
    private struct Cache {
        var result: Result<AccessKeys, ArchiveError>?
        /// Unix milliseconds, from which the sources are asked again.
        var renewal: Int64 = 0
    }

    /// The reply of a container's agent, and of the metadata service.
    private struct Document: Decodable {
        enum CodingKeys: String, CodingKey {
            case id = "AccessKeyId"
            case secret = "SecretAccessKey"
            case token = "Token"
            case expiry = "Expiration"
        }

        let id: String
        let secret: String
        let token: String?
        let expiry: String?
    }

    /// The services of AWS have new credentials at least so long before the old ones expire.
    private static let marginMilliseconds: Int64 = 300_000
    /// A source that has failed is left alone for so long.
    private static let backoffMilliseconds: Int64 = 5_000

    private let environment: AWSEnvironment
    private let address: BucketAddress
    private let now: @Sendable () -> Int64
    private let http = HTTPClient()
    /// It is held while a source is asked, so that one thread asks for all.
    private let cache = Mutex(Cache())

    /// - Parameter now: Unix milliseconds.
    init(
        _ environment: AWSEnvironment, for address: BucketAddress,
        now: @escaping @Sendable () -> Int64
    ) {
        self.environment = environment
        self.address = address
        self.now = now
    }

    /// - Parameter refused: Keys that the server has just refused. The sources are asked again.
    func keys(
        for call: BlockingCalls.Call, replacing refused: AccessKeys? = nil
    ) throws(ArchiveError) -> AccessKeys {
        try cache.withLock { cache throws(ArchiveError) in
            let known = try? cache.result?.get()
            if let result = cache.result, now() < cache.renewal, refused == nil || refused != known
            {
                return try result.get()
            }
            do throws(ArchiveError) {
                let keys = try find(for: call)
                // Keys without an expiry are those of a file, which is read for each request.
                let renewal = keys.expiry.map {
                    $0 - min(Self.marginMilliseconds, ($0 - now()) / 2)
                }
                cache = Cache(result: .success(keys), renewal: renewal ?? 0)
                return keys
            } catch {
                // A cancelled call says nothing of the source.
                guard !call.isAbandoned else { throw error }
                let renewal = now() + Self.backoffMilliseconds
                let usable = known.flatMap { $0.expiry ?? .max > now() ? $0 : nil }
                let result = usable.map(Result<AccessKeys, ArchiveError>.success) ?? .failure(error)
                cache = Cache(result: result, renewal: renewal)
                return try result.get()
            }
        }
    }

    private func find(for call: BlockingCalls.Call) throws(ArchiveError) -> AccessKeys {
        do { return try askSources(for: call) } catch {
            // The user can correct a file while the node runs, so the work must be tried again.
            guard case .refused(let text) = error else { throw error }
            throw .unavailable(text)
        }
    }

    private func askSources(for call: BlockingCalls.Call) throws(ArchiveError) -> AccessKeys {
        let profile = Result { () throws(ArchiveError) in try environment.profile() }
        try address.confirm(with: profile)
        if let id = try environment.secret("AWS_ACCESS_KEY_ID") {
            let secret = try environment.secret("AWS_SECRET_ACCESS_KEY")
            let token = try environment.secret("AWS_SESSION_TOKEN")
            guard let keys = AccessKeys(id: id, secret: secret, token: token) else {
                throw .unavailable("AWS_ACCESS_KEY_ID requires AWS_SECRET_ACCESS_KEY")
            }
            return keys
        }
        let aws = AWSSettings(environment: environment, profile: try profile.get())
        if let file = environment["AWS_WEB_IDENTITY_TOKEN_FILE"] {
            return try assume(environment["AWS_ROLE_ARN"], withTokenIn: file, aws, for: call)
        }
        if let keys = try fromProfile(aws, for: call) { return keys }
        if let keys = try fromContainer(for: call) { return keys }
        return try fromMachine(aws, for: call)
    }

    private func fromProfile(
        _ aws: AWSSettings, for call: BlockingCalls.Call
    ) throws(ArchiveError) -> AccessKeys? {
        let profile = aws.profile
        if let file = profile["web_identity_token_file"] {
            return try assume(profile["role_arn"], withTokenIn: file, aws, for: call)
        }
        // To go on would be to act as somebody else.
        for name in ["role_arn", "credential_process", "sso_session", "sso_start_url"]
        where profile[name] != nil {
            throw .unavailable(
                """
                the AWS profile uses \(name), which is not supported; use aws_access_key_id \
                instead
                """)
        }
        func secret(_ name: String) throws(ArchiveError) -> String? {
            try AWSEnvironment.secret(profile[name], from: "\(name) of the AWS profile")
        }
        let id = try secret("aws_access_key_id")
        let key = try secret("aws_secret_access_key")
        guard (id == nil) == (key == nil) else {
            throw .unavailable(
                "the AWS profile needs both aws_access_key_id and aws_secret_access_key")
        }
        return try AccessKeys(id: id, secret: key, token: secret("aws_session_token"))
    }

    /// Calls `AssumeRoleWithWebIdentity` of STS, which needs no signature.
    private func assume(
        _ role: String?, withTokenIn file: String, _ aws: AWSSettings, for call: BlockingCalls.Call
    ) throws(ArchiveError) -> AccessKeys {
        guard let role else {
            throw .unavailable(
                """
                a web identity token requires AWS_ROLE_ARN, or role_arn if the token file is set \
                in an AWS profile
                """)
        }
        let tokenService = try address.tokenService(aws)
        let form = canonicalQuery([
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role,
            "RoleSessionName": environment["AWS_ROLE_SESSION_NAME"] ?? "ember-cluster",
            "WebIdentityToken": try AWSEnvironment.token(in: file),
        ])
        let request = HTTPRequest(
            method: "POST", url: "\(tokenService.url)/", body: Array(form.utf8),
            caFile: tokenService.caFile.map(CurlFiles.authorities))
        let source = "\(tokenService.url) for the role \(role)"
        let xml = try fetch(request, from: source, for: call).xml
        let keys = AccessKeys(
            id: xml["AccessKeyId"], secret: xml["SecretAccessKey"], token: xml["SessionToken"],
            expiry: xml["Expiration"])
        return try temporary(keys, from: source)
    }

    private func fromContainer(for call: BlockingCalls.Call) throws(ArchiveError) -> AccessKeys? {
        let relative = environment["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"]
        guard
            let url = relative.map({ "http://169.254.170.2\($0)" })
                ?? environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"]
        else { return nil }
        guard Self.isSafeForAgent(url) else {
            throw .unavailable(
                "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https or a local address")
        }
        var request = HTTPRequest(url: url, stallTimeout: .seconds(2))
        if let file = environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] {
            request.headers["Authorization"] = try AWSEnvironment.token(in: file)
        } else {
            let token = try environment.secret("AWS_CONTAINER_AUTHORIZATION_TOKEN")
            request.headers["Authorization"] = token
        }
        return try fetchDocument(request, from: "the container credentials endpoint", for: call)
    }

    /// Without TLS, the token goes only to this machine, or to the agents of ECS and EKS.
    private static func isSafeForAgent(_ url: String) -> Bool {
        guard let server = ServerURL(String(url.prefix { $0 != "?" })) else { return false }
        let hosts = [
            "localhost", "127.0.0.1", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]",
        ]
        return server.scheme == "https"
            || hosts.contains { server.authority == $0 || server.authority.hasPrefix("\($0):") }
    }

    private func fromMachine(
        _ aws: AWSSettings, for call: BlockingCalls.Call
    ) throws(ArchiveError) -> AccessKeys {
        let none = ArchiveError.unavailable(
            """
            no S3 credentials found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or \
            AWS_SHARED_CREDENTIALS_FILE, or attach an IAM role to the machine
            """)
        guard let server = try aws.metadataService() else { throw none }
        let base = "\(server)/latest"
        let source = "the instance metadata service"
        let opening = HTTPRequest(
            method: "PUT", url: "\(base)/api/token",
            headers: ["X-aws-ec2-metadata-token-ttl-seconds": "60"], body: [],
            stallTimeout: .seconds(1))
        let token: HTTPReply
        do { token = try http.perform(opening, isCancelled: { call.isAbandoned }) } catch {
            // The hop limit applies only to this reply. So a container that is one hop too far
            // away can connect and send, and then hears nothing.
            guard case .timedOut = error.cause, error.wasSent else { throw none }
            throw .unavailable(
                """
                no S3 credentials found, because \(source) did not answer; in a container, raise \
                the instance's metadata hop limit (HttpPutResponseHopLimit) to 2 or more, or give \
                the container its own credentials
                """)
        }
        guard token.isSuccess else { throw none }
        var request = HTTPRequest(
            url: "\(base)/meta-data/iam/security-credentials/",
            headers: ["X-aws-ec2-metadata-token": String(decoding: token.body, as: UTF8.self)],
            stallTimeout: .seconds(2))
        guard let roles = try? fetch(request, from: source, for: call) else { throw none }
        request.url += String(decoding: roles.body, as: UTF8.self).prefix { !$0.isWhitespace }
        return try fetchDocument(request, from: source, for: call)
    }

    private func fetchDocument(
        _ request: HTTPRequest, from source: String, for call: BlockingCalls.Call
    ) throws(ArchiveError) -> AccessKeys {
        let body = try fetch(request, from: source, for: call).body
        let found = try? JSONReader.read(Document.self, from: body, unknownFields: .ignored)
        let keys = AccessKeys(
            id: found?.id, secret: found?.secret, token: found?.token, expiry: found?.expiry)
        return try temporary(keys, from: source)
    }

    /// Keys of a server that names no expiry are renewed as if they had the shortest one of AWS.
    private func temporary(
        _ keys: AccessKeys?, from source: String
    ) throws(ArchiveError) -> AccessKeys {
        guard var keys else {
            throw .unavailable(
                "the response from \(source) contains no AWS credentials")
        }
        keys.expiry = keys.expiry ?? now() + 900_000
        return keys
    }

    private func fetch(
        _ request: HTTPRequest, from source: String, for call: BlockingCalls.Call
    ) throws(ArchiveError) -> HTTPReply {
        let reply: HTTPReply
        do { reply = try http.perform(request, isCancelled: { call.isAbandoned }) } catch {
            throw .unavailable(
                "cannot get credentials from \(source): \(error.reason(in: environment))")
        }
        guard reply.isSuccess else {
            throw .unavailable(
                "cannot get credentials from \(source): the server returned \(reply.summary)")
        }
        return reply
    }
}
