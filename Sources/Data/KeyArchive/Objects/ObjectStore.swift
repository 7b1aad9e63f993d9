// The protocols on which the archive depends: a store of objects, and the compression and
// encryption of their bytes. The server stores objects in a directory or an S3 bucket, and the
// simulator in a store that injects failures.

package import EmberCluster

/// Storage for the archive's objects, such as a directory or an S3 bucket. An object's name is a
/// relative path of letters, digits, `-` and `/`.
///
/// Every call ends within a bounded time. After ``ArchiveError/unavailable(_:)`` a change may have
/// happened, or may still happen. An object is seen whole or not at all.
package protocol ObjectStore: Sendable {
    /// Returns the bytes from the offset on. They are fewer than `count` only at the object's end.
    ///
    /// - Throws: ``ArchiveError/missing(_:)``.
    func read(_ name: String, from offset: Int, count: Int) async throws(ArchiveError) -> [UInt8]

    /// Whether an object exists, or has left a delete marker.
    func presence(of name: String) async throws(ArchiveError) -> ObjectPresence

    /// Makes an object, and returns when it is durable.
    ///
    /// - Throws: ``ArchiveError/exists(_:)`` if there is one of that name. It stays as it is.
    func create(_ name: String, _ bytes: [UInt8]) async throws(ArchiveError)

    /// Begins an object that comes in several parts. If there is one of that name, the store
    /// either replaces it, or ``ObjectUpload/finish()`` throws ``ArchiveError/exists(_:)``.
    func beginUpload(_ name: String) async throws(ArchiveError) -> any ObjectUpload

    /// Removes the objects. One that is missing is no error.
    func remove(_ names: [String]) async throws(ArchiveError)

    /// The next objects below a folder, at any depth, sorted by name. Empty after the last one.
    ///
    /// A bucket with versioning passes the delete markers after `last` until the page is full or
    /// the folder ends, and some servers read each directory whole. So a caller must choose a
    /// folder and a start that leave out the objects which were deleted long ago.
    ///
    /// - Parameter folder: Ends with `/`. The names begin with it.
    func objects(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [StoredObject]

    /// The folders directly within a folder, ascending, and each as one word without `/`. Some
    /// servers include folders that have only delete markers.
    ///
    /// - Parameters:
    ///   - folder: Ends with `/`, or is empty for the top of the location.
    ///   - last: Leaves out the folders whose paths sort before this name.
    func folders(in folder: String, after last: String?) async throws(ArchiveError) -> [String]
}

/// What a location knows about the name of an object.
package enum ObjectPresence: Hashable, Sendable {
    case present
    /// The object was deleted, and the bucket keeps a delete marker, because it has versioning.
    case deleted
    /// The object never existed, or was deleted without a trace.
    case absent
}

extension ObjectStore {
    /// The folders at the top of the location, ascending and without `/`.
    package func folders() async throws(ArchiveError) -> [String] {
        try await folders(in: "", after: nil)
    }

    /// Calls `body` with each page of ``objects(in:after:)``.
    package func forEachPage(
        of folder: String, after last: String?, _ body: ([StoredObject]) -> Void
    ) async throws(ArchiveError) {
        var cursor = last
        while case let page = try await objects(in: folder, after: cursor), !page.isEmpty {
            body(page)
            cursor = page.last?.name
        }
    }

    /// Returns the next page of object names below a folder, as ``objects(in:after:)`` lists them.
    package func list(_ folder: String, after last: String?) async throws(ArchiveError) -> [String]
    {
        try await objects(in: folder, after: last).map(\.name)
    }
}

/// An object in a listing.
package struct StoredObject: Hashable, Sendable {
    package let name: String
    package let byteCount: Int

    /// Clamps the size, because a listing is untrusted input and sums of sizes must not overflow.
    package init(_ name: String, byteCount: Int) {
        self.name = name
        self.byteCount = min(max(byteCount, 0), 1 << 40)
    }
}

/// A multipart upload of one object. Only one task may use it.
package protocol ObjectUpload: AnyObject {
    /// Uploads the next part. All parts but the last have ``ObjectSizes/partByteCount`` bytes,
    /// because some stores require that.
    func append(_ part: [UInt8]) async throws(ArchiveError)
    /// Returns when the object is durable.
    func finish() async throws(ArchiveError)
    /// Cancels the upload and discards its parts, ignoring errors.
    func abort() async
}

/// Compresses and encrypts the frames of objects.
package protocol FrameCodec: Sendable {
    /// - Parameter context: Authenticated with the bytes, and not stored.
    /// - Returns: The stored bytes, and the id of their key; 0 if they are not encrypted.
    func encode(_ plain: [UInt8], context: [UInt8]) -> (bytes: [UInt8], key: UInt64)

    /// Whether frames with this key id are accepted. If keys are configured, 0 (unencrypted) is
    /// usually refused, because anybody can write such frames.
    func accepts(key: UInt64) -> Bool

    /// - Parameter byteCount: The length of the decoded bytes.
    /// - Returns: Nil unless the bytes are what ``encode(_:context:)`` has made.
    func decode(_ stored: [UInt8], key: UInt64, context: [UInt8], byteCount: Int) -> [UInt8]?
}

/// The sizes of the pieces in which objects are written and read. Tests make them small.
package struct ObjectSizes: Sendable {
    /// The size of a frame before compression. Higher: better compression, but more is read for one
    /// slot.
    package var frameByteCount = 256 << 10
    /// The size of each part of an upload. S3 needs at least 5 MiB, and takes at most 10,000 parts.
    package var partByteCount = 8 << 20
    /// The usual size of one read request. Lower: more requests.
    package var readByteCount = 2 << 20
    /// The numbers of segments that are merged into one object, level by level. Each number is a
    /// multiple of the one before it, and divides 4,096, so that no block lies in two folders.
    package var mergeCounts = [32, 256, 2_048]
    /// The largest merged object. It is limited because a merged object is written and read in one
    /// request.
    package var mergedByteCount = 16 << 20

    package init() {}
}

/// An object store, together with the compression, encryption and sizes used for its objects.
package struct ArchiveLocation: Sendable {
    package var store: any ObjectStore
    package let codec: any FrameCodec
    package var sizes: ObjectSizes
    /// The versions of objects that this binary knows. The simulator adds an imaginary one.
    package var versions = FormatVersions.archive
    /// The feature level whose format new objects have; see ``writing(at:)``.
    private(set) var level = FeatureLevel.oldest

    package init(
        _ store: any ObjectStore, codec: any FrameCodec, sizes: ObjectSizes = ObjectSizes()
    ) {
        self.store = store
        self.codec = codec
        self.sizes = sizes
    }

    /// This location for a cluster of that level. Without this call, new objects have the oldest
    /// format, which every member can read.
    package func writing(at level: FeatureLevel) -> ArchiveLocation {
        var location = self
        location.level = level
        return location
    }
}

/// Why work on the archive has stopped.
package enum ArchiveError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The location does not answer, or refuses. The text is a clause that says what to check.
    case unavailable(String)
    /// The work was interrupted, and this node or its successor will resume it. The text gives the
    /// reason.
    case interrupted(String)
    case missing(String)
    case exists(String)
    /// An object is corrupt. The values are its name and a description of the fault, such as "is
    /// truncated".
    case damaged(String, String)
    /// An intact object has the format of a newer or an older release. That is not damage, so the
    /// object is neither replaced nor deleted. The values are its name and what is unknown.
    case unknownFormat(String, String)
    /// The object is not encrypted with one of the keys at hand.
    case wrongKey(String, isEncrypted: Bool)
    /// The work cannot succeed until an operator has done what the text says.
    case refused(String)

    package var description: String {
        switch self {
        case .unavailable(let text), .interrupted(let text), .refused(let text): text
        case .missing(let name): "the object \(name) is missing"
        case .exists(let name): "the object \(name) already exists"
        case .damaged(let name, let fault): "the object \(name) \(fault)"
        case .unknownFormat(let name, let why):
            """
            the object \(name) has a format that this version cannot read (\(why)); use the \
            version that wrote it
            """
        case .wrongKey(let name, true):
            "the object \(name) is encrypted with another key; add that key to the key file"
        case .wrongKey(let name, false):
            """
            the object \(name) is not encrypted; to allow unencrypted objects, add the line 'none' \
            to the key file
            """
        }
    }

    /// Whether the same work may succeed later without an operator.
    package var isRetryable: Bool {
        switch self {
        case .unavailable, .interrupted, .exists: true
        case .missing, .damaged, .unknownFormat, .wrongKey, .refused: false
        }
    }

    /// The name of the object that is missing or cannot be read, if that is the error.
    package var damagedObject: String? { clusterError.damagedObject }

    /// The error for a client, or for the record of a job.
    package var clusterError: ClusterError {
        // Shorten the text: it may quote a long reply from the storage server, and the Raft log
        // accepts no string over 4,096 bytes.
        let text = String(description.unicodeScalars.prefix(1_000))
        return switch self {
        case .unavailable, .interrupted, .exists: .notReady(text)
        case .refused, .unknownFormat: .unsupported(text)
        case .missing(let name), .damaged(let name, _), .wrongKey(let name, _):
            .blocked([Blocker(code: .damagedArchive, subject: "object:\(name)", message: text)])
        }
    }
}
