// `ETag` and `If-Match`: they let two operators change the cluster without overwriting each other.

import APIDocuments
import EmberCluster
import HTTPServer
import HostSystem

/// The entity tag of an object with a revision: `"88123-1ad55b62-9f3c2a10"`.
///
/// The parts are the revision of the committed state, a digest of the cluster's id, and a digest of
/// the whole body. The last part also covers observed values such as health, so it differs between
/// nodes. A cache compares all three parts. A change depends only on the committed state, so
/// `If-Match` compares the first two. It also accepts the revision alone, as `"88123"`.
struct EntityTag: Hashable, Sendable, CustomStringConvertible {
    let revision: Revision
    let cluster: UInt32
    let body: UInt32

    init(revision: Revision, of cluster: ClusterID?, body: ByteBlock) {
        self.revision = revision
        self.cluster = cluster.map(Self.digest) ?? 0
        self.body = body.withUnsafeBytes { Self.digest($0) }
    }

    static func digest(of cluster: ClusterID) -> UInt32 { digest(cluster.description.utf8) }

    /// FNV-1a. No attacker gains anything from a collision, and 32 bits distinguish two bodies.
    static func digest(_ bytes: some Sequence<UInt8>) -> UInt32 {
        bytes.reduce(2_166_136_261) { ($0 ^ UInt32($1)) &* 16_777_619 }
    }

    var description: String { "\"\(revision)-\(cluster.hexadecimal)-\(body.hexadecimal)\"" }
}

/// The condition of a change on the state that it is based on (RFC 9110, section 13.1.1).
enum IfMatch: Hashable, Sendable {
    struct Tag: Hashable, Sendable {
        let revision: Revision
        /// The parts after the revision; empty for a revision alone.
        let digests: String

        func isOf(_ cluster: ClusterID) -> Bool {
            digests.isEmpty || digests.hasPrefix(EntityTag.digest(of: cluster).hexadecimal + "-")
        }
    }

    case any
    case tags([Tag])

    /// Nil if the request has no `If-Match`.
    init?(_ request: HTTPRequest) throws(Problem) {
        // A list may come in several fields (RFC 9110, section 5.3).
        let fields = request.headers.fields.filter { $0.name.lowercased() == "if-match" }
        guard !fields.isEmpty else { return nil }
        let text = fields.map(\.value).joined(separator: ",")
        if text == "*" {
            self = .any
            return
        }
        var tags: [Tag] = []
        for item in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let tag = Self.tag(item.trimmingSpaces()), tags.count < Precondition.revisionLimit
            else {
                throw Problem(
                    parameter: "If-Match",
                    "must be *, quoted revisions such as \"88123\", or an ETag from this API"
                )
            }
            tags.append(tag)
        }
        self = .tags(tags)
    }

    /// A weak tag never matches here (RFC 9110, section 13.1.1), and ours are strong.
    private static func tag(_ text: Substring) -> Tag? {
        guard text.count >= 3, text.first == "\"", text.last == "\"" else { return nil }
        let parts = text.dropFirst().dropLast().split(
            separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        return Revision(decimal: parts[0]).map {
            Tag(revision: $0, digests: parts.count == 2 ? String(parts[1]) : "")
        }
    }

    /// The revisions that are accepted; empty if any is.
    func revisions(in cluster: ClusterID) throws(Problem) -> [Revision] {
        guard case .tags(let tags) = self else { return [] }
        let revisions = tags.filter { $0.isOf(cluster) }.map(\.revision)
        guard !revisions.isEmpty else {
            throw Problem(
                .preconditionFailed,
                "The ETag in If-Match belongs to another cluster. Fetch the resource again.")
        }
        return revisions
    }
}
