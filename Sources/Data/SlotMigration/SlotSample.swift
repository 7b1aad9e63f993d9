import EmberCluster
import Keyspace

/// The digest of one of the slots that change owner, so that the target can verify its keys. A
/// small slot is chosen, because clients wait while the digest is computed.
struct SlotSample: Hashable, Sendable {
    /// The size in bytes of the largest slot that is sampled. Its digest takes about 0.1 ms.
    static let memoryLimit = 64 << 10

    let slot: HashSlot
    let digest: SlotDigest
}

extension EmbeddedKeyspace {
    /// - Parameter number: Chooses the first slot to try, so that the samples vary.
    /// - Returns: Nil if every slot is empty or too large.
    func sample(of slots: SlotSet, from number: Revision) -> SlotSample? {
        let all = Array(slots.slots)
        guard !all.isEmpty else { return nil }
        let start = Int(number % UInt64(all.count))
        let slot = (all[start...] + all[..<start]).first { slot in
            let load = load(of: slot)
            return load.keyCount > 0 && load.memoryBytes <= SlotSample.memoryLimit
        }
        return slot.map { SlotSample(slot: $0, digest: digest(of: $0).digest) }
    }
}
