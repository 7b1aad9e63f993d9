package import EmberCluster
import Keyspace
package import ShardReplication

/// The target's end of a migration. It stores the arriving keys, hidden from clients until the
/// cutover.
package struct SlotReceiver: Identifiable, Sendable {
    /// The source's request that the target replicate and persist what it has received.
    struct SecureRequest: Sendable {
        let number: UInt64
        /// The end of the target's stream when the request arrived.
        let offset: UInt64
    }

    package let id: LinkID
    /// Nil until the source has said who it is.
    var offer: MoveOffer?
    /// The slots whose keys are coming.
    package internal(set) var batch = SlotSet()
    package internal(set) var heard: Instant
    var input = LinkInput()
    var secureRequests: [SecureRequest] = []
    /// The received bytes of an incomplete command or transaction.
    private var unit: [UInt8] = []
    private var output: [UInt8] = []

    init(id: LinkID, at now: Instant) {
        self.id = id
        heard = now
    }

    mutating func begin(_ slots: SlotSet) {
        batch = slots
        unit = []
        secureRequests = []
    }

    /// Removes slots from the batch, because all their keys have arrived.
    mutating func finish(_ slots: SlotSet) { batch = batch.subtracting(slots) }

    /// Executes the complete commands in `bytes`, and buffers an incomplete one at the end.
    mutating func execute<Partitions, Log>(
        _ bytes: UnsafeRawBufferPointer, in store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) {
        try unit.feed(bytes) { [batch] units throws(LinkEnd) in
            try store.apply(arriving: units, in: batch)
        }
    }

    var isBetweenUnits: Bool { unit.isEmpty }

    /// How many bytes of an incomplete command or transaction are buffered.
    var bufferedByteCount: Int { unit.count }

    func checkInvariants() {
        precondition(offer != nil || batch.isEmpty, "link \(id) brings slots without an offer")
        precondition(
            zip(secureRequests, secureRequests.dropFirst()).allSatisfy { $0.offset <= $1.offset },
            "link \(id) waits for falling offsets: \(secureRequests)")
    }

    /// The replicas and the disk have the target's stream up to here.
    mutating func secured(through offset: UInt64) {
        for secureRequest in secureRequests where secureRequest.offset <= offset {
            output.add(.secured(secureRequest.number))
        }
        secureRequests.removeAll { $0.offset <= offset }
    }

    mutating func heartbeat() { output.add(.heartbeat) }

    mutating func takeOutput() -> [UInt8] { exchange(&output, with: []) }
}
