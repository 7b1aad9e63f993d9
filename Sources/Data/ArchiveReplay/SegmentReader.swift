import EmberCluster
import KeyArchive

/// Opens the segments of a run, whether they were merged or not. One task owns it.
final class SegmentReader {
    private struct Request: Sendable {
        let name: String
        let byteCount: Int
    }

    /// So many objects are fetched side by side, because most are small.
    private static let prefetchCount = 8
    /// No merged object of any release is larger, so a wrong size in a listing allocates little.
    private static let mergedByteLimit = 64 << 20

    private let segments: Range<Int>
    private let run: StreamRun
    private let location: ArchiveLocation
    private let names: ArchiveNames
    private var layout: SegmentLayout?
    /// By name: the bytes that ``fetchByteCount(of:)`` asks for.
    private var fetched: [String: Result<[UInt8], ArchiveError>] = [:]
    /// The merged object that was opened last.
    private var unpacked: (name: String, segments: [ArraySlice<UInt8>])?

    /// - Parameter layout: Nil if the segments have not been listed yet.
    init(
        _ segments: Range<Int>, of run: StreamRun, at location: ArchiveLocation,
        _ names: ArchiveNames, layout: SegmentLayout? = nil
    ) {
        self.segments = segments
        self.run = run
        self.location = location
        self.names = names
        self.layout = layout
    }

    /// - Parameter readsAhead: Whether the following segments will be opened next.
    func open(_ number: Int, readsAhead: Bool) async throws(ArchiveError) -> ObjectReader {
        if layout == nil { layout = try await location.layout(of: segments, in: run, names) }
        // The leader may have merged the object since the listing, once for each size.
        for _ in location.sizes.mergeCounts {
            do { return try await openAsListed(number, readsAhead: readsAhead) } catch {
                guard case .missing(let name) = error else { throw error }
                layout = try await location.layout(of: segments, in: run, names)
                guard let other = layout?.object(with: number), other.name != name else {
                    throw error
                }
            }
        }
        return try await openAsListed(number, readsAhead: readsAhead)
    }

    private func openAsListed(
        _ number: Int, readsAhead: Bool
    ) async throws(ArchiveError) -> ObjectReader {
        let object = object(with: number)
        if fetched[object.name] == nil {
            await fetch(from: number, limit: readsAhead ? Self.prefetchCount : 1)
        }
        let bytes = try fetched[object.name]?.get() ?? []
        guard object.isMerged else {
            let isWhole = bytes.count < fetchByteCount(of: object)
            return ObjectReader(object.name, in: location, beginning: bytes, isWhole: isWhole)
        }
        if unpacked?.name != object.name { unpacked = (object.name, Self.split(bytes)) }
        guard let stored = unpacked?.segments.dropFirst(number - object.segments.lowerBound).first
        else { throw .damaged(object.name, "is truncated") }
        return ObjectReader(
            names.segment(number, of: run, within: object), in: location, beginning: Array(stored),
            isWhole: true)
    }

    /// A segment that the listing lacks is tried under its own name.
    private func object(with number: Int) -> SegmentObject {
        if let listed = layout?.object(with: number) { return listed }
        return SegmentObject(
            names.segment(number, of: run), segments: number..<number + 1, byteCount: 0)
    }

    /// An object that may be merged is fetched whole, because it may be gone in a moment. The extra
    /// byte shows that it ends where its listing says.
    private func fetchByteCount(of object: SegmentObject) -> Int {
        if object.isMerged { return min(object.byteCount + 1, Self.mergedByteLimit) }
        let mayBeMerged = (1...location.sizes.mergedByteCount).contains(object.byteCount)
        return mayBeMerged ? object.byteCount + 1 : location.sizes.readByteCount
    }

    private func fetch(from first: Int, limit: Int) async {
        var requests: [Request] = []
        var room = location.sizes.mergedByteCount
        var next = first
        repeat {
            let object = object(with: next)
            let count = fetchByteCount(of: object)
            requests.append(Request(name: object.name, byteCount: count))
            room -= count
            next = object.segments.upperBound
        } while requests.count < limit && room > 0 && segments.contains(next)

        fetched = [:]
        fetched = await withTaskGroup(of: (String, Result<[UInt8], ArchiveError>).self) {
            [store = location.store] group in
            for request in requests {
                group.addTask {
                    do throws(ArchiveError) {
                        let bytes = try await store.read(
                            request.name, from: 0, count: request.byteCount)
                        return (request.name, .success(bytes))
                    } catch {
                        return (request.name, .failure(error))
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    /// The segments of a merged object, as far as they are whole.
    private static func split(_ bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        var segments: [ArraySlice<UInt8>] = []
        var rest = bytes[...]
        while rest.count >= SegmentObject.lengthByteCount {
            let count = Int(UInt32(littleEndianBytes: rest.prefix(SegmentObject.lengthByteCount)))
            rest = rest.dropFirst(SegmentObject.lengthByteCount)
            guard count > 0, count <= rest.count else { break }
            segments.append(rest.prefix(count))
            rest = rest.dropFirst(count)
        }
        return segments
    }
}

extension ArchiveLocation {
    /// Reads and checks every frame of these segments.
    func verify(
        _ segments: Range<Int>, of run: StreamRun, _ names: ArchiveNames, layout: SegmentLayout
    ) async throws(ArchiveError) {
        let reader = SegmentReader(segments, of: run, at: self, names, layout: layout)
        for number in segments { try await reader.open(number, readsAhead: true).verify() }
    }

    /// Whether ``verify(_:of:_:layout:)`` finds no damage.
    func canRead(
        _ segments: Range<Int>, of run: StreamRun, _ names: ArchiveNames, layout: SegmentLayout
    ) async throws(ArchiveError) -> Bool {
        do { try await verify(segments, of: run, names, layout: layout) } catch {
            guard error.damagedObject != nil else { throw error }
            return false
        }
        return true
    }
}
