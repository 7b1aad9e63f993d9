package import EmberCluster
import RaftConsensus
package import WireCodec

/// The contents of the identity file: the node's identity, its latest process, and the kernel and
/// directory in which it ran.
///
/// A node reads this file first. So an older version learns from ``level`` that it cannot read the
/// rest of the directory.
package struct StoredIdentity: WireCodable, Hashable, Sendable {
    package var identity: NodeIdentity
    /// The latest process of this node.
    package var boot: Boot
    /// The kernel and directory of the last process that was known to have no clone.
    package var place: BootPlace
    /// Feature level of the node's cluster, as far as the node has applied it. Nil before its
    /// first entry.
    package var level: FeatureLevel?
    /// The latest attempt to recover a lost quorum that this node has promised to take part in (see
    /// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md).
    package var promise: Timeline?

    package init(
        identity: NodeIdentity, boot: Boot, place: BootPlace = .unknown,
        level: FeatureLevel? = nil
    ) {
        self.level = level
        self.identity = identity
        self.boot = boot
        self.place = place
    }

    package func encode(into writer: inout WireWriter) {
        writer.value(identity.node)
        writer.value(identity.cluster)
        writer.varint(identity.raftID.rawValue)
        writer.varint(identity.generation)
        writer.optional(identity.contact)
        writer.varint(boot.epoch)
        writer.uint32(boot.nonce)
        writer.uint64(place.rawValue)
        guard level != nil || promise != nil else { return }
        writer.value(level ?? .oldest)
        if let promise { writer.value(promise) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        identity = NodeIdentity(
            node: try reader.value(), cluster: try reader.value(),
            raftID: RaftID(try reader.counter("raft id")),
            generation: try reader.counter("generation"),
            contact: try reader.optional("contact"))
        let epoch = BootEpoch(try reader.number("boot epoch", limit: Int(UInt32.max >> 1)))
        boot = Boot(epoch: epoch, nonce: try reader.uint32("boot nonce"))
        place = BootPlace(rawValue: try reader.uint64("place"))
        level = reader.remaining == 0 ? nil : try reader.value()
        promise = reader.remaining == 0 ? nil : try reader.value()
    }
}
