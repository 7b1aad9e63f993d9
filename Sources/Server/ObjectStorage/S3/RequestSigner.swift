// Signs requests to S3. See "Authenticating Requests: Using the Authorization Header (AWS Signature
// Version 4)" in the "Amazon S3 API Reference".
//
// libcurl can sign too, but the version in Debian 12 sorts two headers wrongly if one name begins
// with the other. The two headers that choose a KMS key are such a pair.

import CGnuTLS
import CurlClient
import HostSystem

/// Adds the headers of SigV4 to a request.
struct RequestSigner {
    /// A request must have this header, with ``hash(of:)`` of its body.
    static let bodyHashHeader = "x-amz-content-sha256"
    private static let algorithm = "AWS4-HMAC-SHA256"

    let keys: AccessKeys
    let region: String

    /// - Parameters:
    ///   - request: Its path needs no escaping, and its query is a `canonicalQuery`. No value of a
    ///     header is empty, or has a space.
    ///   - time: In Unix milliseconds.
    func sign(_ request: HTTPRequest, at time: Int64) -> HTTPRequest {
        let seconds = RFC3339.string(milliseconds: time).prefix { $0 != "." }
        let timestamp = String(seconds).filter { $0 != "-" && $0 != ":" } + "Z"
        let address = request.url.drop { $0 != "/" }.dropFirst("//".count)
        let host = address.prefix { $0 != "/" }

        var signed = request
        signed.headers["Host"] = String(host)
        signed.headers["x-amz-date"] = timestamp
        signed.headers["x-amz-security-token"] = keys.token
        let canonical = Self.canonicalForm(of: signed, target: address.dropFirst(host.count))

        let scopeParts = [String(timestamp.prefix(8)), region, "s3", "aws4_request"]
        let scope = scopeParts.joined(separator: "/")
        let lines = [Self.algorithm, timestamp, scope, Self.hash(of: Array(canonical.text.utf8))]
        let key = scopeParts.reduce(Array("AWS4\(keys.secret)".utf8)) { Self.hmac(of: $1, key: $0) }
        let signature = Self.hmac(of: lines.joined(separator: "\n"), key: key)
        signed.headers["Authorization"] =
            "\(Self.algorithm) Credential=\(keys.id)/\(scope), "
            + "SignedHeaders=\(canonical.headerNames), Signature=\(Self.hexadecimal(signature))"
        return signed
    }

    /// SHA-256, in lowercase hexadecimal digits.
    static func hash(of bytes: [UInt8]) -> String {
        var digest = [UInt8](repeating: 0, count: 32)
        let status = gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes, bytes.count, &digest)
        precondition(status == 0, "GnuTLS has no SHA-256: \(status)")
        return hexadecimal(digest)
    }

    /// - Parameter target: The path with the query.
    private static func canonicalForm(
        of request: HTTPRequest, target: Substring
    ) -> (text: String, headerNames: String) {
        let path = target.prefix { $0 != "?" }
        let query = target.dropFirst(path.count + 1)
        let headers = request.headers.map { (name: $0.key.lowercased(), value: $0.value.trimmed) }
            .sorted { $0.name < $1.name }
        let names = headers.map(\.name).joined(separator: ";")
        var lines = [request.method, String(path), String(query)]
        lines += headers.map { "\($0.name):\($0.value)" }
        lines += ["", names, request.headers[bodyHashHeader] ?? ""]
        return (lines.joined(separator: "\n"), names)
    }

    private static func hmac(of text: String, key: [UInt8]) -> [UInt8] {
        let bytes = Array(text.utf8)
        var code = [UInt8](repeating: 0, count: 32)
        let status = gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, key.count, bytes, bytes.count, &code)
        precondition(status == 0, "GnuTLS has no HMAC-SHA-256: \(status)")
        return code
    }

    private static func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
