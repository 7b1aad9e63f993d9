import EmberCluster
import RaftConsensus

// The byte layout of the messages that nodes exchange on the cluster bus.
//
// BusMessage := kind u8, body. Kinds are the case order below; a new kind takes the next number. A
// node that does not know a kind skips the message. A new field of a message stands at its very
// end, which older nodes do not read.
//   0 hello        PeerIdentity
//   1 raft         from varint, to varint, RaftMessage
//   2 gossip sync  GossipSync
//   3 request      id varint, BusRequest (kind u8, body)
//   4 reply        id varint, BusReply (kind u8, body)
//   5 removed      revision varint
//   6 stream ping  sequence varint
//   7 stream pong  sequence varint
//   8 relay        NodeAddress, BusMessage
//   9 relayed      PeerIdentity, BusMessage

extension BusMessage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .hello(let identity): writer.kind(0, identity)
        case .raft(let from, let to, let message):
            writer.uint8(1)
            writer.varint(from.rawValue)
            writer.varint(to.rawValue)
            writer.value(message)
        case .gossipSync(let sync): writer.kind(2, sync)
        case .request(let id, let request):
            writer.uint8(3)
            writer.varint(id)
            writer.value(request)
        case .reply(let id, let reply):
            writer.uint8(4)
            writer.varint(id)
            writer.value(reply)
        case .removed(let revision): writer.kind(5, varint: revision)
        case .streamPing(let sequence): writer.kind(6, varint: sequence)
        case .streamPong(let sequence): writer.kind(7, varint: sequence)
        case .relay(let message, let address): writer.kind(8, address, message)
        case .relayed(let message, let origin): writer.kind(9, origin, message)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        reader.counterLimit = WireLimit.peerCounter
        switch try reader.uint8("message kind") {
        case 8:
            let address: NodeAddress = try reader.value()
            self = .relay(try Self.relayable(from: &reader), to: address)
        case 9:
            let origin: PeerIdentity = try reader.value()
            self = .relayed(try Self.relayable(from: &reader), from: origin)
        case let kind: self = try Self(kind: kind, from: &reader)
        }
    }

    private static func relayable(from reader: inout WireReader) throws(WireError) -> BusMessage {
        let message = try Self(kind: try reader.uint8("message kind"), from: &reader)
        guard message.isRelayable else {
            throw reader.error("relayed message", .malformed("this message type cannot be relayed"))
        }
        return message
    }

    /// Decodes any message but a relayed one, which wraps another message. So hostile input cannot
    /// nest messages deeply.
    private init(kind: UInt8, from reader: inout WireReader) throws(WireError) {
        switch kind {
        case 0: self = .hello(try reader.value())
        case 1:
            let from = RaftID(try reader.counter("sender"))
            let to = RaftID(try reader.counter("receiver"))
            self = .raft(from: from, to: to, try reader.value())
        case 2: self = .gossipSync(try reader.value())
        case 3: self = .request(id: try reader.varint("request id"), try reader.value())
        case 4: self = .reply(id: try reader.varint("request id"), try reader.value())
        case 5: self = .removed(try reader.counter("revision"))
        case 6: self = .streamPing(try reader.varint("sequence"))
        case 7: self = .streamPong(try reader.varint("sequence"))
        default: throw reader.error("message kind", .unknownKind(UInt64(kind)))
        }
    }
}

extension PeerIdentity: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(node)
        writer.value(cluster)
        writer.value(boot)
        writer.value(address)
        writer.varint(UInt64(level))
        writer.varint(UInt64(restartWait.wholeMilliseconds))
        writer.value(timeline)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            node: try reader.value(), cluster: try reader.value(),
            boot: try reader.value(), address: try reader.value(), level: try reader.levelNumber())
        restartWait = .milliseconds(try reader.number("restart wait", limit: Self.restartWaitLimit))
        timeline = try reader.value()
    }
}

