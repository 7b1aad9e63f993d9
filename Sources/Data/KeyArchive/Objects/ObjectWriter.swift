import EmberCluster
package import WireCodec

/// Writes one object of any size. It holds about one part of the upload in memory, and sends the
/// store no request before it has a whole part.
package final class ObjectWriter {
    package let name: String
    private let location: ArchiveLocation
    /// The uncompressed bytes collected for the next frame.
    private var plain: [UInt8] = []
    /// Frames that the store does not have yet.
    private var stored: [UInt8] = []
    private var upload: (any ObjectUpload)?
    /// The stored size of all finished frames.
    package private(set) var byteCount = 0

    package init(_ name: String, in location: ArchiveLocation) {
        self.name = name
        self.location = location
    }

    /// Where the next byte goes.
    var position: ObjectPosition { ObjectPosition(frame: byteCount, skipped: plain.count) }

    /// Adds bytes to the object, in memory. Call ``upload()`` after each megabyte or so.
    package func append(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = rest.prefix(location.sizes.frameByteCount - plain.count)
            plain += UnsafeRawBufferPointer(rebasing: piece)
            rest = rest.dropFirst(piece.count)
            if plain.count == location.sizes.frameByteCount { endFrame() }
        }
    }

    package func append(_ bytes: [UInt8]) { bytes.withUnsafeBytes { append($0) } }

    /// Ends the present frame, so that the next byte begins a new one.
    func endFrame(isLast: Bool = false) {
        guard isLast || !plain.isEmpty else { return }
        let frame = Frame.encode(
            plain, of: name, at: byteCount, isLast: isLast,
            version: location.versions.version(at: location.level), with: location.codec)
        stored += frame
        byteCount += frame.count
        plain.removeAll(keepingCapacity: true)
    }

    /// Uploads the buffered bytes that fill whole parts of the multipart upload. After an error,
    /// call ``abort()``.
    package func upload() async throws(ArchiveError) {
        let size = location.sizes.partByteCount
        while stored.count > size {
            if upload == nil { upload = try await location.store.beginUpload(name) }
            var part = exchange(&stored, with: Array(stored[size...]))
            part.removeLast(part.count - size)
            try await upload?.append(part)
        }
    }

    /// Returns when the object is durable. After an error, call ``abort()``.
    ///
    /// - Throws: ``ArchiveError/exists(_:)``. Some stores replace an object of several parts.
    package func finish() async throws(ArchiveError) {
        endFrame(isLast: true)
        try await upload()
        guard let upload else { return try await location.store.create(name, stored) }
        try await upload.append(stored)
        try await upload.finish()
    }

    package func abort() async { await upload.take()?.abort() }
}

extension ArchiveLocation {
    /// Encodes the value and stores it as a new object, in one request.
    ///
    /// - Throws: ``ArchiveError/exists(_:)``.
    package func create(_ name: String, with value: some WireCodable) async throws(ArchiveError) {
        var whole = self
        whole.sizes.partByteCount = .max
        let writer = ObjectWriter(name, in: whole)
        writer.append(value.wireBytes)
        try await writer.finish()
    }

    /// Reads an object and decodes it as a single value.
    package func read<Value: WireCodable>(_ name: String) async throws(ArchiveError) -> Value {
        try await ObjectReader(name, in: self).readValue()
    }
}
