import ClusterEngine
import EmberCluster
internal import Glibc
import HTTPServer
import HostSystem
import RaftConsensus

/// The version of a reply that a long poll waits on: `CLUSTER-INDEX-CONTENT`.
///
/// A revision would not do, because health and much else change without one. The digest of the
/// content makes a poll end for changes of its own collection only. The index keeps a node that
/// lags from answering with an older state than the client has.
struct CollectionVersion: Hashable, Sendable, CustomStringConvertible {
    static let header = "X-Version"

    /// A digest of the cluster's id.
    let cluster: UInt32
    /// The last entry that the node had applied.
    let index: UInt64
    let content: UInt64

    var description: String { "\(cluster.hexadecimal)-\(index)-\(content.hexadecimal)" }
}

extension CollectionVersion {
    /// Nil if the text is no version.
    init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let cluster = UInt32(hexadecimal: String(parts[0])),
            let index = UInt64(decimal: parts[1]),
            let content = UInt64(hexadecimal: String(parts[2]))
        else { return nil }
        self.init(cluster: cluster, index: index, content: content)
    }

    /// Endings of the names of fields that change with the clock, or with the node that is asked.
    private static let volatileFields = [
        "_age_ms", "remaining_ms", "eta_ms", "round_trip_us", "observed_at", "started_at",
        "is_self", "keys_per_second", "\"age_ms", "window_end_at",
    ].map { Array($0.utf8) }

    /// FNV-1a of compact JSON, without the values of ``volatileFields``. These are scalars without
    /// a comma.
    static func digest(of json: UnsafeRawBufferPointer) -> UInt64 {
        var digest: UInt64 = 14_695_981_039_346_656_037
        var isInText = false
        var isEscaped = false
        var isSkipped = false
        for (offset, byte) in json.enumerated() {
            if byte == UInt8(ascii: ",") || byte == UInt8(ascii: "}") { isSkipped = false }
            if isSkipped { continue }
            digest = (digest ^ UInt64(byte)) &* 1_099_511_628_211
            if byte == UInt8(ascii: "\""), !isEscaped { isInText.toggle() }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            guard byte == UInt8(ascii: ":"), !isInText else { continue }
            isSkipped = isVolatile(nameEndingAt: offset - 1, in: json)
        }
        return digest
    }

    /// - Parameter end: The position of the name's closing quote.
    private static func isVolatile(nameEndingAt end: Int, in json: UnsafeRawBufferPointer) -> Bool {
        guard let start = json.baseAddress else { return false }
        return volatileFields.contains { ending in
            ending.count <= end && ending[ending.count - 1] == json[end - 1]
                && memcmp(start + end - ending.count, ending, ending.count) == 0
        }
    }
}

extension HTTPResponse {
    var version: CollectionVersion? {
        headers.first { $0.name == CollectionVersion.header }.flatMap {
            CollectionVersion($0.value)
        }
    }

    /// The same reply with an `ETag` and a version, if it is a success and lacks them.
    ///
    /// - Parameter view: At least as new as the one that the reply shows.
    func versioned(by view: ClusterView) -> HTTPResponse {
        guard status == 200, let body, version == nil else { return self }
        let version = CollectionVersion(
            cluster: EntityTag.digest(of: view.state.id), index: view.reportedIndex,
            content: body.withUnsafeBytes(CollectionVersion.digest))
        var response = self
        response.headers.append((CollectionVersion.header, version.description))
        response.etag =
            etag ?? EntityTag(revision: revision ?? 0, of: view.state.id, body: body).description
        return response
    }

    /// The revision of the topology that the reply shows.
    var revision: Revision? {
        headers.first { $0.name == "X-Revision" }.flatMap { Revision($0.value) }
    }
}
