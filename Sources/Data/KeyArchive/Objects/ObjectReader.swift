import EmberCluster
package import WireCodec

/// Reads the decoded bytes of one object. It returns no byte before the checksum of its frame is
/// verified.
package final class ObjectReader {
    /// The size limit for an object that is decoded as a single value, such as a manifest or a
    /// cluster state with all its functions.
    private static let valueByteLimit = 256 << 20

    package let name: String
    private let location: ArchiveLocation
    /// Stored bytes of the object, from ``windowStart`` on.
    private var window: [UInt8]
    private var windowStart = 0
    /// Whether the buffered bytes in ``window`` reach the end of the object.
    private var isWindowLast: Bool
    private var position = ObjectPosition()
    /// The frame that was decoded last.
    private var current: (start: Int, frame: Frame, plain: [UInt8])?

    /// - Parameters:
    ///   - beginning: The first bytes of the object, if they have been read already.
    ///   - isWhole: Whether the object ends with those.
    package init(
        _ name: String, in location: ArchiveLocation, beginning: [UInt8] = [], isWhole: Bool = false
    ) {
        self.name = name
        self.location = location
        window = beginning
        isWindowLast = isWhole
    }

    /// Reads and checks the remaining frames.
    package func verify() async throws(ArchiveError) { while try await !read().isEmpty {} }

    /// The object as it is stored, unchecked; nil if it has more bytes than the limit.
    package func storedBytes(limit: Int) async throws(ArchiveError) -> ArraySlice<UInt8>? {
        let bytes = try await fetch(from: 0, count: limit + 1)
        return bytes.count <= limit ? bytes : nil
    }

    func seek(to position: ObjectPosition) { self.position = position }

    /// Returns at least one byte, and at most `limit`. Returns none at the end of the object.
    package func read(upTo limit: Int = .max) async throws(ArchiveError) -> ArraySlice<UInt8> {
        while true {
            let (frame, plain) = try await load()
            let bytes = plain.dropFirst(position.skipped).prefix(limit)
            position.skipped += bytes.count
            guard bytes.isEmpty, !frame.isLast else { return bytes }
            position = ObjectPosition(frame: position.frame + frame.byteCount)
        }
    }

    /// Returns exactly so many bytes.
    package func read(count: Int) async throws(ArchiveError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            let piece = try await read(upTo: count - bytes.count)
            guard !piece.isEmpty else { throw .damaged(name, "is truncated") }
            bytes += piece
        }
        return bytes
    }

    /// Decodes the rest of the object.
    func readValue<Value: WireCodable>() async throws(ArchiveError) -> Value {
        var bytes: [UInt8] = []
        while case let piece = try await read(), !piece.isEmpty {
            bytes += piece
            guard bytes.count <= Self.valueByteLimit else { throw .damaged(name, "is too large") }
        }
        return try decode(bytes)
    }

    /// - Parameter bytes: Decoded bytes of this object. An error names the object.
    package func decode<Value: WireCodable>(_ bytes: [UInt8]) throws(ArchiveError) -> Value {
        let version = current?.frame.version ?? location.versions.newest
        do {
            return try WireReader.read(bytes) { (reader) throws(WireError) in
                reader.version = version
                return try reader.value()
            }
        } catch {
            // The checksum was right, so the bytes are as they were written.
            throw .unknownFormat(name, "\(error)")
        }
    }

    private func load() async throws(ArchiveError) -> (Frame, [UInt8]) {
        if let current, current.start == position.frame { return (current.frame, current.plain) }
        let start = position.frame
        let frame = try Frame(try await fetch(from: start, count: Frame.headByteCount), of: name)
        // One more byte shows whether something follows the last frame.
        let bytes = try await fetch(from: start, count: frame.byteCount + (frame.isLast ? 1 : 0))
        guard bytes.count <= frame.byteCount else {
            throw .damaged(name, "has changed since it was written")
        }
        let plain = try frame.decode(
            bytes, of: name, at: start, knowing: location.versions, with: location.codec)
        current = (start, frame, plain)
        return (frame, plain)
    }

    /// Returns stored bytes, from the read-ahead window if possible. They are fewer than `count`
    /// only at the end of the object.
    private func fetch(from start: Int, count: Int) async throws(ArchiveError) -> ArraySlice<UInt8>
    {
        if start < windowStart || start + count > windowStart + window.count && !isWindowLast {
            // Sequential reads grow in size, because each request costs a round trip.
            let usual = location.sizes.readByteCount
            let isSequential = windowStart...windowStart + window.count ~= start
            let size = max(count, usual, isSequential ? 2 * min(window.count, 2 * usual) : 0)
            window = try await location.store.read(name, from: start, count: size)
            windowStart = start
            isWindowLast = window.count < size
        }
        return window.dropFirst(start - windowStart).prefix(count)
    }
}
