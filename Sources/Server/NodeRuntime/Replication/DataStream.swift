// Bus streams that carry data. They begin as every stream does: the receiver greets if it has a
// secret, the sender names itself. The sender's second frame is of kind `replication` or
// `migration`. From then on the connection carries the bytes of one link, in both directions, and
// belongs to the data side: bulk data never delays a heartbeat.
//
//   replica ──▶ hello, replication frame: its own greeting (empty without a secret), bytes …
//   primary ──▶ its greeting; preface and records, or bytes in clear …

import BusSecurity
import EmberCluster
import NIOCore
import WireCodec

/// The sending half of a data stream.
struct DataOutput: Sendable {
    /// Nil when this direction is in clear.
    private var sealer: StreamSealer?

    init(_ sealer: StreamSealer?) { self.sealer = sealer }

    var needsGreeting: Bool { sealer != nil }

    /// - Returns: What must be sent before anything else.
    mutating func begin(_ greeting: [UInt8]) throws(BusSecurityError) -> [UInt8] {
        guard sealer != nil else { return [] }
        guard let preface = try sealer?.receive(greeting) else { throw .noSecret }
        return preface
    }

    mutating func seal(_ bytes: [UInt8]) -> [UInt8] { sealer?.seal(bytes) ?? bytes }
}

/// A stream that another node has opened, as the control side hands it over.
package struct InboundDataStream: Sendable {
    let kind: FrameKind
    let peer: PeerIdentity
    /// The receiver owns it.
    let socket: NIOBSDSocket.Handle
    let input: StreamInput
    /// The bytes that have been read already.
    let begun: [UInt8]
    let output: DataOutput
    /// The first bytes to send.
    let preface: [UInt8]
}

/// The plan of a stream to another node: its address and its first bytes.
package struct OutboundDataStream: Sendable {
    let address: SocketAddress
    let input: StreamInput
    let output: DataOutput
    /// In clear. Names this node and says what the stream carries.
    let frames: [UInt8]
}

extension Bus {
    /// - Returns: Nil while the address of the node is not known.
    func planDataStream(
        _ kind: FrameKind, to address: NodeAddress, as identity: PeerIdentity
    ) -> OutboundDataStream? {
        guard let known = names.known(address.host).first else { return nil }
        let input = `guard`.makeIncomingStream().input
        let switching = BusFrame.bytes(kind: kind, cluster: identity.cluster) {
            $0.raw(input.greeting ?? [])
        }
        return OutboundDataStream(
            address: known.withPort(Int(address.busPort)), input: input,
            output: DataOutput(`guard`.makeStreamSealer()),
            frames: identity.greeting + (switching ?? []))
    }
}