extension BusRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .introduce(let introduction): writer.kind(0, introduction)
        case .join(let admission, let cluster):
            writer.kind(1, admission, cluster)
            writer.tagged(1, admission.profile)
        case .propose(let command): writer.kind(2, command)
        case .readIndex: writer.uint8(3)
        case .lease(let request): writer.kind(4, request)
        case .standing: writer.uint8(5)
        case .topology(let request): writer.kind(6, request)
        case .transfer(let node):
            writer.uint8(7)
            writer.optional(node)
        case .findClone(let node, let boot): writer.kind(8, node, boot)
        case .quiesce(let request, let term): writer.kind(9, request, term)
        case .resume(let shard, let term): writer.kind(10, shard, term)
        case .catchUp(let index): writer.kind(28, varint: index)
        case .forward(let request): writer.kind(22, request)
        case .query(.statistics): writer.uint8(23)
        case .query(.preview(let request)): writer.kind(40, request)
        case .report: writer.uint8(30)
        case .health(let report): writer.kind(31, report)
        case .pendingImpairments(let impairments): writer.kind(33, list: impairments)
        case .loading(let byteCount): writer.kind(34, varint: byteCount)
        case .formation(let status, let cluster):
            writer.kind(38, status)
            writer.optional(cluster)
            status.encodeTail(into: &writer)
        case .query(.weights(let measure)): writer.kind(11, measure)
        case .query(.moves): writer.uint8(12)
        case .query(.room): writer.uint8(13)
        case .query(.drain(let slot, let opening)):
            writer.uint8(14)
            writer.uint16(slot.rawValue)
            writer.varint(opening)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("request kind") {
        case 0: self = .introduce(try reader.value())
        case 1:
            var admission: NodeAdmission = try reader.value()
            let cluster: ClusterID = try reader.value()
            admission.profile = try reader.tagged(1, "node profile")
            self = .join(admission, into: cluster)
        case 2: self = .propose(try reader.value())
        case 3: self = .readIndex
        case 4: self = .lease(try reader.value())
        case 5: self = .standing
        case 6: self = .topology(try reader.value())
        case 7: self = .transfer(to: try reader.optional("node"))
        case 8: self = .findClone(of: try reader.value(), try reader.value())
        case 9: self = .quiesce(try reader.value(), try reader.value())
        case 10: self = .resume(try reader.value(), try reader.value())
        case 30: self = .report
        case 31: self = .health(try reader.value())
        case 33:
            self = .pendingImpairments(
                try reader.list("impairments", limit: ClusterState.nodeLimit))
        case 34: self = .loading(byteCount: try reader.counter("loaded bytes"))
        case 38:
            let status: FormationStatus = try reader.value()
            let cluster: ClusterID? = try reader.optional("cluster")
            self = .formation(try status.withTail(from: &reader), joining: cluster)
        case 11: self = .query(.weights(try reader.value()))
        case 12: self = .query(.moves)
        case 13: self = .query(.room)
        case 14:
            self = .query(.drain(try reader.value(), opening: try reader.counter("opening")))
        case 22: self = .forward(try reader.value())
        case 23: self = .query(.statistics)
        case 40: self = .query(.preview(try reader.value()))
        case 28: self = .catchUp(try reader.counter("index"))
        case let kind: throw reader.error("request kind", .unknownKind(UInt64(kind)))
        }
    }
}

