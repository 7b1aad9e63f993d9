package import EmberCluster

extension PeerIdentity {
    /// The encoded `hello` frame, by which this node identifies itself on each new bus connection.
    package var greeting: [UInt8] {
        BusFrame.bytes(kind: .join, cluster: cluster, BusMessage.hello(self)) ?? []
    }
}

/// Reads one incoming stream: first the sender's greeting, and then its messages.
///
/// An error is final, and the stream must be closed. A message of a kind that only a later version
/// knows is no error: it is skipped.
package struct BusStreamReader: Sendable {
    package enum Event: Sendable {
        case greeting(PeerIdentity)
        case message(BusMessage, from: PeerIdentity)
        /// From here on the stream carries data of this kind. `greeting` is the payload of the
        /// frame that announced it.
        case data(FrameKind, greeting: [UInt8], from: PeerIdentity)
        /// A message was skipped, because it contains something that only a later version knows.
        case skipped(WireError)
    }

    private var frames = BusFrameDecoder()
    /// The highest feature level (version of the cluster's formats) that this node supports.
    private let level: Int
    /// The sender; nil until it has introduced itself.
    package private(set) var peer: PeerIdentity?

    /// - Parameter level: Number of the highest feature level that this node knows.
    package init(level: Int) { self.level = level }

    package mutating func receive(_ bytes: [UInt8]) { frames.receive(bytes) }

    /// The bytes received after the last event. The reader of a data stream starts with them.
    package var rest: [UInt8] { frames.rest }

    /// - Parameter cluster: The cluster that this node is in now.
    /// - Returns: Nil when the next message is not complete yet.
    package mutating func next(in cluster: ClusterID) throws(WireError) -> Event? {
        guard let frame = try frames.next(in: cluster) else { return nil }
        if let kind = frame.kind, kind.carriesData, let peer {
            return .data(kind, greeting: frame.payload, from: peer)
        }
        let message: BusMessage
        do throws(WireError) {
            message = try decode(frame)
        } catch {
            guard case .unknownKind = error.reason else { throw error }
            return .skipped(error)
        }
        if case .hello(let identity) = message {
            peer = identity
            return .greeting(identity)
        }
        guard let peer else {
            throw WireError(
                field: "stream", offset: 0,
                reason: .malformed("the connection did not start with a cluster bus handshake"))
        }
        return .message(message, from: peer)
    }

    private func decode(_ frame: BusFrame) throws(WireError) -> BusMessage {
        guard frame.kind != nil else {
            throw WireError(
                field: "frame kind", offset: 5, reason: .unknownKind(UInt64(frame.kindNumber)))
        }
        return try frame.decode(level: level)
    }
}
