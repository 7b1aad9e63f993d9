/// Keys, memory and traffic of a slot on one node.
package struct SlotLoad: Hashable, Sendable {
    package var keyCount: Int
    /// Memory of keys, values and tables.
    package var memoryBytes: Int
    /// Bytes of the requests for the slot's keys since this node got the slot, or since its last
    /// `FLUSHALL`.
    package var receivedBytes: UInt64
    /// Bytes of the replies to them.
    package var sentBytes: UInt64
    /// Received and sent bytes per second, averaged over about a minute.
    package var bytesPerSecond: UInt64
    /// The number of keys that have an expiry time. It is not sent to other nodes.
    package var expiringKeyCount: Int

    package init(
        keyCount: Int = 0, memoryBytes: Int = 0, receivedBytes: UInt64 = 0, sentBytes: UInt64 = 0,
        bytesPerSecond: UInt64 = 0, expiringKeyCount: Int = 0
    ) {
        self.keyCount = keyCount
        self.memoryBytes = memoryBytes
        self.receivedBytes = receivedBytes
        self.sentBytes = sentBytes
        self.bytesPerSecond = bytesPerSecond
        self.expiringKeyCount = expiringKeyCount
    }
}

/// Keys, memory and traffic of one slot on the node that has it.
package struct SlotStatistics: Hashable, Sendable {
    /// A value that slots can be ordered by.
    package enum Metric: Hashable, Sendable {
        case keyCount
        case memoryBytes
        case receivedBytes
        case sentBytes
        case bytesPerSecond
    }

    package let slot: HashSlot
    package let load: SlotLoad

    package init(slot: HashSlot, load: SlotLoad) {
        self.slot = slot
        self.load = load
    }

    /// The statistics of the slots, by number.
    package static func list(
        _ slots: SlotSet, load: (HashSlot) -> SlotLoad
    ) -> [SlotStatistics] {
        slots.slots.map { SlotStatistics(slot: $0, load: load($0)) }
    }
}

/// The metric that counts as the weight of a slot when slots are spread over shards.
package enum SlotMeasure: String, Hashable, Sendable, CaseIterable {
    case keys
    case memory
    /// Bytes that clients send and receive.
    case traffic
    /// Nanoseconds per second that the commands take on the primary.
    case cpu

    /// The weight of a slot with this load. It is 0 for ``cpu``, which only
    /// ``PrimaryQuestion/weights(_:)`` reports.
    package func weight(of load: SlotLoad) -> UInt64 {
        switch self {
        case .keys: UInt64(load.keyCount)
        case .memory: UInt64(load.memoryBytes)
        case .traffic: load.bytesPerSecond
        case .cpu: 0
        }
    }
}

/// The weights of some slots. Only the nodes that serve them know these.
public struct SlotWeights: Hashable, Sendable {
    /// The slots that have a weight, also if it is 0.
    public private(set) var slots = SlotSet()
    /// The slots that weigh more than 0.
    package private(set) var loaded = SlotSet()
    private var weights = [UInt64](repeating: 0, count: HashSlot.count)

    /// Larger weights are cut to this, so that the sum of all slots cannot overflow.
    public static let limit: UInt64 = 1 << 48

    /// Creates a table in which no slot has a weight.
    public init() {}

    /// The weight of the slot; 0 if it was not measured.
    public subscript(slot: HashSlot) -> UInt64 {
        get { weights[slot.index] }
        set {
            slots.insert(slot)
            if newValue > 0 { loaded.insert(slot) } else { loaded.remove(slot) }
            weights[slot.index] = min(newValue, Self.limit)
        }
    }

    /// Creates a table in which each of these slots weighs 0.
    package init(zeroFor slots: SlotSet) { self.slots = slots }

    /// Adds the weights that another node has measured. They replace known weights of the same
    /// slots.
    public mutating func merge(_ other: SlotWeights) {
        for slot in other.slots.slots { self[slot] = other[slot] }
    }
}