extension BusReply: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .introduced(let introduction): writer.kind(0, introduction)
        case .joined(let acceptance): writer.kind(1, acceptance)
        case .proposed(let outcome, let revision):
            writer.kind(2, outcome)
            writer.varint(revision)
        case .readIndex(let revision): writer.kind(3, varint: revision)
        case .leased(let standing, let length):
            writer.kind(4, standing)
            writer.leaseLength(length)
        case .refused(let error): writer.kind(5, error)
        case .standing(let standing): writer.kind(6, standing)
        case .topology(let reply): writer.kind(7, reply)
        case .handingOver(let member, let term): writer.kind(8, member, term)
        case .superseded(let boot): writer.kind(9, boot)
        case .clone(let answer): writer.kind(10, answer)
        case .withdrawn(let nonce):
            writer.uint8(11)
            writer.uint64(nonce)
        case .quiesced(let member): writer.kind(12, member)
        case .report(let report): writer.kind(30, report)
        case .formation(let status, let enrollment):
            writer.kind(38, status)
            writer.optional(enrollment)
            status.encodeTail(into: &writer)
        case .queried(.weights(let weights)): writer.kind(13, weights)
        case .queried(.moves(let moves)):
            writer.uint8(14)
            writer.records(moves)
        case .queried(.rooms(let rooms)):
            writer.uint8(15)
            writer.records(rooms)
        case .queried(.drain(let report)): writer.kind(16, report)
        case .queried(.preview(let preview)): writer.kind(40, preview)
        case .caughtUp: writer.uint8(28)
        case .forwarded(let reply): writer.kind(22, reply)
        case .queried(.statistics(let slots)):
            writer.uint8(23)
            writer.records(slots)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("reply kind") {
        case 0: self = .introduced(try reader.value())
        case 1: self = .joined(try reader.value())
        case 2: self = .proposed(try reader.value(), at: try reader.counter("revision"))
        case 3: self = .readIndex(try reader.counter("revision"))
        case 4: self = .leased(try reader.value(), for: try reader.leaseLength())
        case 5: self = .refused(try reader.value())
        case 6: self = .standing(try reader.value())
        case 7: self = .topology(try reader.value())
        case 8: self = .handingOver(to: try reader.value(), from: try reader.value())
        case 9: self = .superseded(by: try reader.value())
        case 10: self = .clone(try reader.value())
        case 11: self = .withdrawn(nonce: try reader.uint64("nonce"))
        case 12: self = .quiesced(try reader.value())
        case 30: self = .report(try reader.value())
        case 38:
            let status: FormationStatus = try reader.value()
            let enrollment: Enrollment? = try reader.optional("enrollment")
            self = .formation(try status.withTail(from: &reader), enrollment)
        case 13: self = .queried(.weights(try reader.value()))
        case 14: self = .queried(.moves(try reader.records("moves", limit: MoveStatus.countLimit)))
        // The limit is one, because a primary reports only its own shard.
        case 15: self = .queried(.rooms(try reader.records("rooms", limit: 1)))
        case 16: self = .queried(.drain(try reader.value()))
        case 22: self = .forwarded(try reader.value())
        case 23: self = .queried(.statistics(try reader.records("slots", limit: HashSlot.count)))
        case 28: self = .caughtUp
        case 40: self = .queried(.preview(try reader.value()))
        case let kind: throw reader.error("reply kind", .unknownKind(UInt64(kind)))
        }
    }
}

extension Introduction: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(identity)
        writer.uint8(intent.rawValue)
        writer.varint(UInt64(nodeCount))
        writer.value(slots)
        writer.optional(sealedFor)
        writer.bool(canAdmit)
        writer.bool(isInviting)
        writer.list(others)
        writer.uint64(credentials)
        writer.bool(isClosedByFile)
        writer.uint64(functions)
        writer.uint8(keyspace.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            identity: try reader.value(), intent: try reader.choice("intent"),
            nodeCount: UInt32(try reader.number("node count", limit: Int(UInt32.max))),
            slots: try reader.value(), sealedFor: try reader.optional("seal"),
            canAdmit: try reader.bool("can admit"), isInviting: try reader.bool("is inviting"),
            others: try reader.list("others", limit: Self.otherLimit))
        credentials = try reader.uint64("credentials")
        isClosedByFile = try reader.bool("is closed by file")
        functions = try reader.uint64("functions")
        keyspace = try reader.choice("keyspace")
    }
}

extension JoinAcceptance: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(node)
        writer.value(cluster)
        writer.varint(raftID.rawValue)
        writer.varint(revision)
        writer.uint64(nonce)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            node: try reader.value(), cluster: try reader.value(),
            raftID: RaftID(try reader.counter("raft id")),
            revision: try reader.counter("revision"), nonce: try reader.uint64("nonce"))
    }
}

extension LeaseRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(epoch.rawValue)
        writer.value(place)
        writer.varint(applied)
        writer.varint(seen)
        writer.varint(offset)
        writer.bool(outage != nil)
        if let outage { writer.uint8(outage.rawValue) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let shard: ShardID = try reader.value()
        let epoch = ShardEpoch(rawValue: try reader.counter("epoch"))
        let place: BootPlace = try reader.value()
        let applied = try reader.counter("applied")
        let seen = try reader.counter("seen")
        let offset = try reader.counter("offset")
        var outage: Outage.Kind?
        if try reader.bool("has outage") { outage = try reader.choice("outage") as Outage.Kind }
        guard seen <= applied else {
            throw reader.error(
                "seen",
                .malformed(
                    """
                    the sender reports a newer cluster state revision for its I/O threads than it \
                    has applied
                    """))
        }
        self.init(
            shard: shard, epoch: epoch, place: place, applied: applied, seen: seen, offset: offset,
            outage: outage)
    }
}
