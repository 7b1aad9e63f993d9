// The location of a simulated archive: its objects, and what goes wrong with requests for them.

import EmberCluster
import KeyArchive

/// A spell in which the location does not work well. Schedules use the raw values.
package enum BucketFailure: String, Hashable, Sendable {
    /// Each request takes up to some tenths of a second.
    case slow
    /// No request arrives.
    case dead
    /// No object is written.
    case full
    /// Every third request fails, loses its reply, or arrives after its timeout.
    case flaky
    /// Only requests of one kind are refused, as under a wrong policy.
    case noDeletes = "nodeletes"
    case noLists = "nolists"
    case noReads = "noreads"
}

/// The objects of a location at one moment.
struct SimObjects {
    /// Ascending.
    private(set) var names: [String] = []
    private var contents: [String: [UInt8]] = [:]
    /// The names that a request has ever removed, ascending. Empty without versioning.
    private var markers: [String] = []

    subscript(name: String) -> [UInt8]? {
        get { contents[name] }
        set {
            let position = names.partitioningIndex { $0 >= name }
            if contents[name] != nil { names.remove(at: position) }
            if newValue != nil { names.insert(name, at: position) }
            contents[name] = newValue
        }
    }

    mutating func addMarker(_ name: String) {
        if !hasMarker(name) { markers.insert(name, at: markers.partitioningIndex { $0 >= name }) }
    }

    /// Whether the name has a delete marker, which may lie below an object that was written again.
    func hasMarker(_ name: String) -> Bool {
        markers.dropFirst(markers.partitioningIndex { $0 >= name }).first == name
    }

    /// The delete markers that a listing passes.
    ///
    /// - Parameter end: The last name of a full page; nil if the listing reaches the folder's end.
    func markers(in folder: String, after last: String?, through end: String?) -> [String] {
        let start = markers.partitioningIndex { $0 > max(last ?? "", folder) }
        return Array(markers[start...].prefix { $0.hasPrefix(folder) && $0 <= end ?? $0 })
    }

    func page(of folder: String, after last: String?, limit: Int) -> [StoredObject] {
        let start = names.partitioningIndex { $0 > max(last ?? "", folder) }
        return names[start...].prefix(limit).prefix { $0.hasPrefix(folder) }
            .map { StoredObject($0, byteCount: contents[$0]?.count ?? 0) }
    }
}

/// A location that all nodes of a run share. Times are in nanoseconds.
///
/// Confined to the thread that runs the world.
final class SimBucket: @unchecked Sendable {
    /// The outcome of one request.
    enum Outcome: CaseIterable {
        case served, refused, replyLost
        /// The client gets an error, and the request is carried out some time later.
        case late
    }

    var objects = SimObjects()
    /// The former contents of the objects that a fault has removed or changed, by name.
    var originals: [String: [UInt8]] = [:]
    /// The present spells. One kind may be here several times.
    var failures: [BucketFailure] = []
    /// The share of requests that fail outside of spells, in permille.
    var failureShare: Int
    var pageSize: Int
    /// Whether a removal leaves a delete marker.
    let isVersioned: Bool
    private let latencyMean: Int64
    private var random: SplitMix64

    init(random: SplitMix64) {
        var random = random
        failureShare = random.pick([0, 5, 30])
        pageSize = random.pick([5, 40, 1_000])
        latencyMean = random.pick([100_000, 1_000_000, 4_000_000])
        isVersioned = random.chance(500)
        self.random = random
    }

    func end(_ failure: BucketFailure) {
        if let index = failures.firstIndex(of: failure) { failures.remove(at: index) }
    }

    /// For one way of a request.
    func drawLatency() -> Int64 {
        10_000 + random.exponential(mean: failures.contains(.slow) ? 150_000_000 : latencyMean)
    }

    /// From the error that a client gets until its request is carried out.
    func drawDelay() -> Int64 { random.exponential(mean: random.pick([5_000_000, 700_000_000])) }

    /// - Parameter refusal: The spell that refuses only this kind of request.
    func drawOutcome(refusedBy refusal: BucketFailure) -> Outcome {
        if failures.contains(.dead) || failures.contains(refusal) { return .refused }
        let fails = random.chance(failures.contains(.flaky) ? 333 : failureShare)
        return fails ? random.pick([.refused, .replyLost, .late]) : .served
    }
}

/// Stores frames as they are.
struct PlainCodec: FrameCodec {
    func encode(_ plain: [UInt8], context _: [UInt8]) -> (bytes: [UInt8], key: UInt64) {
        (plain, 0)
    }

    func accepts(key: UInt64) -> Bool { key == 0 }

    func decode(_ stored: [UInt8], key _: UInt64, context _: [UInt8], byteCount: Int) -> [UInt8]? {
        stored.count == byteCount ? stored : nil
    }
}
