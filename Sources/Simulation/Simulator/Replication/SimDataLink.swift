import DataPath
import EmberCluster
import NodeDriver
import ShardReplication

/// A connection from a replica to its primary, between the primaries of two shards, or for Pub/Sub.
final class SimDataLink {
    enum Name: Equatable {
        case data(DataLink)
        case messages(MessageLink)
    }

    /// A process, with its name for the link.
    struct End: Equatable {
        let process: ProcessID
        let link: Name

        var node: Int { process.node }
        var carriesMessages: Bool { if case .messages = link { true } else { false } }
    }

    enum Side: Int {
        /// A replica, the source of slots, or a node with subscribers.
        case opener
        /// A primary that has replicas or gets slots, or a node with publishers.
        case listener

        var other: Side { self == .opener ? .listener : .opener }
    }

    /// The way of the bytes to one side.
    struct Way {
        var inFlight: [(arrival: Int64, bytes: [UInt8])] = []
        var byteCount = 0
        var lastArrival: Int64 = 0
        var isWakeScheduled = false
        /// Nothing follows the bytes that are on their way.
        var isEnded = false
        /// The reader has closed the connection.
        var isUnread = false
        /// The reader takes nothing for a while.
        var isHeld = false
        /// Since when no packet has got through.
        var blockedSince: Int64?
        /// How often a write has left the connection full.
        var fullCount = 0
        /// When the network has last dropped or blocked bytes.
        var disturbedAt: Int64 = -1
        /// The bytes of the stream that a primary has sent.
        private(set) var effectByteCount: UInt64 = 0

        /// - Parameter bytes: Whole messages of the replication protocol.
        mutating func countEffects(in bytes: [UInt8]) {
            var start = 0
            while start < bytes.count {
                let count = Int(littleEndianBytes: bytes[start..<start + 4])
                if bytes[start + 4] == LinkMessage.Kind.effects.rawValue {
                    effectByteCount += UInt64(count)
                }
                start += LinkMessage.headByteCount + count
            }
        }
    }

    /// As `DataConnection` sets it.
    static let userTimeout: Int64 = 10_000_000_000

    private let ends: [End]
    private var ways = [Way(), Way()]
    /// A machine at one end has lost power, so its kernel says nothing.
    var isSilent = false

    init(from opener: End, to listener: End) { ends = [opener, listener] }

    subscript(side: Side) -> End { ends[side.rawValue] }

    func way(to side: Side) -> Way { ways[side.rawValue] }

    func update<Result>(to side: Side, _ body: (inout Way) -> Result) -> Result {
        body(&ways[side.rawValue])
    }

    func side(of node: SimNode) -> Side? {
        [.opener, .listener].first { self[$0].process == node.processID }
    }

    /// Whether it goes from a replica to its primary.
    var carriesStream: Bool {
        if case .data(let link) = ends[0].link { link.kind == .replication } else { false }
    }

    /// Nobody has closed it, and nothing is lost.
    var isIntact: Bool { ways.allSatisfy { !$0.isUnread && !$0.isEnded } }

    /// Neither side can hear the other any more.
    var isOver: Bool { ways.allSatisfy { $0.isUnread || $0.isEnded && $0.inFlight.isEmpty } }
}
