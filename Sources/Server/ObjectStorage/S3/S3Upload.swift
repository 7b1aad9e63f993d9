// See the "Amazon S3 User Guide", "How to prevent object overwrites with conditional writes".

import CurlClient
import KeyArchive

/// A multipart upload. It completes only if no object has its name, because the policy of a bucket
/// may demand that condition for every write.
final class S3Upload: ObjectUpload {
    /// The object keeps this header, so an upload whose last reply was lost can recognize its own
    /// object. The `ETag` cannot show that, because servers compute it in different ways.
    private static let markHeader = "x-amz-meta-ember-upload"
    /// A failed condition can also arrive within a 200. A repeated completion gets `NoSuchUpload`
    /// if an earlier attempt has ended the upload, whether by success or by a conflict.
    private static let conflictCodes = [
        "PreconditionFailed", "ConditionalRequestConflict", "NoSuchUpload",
    ]

    private let name: String
    private let id: String
    private let mark: String
    private let client: S3Client
    /// The `ETag` of each part.
    private var tags: [String] = []

    /// Begins the upload at the server.
    init(of name: String, headers: [String: String], by client: S3Client) async throws(ArchiveError)
    {
        let mark = ObjectName.randomWord()
        var request = S3Request(
            method: "POST", name: name, query: ["uploads": ""], headers: headers, body: [])
        request.headers[Self.markHeader] = mark
        guard let id = try await client.send(request).xml["UploadId"] else {
            throw client.foreignReply
        }
        self.name = name
        self.id = id
        self.mark = mark
        self.client = client
    }

    func append(_ part: [UInt8]) async throws(ArchiveError) {
        let query = ["partNumber": "\(tags.count + 1)", "uploadId": id]
        let request = S3Request(method: "PUT", name: name, query: query, body: part)
        guard let tag = try await client.send(request).headers["etag"],
            !tag.contains(where: "<&".contains)
        else { throw client.foreignReply }
        tags.append(tag)
    }

    func finish() async throws(ArchiveError) {
        if tags.isEmpty { try await append([]) }
        let reply = try await complete()
        guard reply.xml.elements("CompleteMultipartUploadResult").isEmpty else { return }

        // The reply does not say whether an earlier attempt has succeeded, but the object does.
        let request = S3Request(method: "GET", name: name, headers: ["Range": "bytes=0-0"])
        let object = try await client.send(request) {
            $0.status == 416 || $0.errorCode == "NoSuchKey"
        }
        if object.headers[Self.markHeader] == mark { return }
        guard Self.isConflict(reply) else { throw client.foreignReply }
        // A caller that accepts the existing object does not abort, and the parts take up space.
        await abort()
        guard object.errorCode == "NoSuchKey" else { throw .exists(name) }
        throw .unavailable(
            """
            \(client.address.base) did not complete a multipart upload (\(reply.summary)); check \
            whether another program or a lifecycle rule interferes with uploads
            """)
    }

    func abort() async {
        let request = S3Request(method: "DELETE", name: name, query: ["uploadId": id])
        // In a task of its own, because the caller's may be cancelled.
        await Task { [client] in _ = try? await client.send(request) }.value
    }

    /// Calls `CompleteMultipartUpload`, and returns a successful reply or a conflict.
    private func complete() async throws(ArchiveError) -> HTTPReply {
        let parts = zip(1..., tags).map {
            "<Part><PartNumber>\($0)</PartNumber><ETag>\($1)</ETag></Part>"
        }
        let document = "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>"
        // Some servers copy the parts before they answer.
        var request = S3Request(
            method: "POST", name: name, query: ["uploadId": id],
            headers: ["Content-Type": "application/xml", "If-None-Match": "*"],
            body: Array(document.utf8), extraTime: .seconds(tags.count))
        let reply = try await client.send(request) { Self.isConflict($0) || $0.status == 501 }
        guard reply.status == 501 else { return reply }
        // This server implements the condition only for `PutObject`. That is enough, because
        // objects for which writers compete, such as manifests, are never uploaded in parts.
        request.headers["If-None-Match"] = nil
        return try await client.send(request, expecting: Self.isConflict)
    }

    private static func isConflict(_ reply: HTTPReply) -> Bool {
        [409, 412].contains(reply.status) || conflictCodes.contains(reply.errorCode ?? "")
    }
}
