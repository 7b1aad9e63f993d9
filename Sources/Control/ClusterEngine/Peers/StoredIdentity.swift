package import EmberCluster
import RaftConsensus
package import WireCodec

/// The identity file: the node's identity, its latest process, and the place of its disk.
///
/// A node reads this file first. So an older version learns from ``level`` that it cannot read the
/// rest of the directory.
package struct StoredIdentity: WireCodable, Hashable, Sendable {
    package var identity: NodeIdentity
    /// The latest process of this node.
    package var boot: Boot
    /// Place of the last process that was certainly the only one of the node.
    package var place: BootPlace
    /// Feature level of the node's cluster, as far as the node has applied it.
    package var level: FeatureLevel

    package init(
        identity: NodeIdentity, boot: Boot, place: BootPlace = .unknown,
        level: FeatureLevel = .first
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
        // The first versions refuse more fields.
        if level > .first { writer.value(level) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        identity = NodeIdentity(
            node: try reader.value(), cluster: try reader.value(),
            raftID: RaftID(try reader.counter("raft id")),
            generation: try reader.counter("generation"),
            contact: try reader.optional("contact"))
        let epoch = BootEpoch(try reader.number("boot epoch", limit: Int(UInt32.max >> 1)))
        // The first releases stored only the fields above.
        let isOld = reader.remaining == 0
        boot = Boot(epoch: epoch, nonce: isOld ? 0 : try reader.uint32("boot nonce"))
        place = isOld ? .unknown : BootPlace(rawValue: try reader.uint64("place"))
        level = reader.remaining == 0 ? .first : try reader.value()
    }
}
