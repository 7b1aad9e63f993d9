// A client that sends a safety header relies on it. So one that cannot be honoured is refused, and
// never ignored.

import EmberCluster
import HTTPServer
import JSONCoding
import SecretHashing

extension HTTPRequest {
    /// - Throws: A problem that names the first header field that this method does not honour, or
    ///   that may come only once.
    func checkSafetyHeaders() throws(Problem) {
        var seen: Set<String> = []
        for field in headers.fields {
            let name = field.name.lowercased()
            if let fault = fault(ofHeader: name) { throw Problem(parameter: field.name, fault) }
            if name == "idempotency-key" || name == "x-reason", !seen.insert(name).inserted {
                throw Problem(parameter: field.name, "must not be repeated")
            }
        }
    }

    private func fault(ofHeader name: String) -> String? {
        switch name {
        case "if-match" where method.isRead:
            "is only valid for requests that make a change; use If-None-Match for reads"
        case "idempotency-key" where method.isRead:
            "is only valid for requests that make a change; a read is always safe to retry"
        case "if-unmodified-since", "if-range":
            "is not supported; use If-Match with an ETag for a conditional change"
        // A cache may send these two with any read, and a whole reply is always right.
        case "if-none-match", "if-modified-since":
            method.isRead
                ? nil
                : "is only valid for reads; use If-Match with an ETag for a conditional change"
        case "x-idempotency-key": "is not supported; use Idempotency-Key"
        case "dry-run", "x-dry-run":
            method.isRead ? nil : "is not supported; use the query parameter dry_run"
        default: nil
        }
    }

    /// The text of `X-Reason`; nil without one.
    var reason: String? {
        get throws(Problem) {
            let reason = headers["X-Reason"]
            guard reason?.utf8.count ?? 0 <= AuditRecord.textByteLimit else {
                throw Problem(
                    parameter: "X-Reason",
                    "must be at most \(AuditRecord.textByteLimit) bytes long")
            }
            return reason
        }
    }

    /// `Idempotency-Key`, with a digest of what this user asks for. A repeat may wait for another
    /// time, and may write the same JSON in another way.
    ///
    /// - Parameter coversPasswords: Whether another password makes another request. The log keeps
    ///   the digest, and anybody who reads it could try guesses against that. So this is only for
    ///   the passwords of users, whose hashes are in the log anyway.
    func idempotencyKey(of user: String, coversPasswords: Bool) -> IdempotencyKey? {
        guard let text = headers["Idempotency-Key"] else { return nil }
        let query = queryItems.filter { $0.name != "wait" && $0.name != "dry_run" }
            .map { "\($0.name)=\($0.value ?? [])" }.sorted()
        let json = try? JSONReader.read(
            CanonicalJSON.self, from: body, sizeLimit: body.count, unknownFields: .ignored)
        // The log has digests of `POST` requests from 0.8.0, which do not include the method.
        let target = method == .post ? path : "\(method.rawValue) \(path)"
        var parts = [user, target, json?.text ?? "\(body.count)"] + query
        if coversPasswords, let json { parts.append(SecretHash(hashing: json.passwords.utf8).hex) }
        // FNV-1a. A collision harms only the client that has chosen both requests.
        let fingerprint = parts.joined(separator: "\0").utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64)
        { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        return IdempotencyKey(text, fingerprint: fingerprint)
    }
}

/// Any JSON value as text, with its fields in order.
private struct CanonicalJSON: Decodable {
    /// The value without the fields that hold passwords, at any depth.
    let text: String
    /// The fields of this object that ``text`` leaves out.
    private(set) var passwords = ""

    init(from decoder: any Decoder) throws {
        if let object = try? [String: CanonicalJSON](from: decoder) {
            let fields = object.map { "\($0.key):\($0.value.text)," }.sorted()
            text = "{" + fields.filter { !$0.hasPrefix("password") }.joined() + "}"
            passwords = fields.filter { $0.hasPrefix("password") }.joined()
        } else if let array = try? [CanonicalJSON](from: decoder) {
            text = "[" + array.map { $0.text + "," }.joined() + "]"
        } else {
            let value = try decoder.singleValueContainer()
            if let string = try? value.decode(String.self) {
                text = "\(string.utf8.count)\"" + string
            } else if let flag = try? value.decode(Bool.self) {
                text = "\(flag)"
            } else {
                text = (try? value.decode(Double.self))?.description ?? "null"
            }
        }
    }
}
