// One request to a bucket: its signature, its retries, and the advice for its errors.

import CGnuTLS
import CurlClient
import EmberCluster
import Glibc
import JSONCoding
import KeyArchive
import TransportSecurity

struct S3Request: Sendable {
    var method: String
    /// Of the object; nil for the bucket.
    var name: String?
    var query: [String: String] = [:]
    var headers: [String: String] = [:]
    var body: [UInt8]?
    /// The bytes of a successful reply that may come on top of a short document.
    var replyByteCount = 0
    /// The server may think for so much longer before it answers.
    var extraTime = Duration.zero
}

/// Sends requests to one bucket.
final class S3Client: Sendable {
    /// A link may be this slow, in bytes a second, and its requests still end in time.
    private static let slowestRate = 200_000
    private static let attemptLimit = 4
    /// With these codes, the source of the credentials may have better ones.
    private static let staleKeyCodes = [
        "ExpiredToken", "InvalidToken", "TokenRefreshRequired", "InvalidAccessKeyId",
    ]

    let address: BucketAddress
    private let environment: AWSEnvironment
    private let settings: S3Store.Settings
    private let credentials: CredentialChain
    private let http = HTTPClient()
    private let calls: BlockingCalls

    init(_ address: BucketAddress, environment: AWSEnvironment, settings: S3Store.Settings) {
        self.address = address
        self.settings = settings
        self.environment = environment
        credentials = CredentialChain(environment, for: address, now: settings.wallClock)
        calls = BlockingCalls(
            timeoutText: "\(address.base): the request timed out; check the server and the network"
                + environment.proxyNote)
    }

    /// Returns a successful reply, or one that the caller expects.
    @discardableResult
    func send(
        _ request: S3Request, expecting isExpected: (HTTPReply) -> Bool = { _ in false }
    ) async throws(ArchiveError) -> HTTPReply {
        if let name = request.name { try ObjectName.check(name) }
        let sent = request.body?.count ?? 0
        let transfer = Duration.seconds((sent + request.replyByteCount) / Self.slowestRate)
        let limit = settings.stallTime * 2 + request.extraTime + transfer
        let reply = try await calls.run(within: limit, holding: sent) { call throws(ArchiveError) in
            try self.attempt(request, for: call)
        }
        guard Self.hasSucceeded(request, reply) || isExpected(reply) else {
            throw refusal(reply, of: request)
        }
        return reply
    }

    /// The error for a successful reply that lacks what S3 would send.
    var foreignReply: ArchiveError {
        .unavailable("\(address.base) did not return a valid S3 response; check --archive-endpoint")
    }

    /// `CompleteMultipartUpload` sends its status before it knows the result.
    private static func hasSucceeded(_ request: S3Request, _ reply: HTTPReply) -> Bool {
        reply.isSuccess && (request.method != "POST" || reply.errorCode == nil)
    }

    private func attempt(
        _ request: S3Request, for call: BlockingCalls.Call
    ) throws(ArchiveError) -> HTTPReply {
        let unsigned = prepare(request)
        var keys = try credentials.keys(for: call)
        var number = 0
        while true {
            number += 1
            let signer = RequestSigner(keys: keys, region: address.region)
            let signed = signer.sign(unsigned, at: settings.wallClock())
            let result = Result { () throws(HTTPFailure) in
                try http.perform(signed, isCancelled: { call.isAbandoned })
            }
            switch result {
            case .failure(let failure):
                guard failure.isTransient, number < Self.attemptLimit else {
                    throw .unavailable("\(address.base): \(failure.reason(in: environment))")
                }
            case .success(var reply):
                reply.isRepeat = reply.isRepeat || number > 1
                if Self.hasSucceeded(request, reply) { return reply }
                reply.redact([keys.secret, keys.token].compactMap(\.self))
                if number == Self.attemptLimit { return reply }
                let used = keys
                if Self.staleKeyCodes.contains(reply.errorCode ?? "") {
                    keys = try credentials.keys(for: call, replacing: used)
                }
                guard keys != used || Self.isTransient(reply) else { return reply }
            }
            let pause = Int(settings.backoff.wholeMilliseconds) << (number - 1)
            usleep(UInt32(Int.random(in: pause / 2...pause) * 1_000))
            guard !call.isAbandoned else { throw .interrupted("the archive request was cancelled") }
        }
    }

