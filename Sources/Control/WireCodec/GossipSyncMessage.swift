public import GossipProtocol

/// The binary form of a `GossipSync`, as `ember-node` sends it on the cluster bus.
///
/// <doc:WireCodec#Layout> describes the bytes. They have no length, cluster id or checksum, because
/// those belong to the frames of the stream that carries them.
public enum GossipSyncMessage {
    /// Encodes a message. The receiver refuses one with more than 16,384 records.
    public static func bytes(_ sync: GossipSync) -> [UInt8] {
        BusMessage.gossipSync(sync).wireBytes
    }

    /// Decodes one whole message, which may come from anyone. Bytes behind the message are the
    /// fields of a later version, and are ignored.
    ///
    /// - Throws: ``WireError`` if the bytes are not such a message, or exceed one of the
    ///   <doc:WireCodec#Limits>.
    public static func decode(_ bytes: [UInt8]) throws(WireError) -> GossipSync {
        guard case .gossipSync(let sync) = try BusMessage(message: bytes) else {
            throw WireError(
                field: "message kind", offset: 0, reason: .malformed("not a gossip message"))
        }
        return sync
    }
}
