// Objects in a bucket of S3, or of a server like it. It uses only the calls that all of them have.
// See the "Amazon S3 API Reference".

import CurlClient
import EmberCluster
import HostSystem
package import KeyArchive
import Synchronization

/// The objects below one prefix of a bucket.
package final class S3Store: ObjectStore {
    /// The limits of the store. Tests change them.
    package struct Settings: Sendable {
        /// A request fails when no byte has moved for so long. A small one with its retries ends
        /// within twice this time.
        package var stallTime = Duration.seconds(10)
        /// Before the first retry, at most. It doubles with each further one.
        package var backoff = Duration.milliseconds(200)
        /// The names of one listing. S3 returns no more than 1,000.
        package var pageSize = 1_000
        /// Unix milliseconds, by which requests are signed and credentials expire.
        package var wallClock: @Sendable () -> Int64 = { NodeClock.wallMilliseconds() }

        package init() {}
    }

    /// The descriptors that a store may have open: for each thread a connection, and two pairs
    /// within libcurl.
    package static let descriptorLimit = BlockingCalls.threadLimit * 5

    /// So many objects are removed at once. Servers differ in what `DeleteObjects` demands.
    private static let removalWidth = 4
    /// The object with which conditional writes are tested. It stays, because each deletion would
    /// add a delete marker to the listing of the clusters.
    private static let probeName = "probe-conditional-writes"
    /// A listing of folders may take so many times ``Settings/stallTime``. In an archive of release
    /// 0.8.0, it can pass many delete markers before it finds the first object of a folder.
    private static let listingTimeFactor = 3
    /// A server that ignores conditions is not asked again for so long.
    private static let conditionBackoff = Duration.seconds(60)

    private let client: S3Client
    private let pageSize: Int
    private let listingExtraTime: Duration
    private let encryptionHeaders: [String: String]
    /// Whether the server obeys `If-None-Match`, and when that was found; nil before.
    private let conditions = Mutex<(areObeyed: Bool, at: Instant)?>(nil)

    /// Checks the URL and the options. It does not reach the server, and does not load libcurl.
    ///
    /// - Parameter url: `s3://bucket/prefix`.
    /// - Throws: ``ArchiveError/refused(_:)``, with what to change.
    package init(
        url: String, options: LocationOptions, settings: Settings = Settings()
    ) throws(ArchiveError) {
        client = S3Client(
            try BucketAddress(url, options: options),
            environment: AWSEnvironment(options.environment), settings: settings)
        pageSize = settings.pageSize
        listingExtraTime = settings.stallTime * (Self.listingTimeFactor - 1)
        encryptionHeaders = try options.encryptionHeaders()
    }

    package func read(
        _ name: String, from offset: Int, count: Int
    ) async throws(ArchiveError) -> [UInt8] {
        // A range has at least one byte, and S3 has no object beyond 5 TB.
        let length = min(max(count, 1), 1 << 43)
        let request = S3Request(
            method: "GET", name: name, headers: ["Range": "bytes=\(offset)-\(offset + length - 1)"],
            replyByteCount: length)
        var reply = try await client.send(request) {
            $0.status == 416 || $0.errorCode == "NoSuchKey"
        }
        if reply.status == 416 { return [] }
        guard reply.isSuccess else { throw .missing(name) }
        // A server may answer with the whole object.
        if reply.status != 206 { reply.body.removeFirst(min(offset, reply.body.count)) }
        reply.body.removeLast(max(0, reply.body.count - count))
        return reply.body
    }

    package func presence(of name: String) async throws(ArchiveError) -> ObjectPresence {
        // The reply to `HEAD` has no error code, so it would hide a missing bucket.
        let request = S3Request(
            method: "GET", name: name, headers: ["Range": "bytes=0-0"], replyByteCount: 1)
        let codes = ["NoSuchKey", "AccessDenied", "InvalidObjectState"]
        let reply = try await client.send(request) {
            $0.status == 416 || codes.contains($0.errorCode ?? "")
        }
        if reply.isSuccess { return .present }
        if reply.errorCode == "AccessDenied" {
            // Some servers, such as Ceph, also give this answer for a missing object, unless the
            // caller may list the whole bucket. A policy often allows only the prefix.
            if try await isListed(name) { return .present }
        } else if reply.errorCode != "NoSuchKey" {
            return .present
        }
        return reply.headers["x-amz-delete-marker"] == "true" ? .deleted : .absent
    }

    private func isListed(_ name: String) async throws(ArchiveError) -> Bool {
        let key = client.address.prefix + name
        var isFound = false
        try await forEachPage(["prefix": key]) { page in
            isFound = page.elements("Contents").contains { $0["Key"] == key }
            return !isFound
        }
        return isFound
    }

    package func create(_ name: String, _ bytes: [UInt8]) async throws(ArchiveError) {
        try ObjectName.check(name)
        try await requireConditions()
        let reply = try await put(name, bytes)
        if reply.isSuccess { return }
        // The object may be that of an attempt whose reply was lost.
        guard reply.isRepeat, try await read(name, from: 0, count: bytes.count + 1) == bytes else {
            throw .exists(name)
        }
    }

    private func put(_ name: String, _ bytes: [UInt8]) async throws(ArchiveError) -> HTTPReply {
        var request = S3Request(method: "PUT", name: name, headers: encryptionHeaders, body: bytes)
        request.headers["If-None-Match"] = "*"
        return try await client.send(request) { $0.status == 412 }
    }

    /// Writes one name twice. A server that takes both would let two clusters replace each
    /// other's manifests.
    private func requireConditions() async throws(ArchiveError) {
        var known = conditions.withLock { $0 }
        let age = known.map { $0.at.duration(to: NodeClock.now()) } ?? Self.conditionBackoff
        if known?.areObeyed != true, age >= Self.conditionBackoff {
            var isRefused = try await !put(Self.probeName, [0]).isSuccess
            if !isRefused { isRefused = try await !put(Self.probeName, [0]).isSuccess }
            known = (isRefused, NodeClock.now())
            conditions.withLock { [known] in $0 = known }
        }
        guard known?.areObeyed == true else {
            throw .unavailable(
                """
                \(client.address.base) ignores If-None-Match, so objects could be overwritten; \
                use a server with conditional writes, or a directory
                """)
        }
    }

    package func beginUpload(_ name: String) async throws(ArchiveError) -> any ObjectUpload {
        try await S3Upload(of: name, headers: encryptionHeaders, by: client)
    }

    package func remove(_ names: [String]) async throws(ArchiveError) {
        let width = Self.removalWidth
        let failure = await withTaskGroup(of: ArchiveError?.self) { [client] group in
            for first in 0..<min(width, names.count) {
                group.addTask {
                    do throws(ArchiveError) {
                        for index in stride(from: first, to: names.count, by: width) {
                            let request = S3Request(method: "DELETE", name: names[index])
                            try await client.send(request) { $0.errorCode == "NoSuchKey" }
                        }
                        return nil
                    } catch { return error }
                }
            }
            return await group.reduce(nil) { $0 ?? $1 }
        }
        if let failure { throw failure }
    }

    package func objects(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [StoredObject] {
        try ObjectName.check(folder: folder)
        let prefix = client.address.prefix
        var query = ["prefix": prefix + folder]
        query["start-after"] = last.map { prefix + $0 }
        var objects: [StoredObject] = []
        // A page may have nothing but the objects of others, or nothing at all.
        try await forEachPage(query) { page in
            for entry in page.elements("Contents") {
                let name = String((entry["Key"] ?? "").dropFirst(prefix.count))
                guard ObjectName.isValid(name), name.hasPrefix(folder), name > last ?? "",
                    name != Self.probeName
                else {
                    continue
                }
                objects.append(StoredObject(name, byteCount: Int(entry["Size"] ?? "") ?? 0))
            }
            return objects.isEmpty
        }
        return objects.sorted { $0.name < $1.name }
    }

    package func folders(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [String] {
        if !folder.isEmpty { try ObjectName.check(folder: folder) }
        let prefix = client.address.prefix + folder
        var query = ["prefix": prefix, "delimiter": "/"]
        query["start-after"] = last.map { client.address.prefix + $0 }
        var names: Set<String> = []
        try await forEachPage(query) { page in
            let found = page.elements("CommonPrefixes").compactMap { $0["Prefix"] }
            names.formUnion(found.map { String($0.dropFirst(prefix.count).dropLast()) })
            return true
        }
        return names.filter { ObjectName.isWord($0) && folder + $0 > last ?? "" }.sorted()
    }

    /// Calls `ListObjectsV2` while there are more pages, and the body returns true.
    private func forEachPage(
        _ query: [String: String], _ body: (XMLText) -> Bool
    ) async throws(ArchiveError) {
        // An entry has a key of up to 1,024 bytes, and some fields.
        var request = S3Request(method: "GET", query: query, replyByteCount: pageSize * 2_000)
        if query["delimiter"] != nil { request.extraTime = listingExtraTime }
        request.query["list-type"] = "2"
        request.query["max-keys"] = "\(pageSize)"
        // A server that repeats its pages must not keep the caller.
        for _ in 0..<1_000 {
            let xml = try await client.send(request).xml
            guard let page = xml.elements("ListBucketResult").first else { break }
            guard body(page), page["IsTruncated"] == "true" else { return }
            guard let token = page["NextContinuationToken"] else { break }
            request.query["continuation-token"] = token
        }
        throw client.foreignReply
    }
}