    /// 409 is the reply to one of two conditional writes at the same time.
    private static func isTransient(_ reply: HTTPReply) -> Bool {
        [408, 409, 429, 500, 502, 503, 504].contains(reply.status)
            || ["InternalError", "SlowDown", "RequestTimeout"].contains(reply.errorCode ?? "")
    }

    private func prepare(_ request: S3Request) -> HTTPRequest {
        let body = request.body ?? []
        var prepared = HTTPRequest(
            method: request.method, url: address.url(of: request.name, query: request.query),
            headers: request.headers, body: request.body,
            caFile: address.caFile.map(CurlFiles.authorities))
        prepared.replyByteLimit += request.replyByteCount
        // No byte seems to move while the kernel sends what it has taken, up to 4 MB.
        let draining = Duration.seconds(min(body.count, 4 << 20) / Self.slowestRate)
        let stallTime = settings.stallTime + request.extraTime + draining
        prepared.stallTimeout = max(.seconds(1), stallTime)
        prepared.headers[RequestSigner.bodyHashHeader] = RequestSigner.hash(of: body)
        if request.method == "PUT" { prepared.headers["Content-MD5"] = Self.checksum(of: body) }
        if request.body != nil, request.headers["Content-Type"] == nil {
            prepared.headers["Content-Type"] = "application/octet-stream"
        }
        return prepared
    }

    /// A bucket with Object Lock refuses a `PUT` without a checksum. MD5 is the one kind that all
    /// servers know. Nil if the system forbids MD5, as in FIPS mode.
    private static func checksum(of body: [UInt8]) -> String? {
        var digest = [UInt8](repeating: 0, count: 16)
        guard gnutls_hash_fast(GNUTLS_DIG_MD5, body, body.count, &digest) == 0 else { return nil }
        return Base64.string(digest)
    }

    private func refusal(_ reply: HTTPReply, of request: S3Request) -> ArchiveError {
        let region = reply.headers["x-amz-bucket-region"] ?? reply.xml["Region"]
        let quotation = reply.errorMessage.map { "the server says: \($0)" }
        let advice: String
        switch (reply.status, reply.errorCode ?? "") {
        case _ where region.map { $0 != address.region && ObjectName.isWord($0) } == true:
            advice = "set --archive-region \(region?.prefix(64) ?? "")"
        case (_, "NoSuchBucket"): advice = "create the bucket \(address.bucket), or check its name"
        case (_, "RequestTimeTooSkewed"): advice = "synchronize this machine's clock"
        case (_, "SignatureDoesNotMatch"):
            advice = "check the AWS secret access key and --archive-region"
        case (_, let code) where Self.staleKeyCodes.contains(code):
            advice = "configure valid S3 credentials on the node"
        case (401, ""), (403, ""), (403, "AccessDenied"):
            advice = Self.advice(forDenialOf: request, message: reply.errorMessage)
        case (501, _):
            advice =
                quotation ?? "the S3 server must support conditional writes and multipart uploads"
        case (429, _), (500..., _):
            advice = quotation ?? "check whether the S3 server is overloaded or out of space"
        default: advice = quotation ?? "check the endpoint, the region and --archive-addressing"
        }
        let action = request.query["list-type"] == nil ? request.method : "a listing"
        return .unavailable(
            "\(address.base) responded to \(action) with \(reply.summary); \(advice)")
    }

    /// AWS first names the caller, and then the missing permission, which may also be one of KMS.
    /// Only that second part fits into a finding. Other servers just say "Access Denied".
    private static func advice(forDenialOf request: S3Request, message: String?) -> String {
        if let message, let cause = message.firstRange(of: "not authorized") {
            return "the server says: \(message[cause.lowerBound...])"
        }
        guard request.body == nil else {
            return "the credentials must allow s3:PutObject, and the bucket's policy may require "
                + "--archive-sse"
        }
        return "the credentials must allow s3:ListBucket, GetObject, PutObject, DeleteObject and "
            + "AbortMultipartUpload"
    }
}
