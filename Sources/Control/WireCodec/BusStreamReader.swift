package import EmberCluster

// A stream begins with:
//
//   hello   who speaks: BusMessage.hello. Binaries that know level 7 add their timing to it: lease
//           length, varint restart wait in milliseconds
//   level   the highest feature level that the speaker's binary knows
//
// The second message has the form of an answer to a question that nobody asked:
// BusMessage.reply(id: 2^64 - 1, .readIndex(level)).

private let levelNote = UInt64.max

extension PeerIdentity {
    /// The frames that a new stream of this node begins with.
    package var greeting: [UInt8] {
        let note = BusMessage.reply(id: levelNote, .readIndex(Revision(level)))
        return (BusFrame.bytes(kind: .join, cluster: cluster, Hello(of: self)) ?? [])
            + (BusFrame.bytes(kind: .join, cluster: cluster, note) ?? [])
    }
}

/// The first message, with the fields that older binaries pass over.
private struct Hello: WireCodable {
    let message: BusMessage
    var timing: PeerTiming?

    init(of identity: PeerIdentity) {
        message = .hello(identity)
        timing = identity.timing
    }

    func encode(into writer: inout WireWriter) {
        writer.value(message)
        guard let timing else { return }
        writer.leaseLength(timing.leaseLength)
        writer.varint(UInt64(timing.restartWait.wholeMilliseconds))
    }

    init(from reader: inout WireReader) throws(WireError) {
        message = try reader.value()
        guard reader.level >= FeatureLevel.seventh.number,
            let leaseLength = try reader.trailingLeaseLength()
        else { return }
        let wait = try reader.number("restart wait", limit: PeerTiming.restartWaitLimit)
        timing = PeerTiming(leaseLength: leaseLength, restartWait: .milliseconds(wait))
    }
}

/// Reads one incoming stream: who speaks, and then what it says.
///
/// An error is final, and the stream must be closed. A message of a kind that only a later version
/// knows is no error: it is skipped.
package struct BusStreamReader: Sendable {
    package enum Event: Sendable {
        case greeting(PeerIdentity)
        case message(BusMessage, from: PeerIdentity)
        /// The stream carries data of this kind from here on. The peer greets for the other
        /// direction with these bytes.
        case data(FrameKind, greeting: [UInt8], from: PeerIdentity)
        /// A message had an unknown part.
        case skipped(WireError)
    }

    private var frames = BusFrameDecoder()
    /// Number of the highest feature level that this node knows.
    private let level: Int
    /// The sender; nil until it has introduced itself.
    package private(set) var peer: PeerIdentity?

    /// - Parameter level: Number of the highest feature level that this node knows.
    package init(level: Int) { self.level = level }

    package mutating func receive(_ bytes: [UInt8]) { frames.receive(bytes) }

    /// The bytes behind the last event, for the reader of a stream of data.
    package var rest: [UInt8] { frames.rest }

    /// - Parameter cluster: Ours, at this moment.
    /// - Returns: Nil when the next message is not complete yet.
    package mutating func next(in cluster: ClusterID) throws(WireError) -> Event? {
        while let frame = try frames.next(in: cluster) {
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
            if case .hello(var identity) = message {
                identity.timing = try frame.decode(Hello.self, level: level).timing
                peer = identity
                return .greeting(identity)
            }
            guard let peer else {
                throw WireError(
                    field: "stream", offset: 0,
                    reason: .malformed("the first message is not a hello"))
            }
            if case .reply(levelNote, .readIndex(let number)) = message {
                self.peer?.level = Int(clamping: number)
                continue
            }
            return .message(message, from: peer)
        }
        return nil
    }

    private func decode(_ frame: BusFrame) throws(WireError) -> BusMessage {
        guard frame.kind != nil else {
            throw WireError(
                field: "frame kind", offset: 5, reason: .unknownKind(UInt64(frame.kindNumber)))
        }
        return try frame.decode(level: level)
    }
}
