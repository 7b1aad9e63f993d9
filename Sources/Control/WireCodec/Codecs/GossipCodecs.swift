import EmberCluster
package import GossipProtocol

// The byte layouts of gossip packets. Boots (which identify a node's process), incarnations and
// sequence numbers are fixed u64 instead of varints, because the gossip core assumes eight bytes
// for each when it fills a packet up to its size limit (`byteCountMax`).
//
// The layout is public, so it stands in `WireCodec.docc/WireCodec.md`.

extension TopologyHint: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint64(revision)
        writer.uint64(hash)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            revision: try reader.fixedCounter("topology revision"),
            hash: try reader.uint64("topology hash"))
    }
}

extension MemberStanding: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(boot)
        writer.uint64(incarnation.value)
        writer.uint8(health.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let boot: Boot = try reader.value()
        let incarnation = Incarnation(try reader.fixedCounter("incarnation"))
        let number = try reader.uint8("health")
        guard let health = MemberHealth(rawValue: number) else {
            throw reader.error("health", .unknownKind(UInt64(number)), at: reader.offset - 1)
        }
        self.init(boot: boot, incarnation: incarnation, health: health)
    }
}

extension GossipRumor: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(health.rawValue)
        writer.value(subject)
        writer.value(boot)
        writer.uint64(incarnation.value)
        switch claim {
        case .alive(let address): writer.value(address)
        case .suspect(let accuser), .dead(let accuser): writer.value(accuser)
        case .left: break
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let start = reader.offset
        let number = try reader.uint8("rumor kind")
        guard let health = MemberHealth(rawValue: number) else {
            throw reader.error("rumor kind", .unknownKind(UInt64(number)), at: start)
        }
        let subject = try reader.value(as: NodeID.self)
        let boot: Boot = try reader.value()
        let incarnation = Incarnation(try reader.fixedCounter("incarnation"))
        let claim: Claim
        switch health {
        case .alive: claim = .alive(try reader.value())
        case .suspect: claim = .suspect(accuser: try reader.value())
        case .dead: claim = .dead(accuser: try reader.value())
        case .left: claim = .left
        }
        self.init(
            subject: subject, boot: boot, incarnation: incarnation, claim: claim)
    }
}

extension LeaderSighting: WireCodable {
    /// A full packet has room for this, because `GossipPacket.headerByteCountMax` and the limit of
    /// a datagram leave more than that unused.
    fileprivate static let wireByteCount = 31

    package func encode(into writer: inout WireWriter) {
        writer.uint64(leader)
        writer.uint64(term)
        writer.uint64(committed)
        writer.uint32(timeline)
        writer.uint16(ageMilliseconds)
        writer.uint8(hopCount)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            leader: try reader.fixedCounter("leader"), term: try reader.fixedCounter("term"),
            committed: try reader.fixedCounter("committed"),
            timeline: try reader.uint32("timeline"), ageMilliseconds: try reader.uint16("age"),
            hopCount: try reader.uint8("hop count"))
    }
}

extension GossipPacket: WireCodable {
    private enum Kind: UInt8 {
        case ping = 0
        case pingRequest = 1
        case ack = 2
        case nack = 3
        case gossip = 4
    }

    package func encode(into writer: inout WireWriter) {
        precondition(
            rumors.count <= Self.rumorCountLimit, "\(rumors.count) rumors in one packet")
        writer.uint8(kind.rawValue)
        writer.value(sender)
        writer.value(boot)
        writer.value(topologyHint)
        switch body {
        case .ping(let sequence, let target), .pingRequest(let sequence, let target):
            writer.uint64(sequence)
            writer.value(target)
        case .ack(let sequence), .nack(let sequence): writer.uint64(sequence)
        case .gossip: break
        }
        writer.uint8(UInt8(rumors.count))
        for rumor in rumors { writer.value(rumor) }
        if body != .gossip, let sighting { writer.value(sighting) }
        guard body == .gossip, let streamEnd else { return }
        writer.uint64(streamEnd.history)
        writer.uint64(streamEnd.offset)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        reader.counterLimit = WireLimit.peerCounter
        let start = reader.offset
        let number = try reader.uint8("packet kind")
        guard let kind = Kind(rawValue: number) else {
            throw reader.error("packet kind", .unknownKind(UInt64(number)), at: start)
        }
        let sender = try reader.value(as: NodeID.self)
        let boot: Boot = try reader.value()
        let hint = try reader.value(as: TopologyHint.self)
        let body = try Self.readBody(kind, from: &reader)
        let count = Int(try reader.uint8("rumor count"))
        var rumors: [GossipRumor] = []
        for _ in 0..<count { rumors.append(try reader.value()) }
        self.init(
            sender: sender, boot: boot, topologyHint: hint, body: body, rumors: rumors)
        if body != .gossip, reader.remaining >= LeaderSighting.wireByteCount {
            sighting = try reader.value(as: LeaderSighting.self)
        }
        guard body == .gossip, reader.remaining >= 16 else { return }
        streamEnd = StreamPosition(
            history: try reader.fixedCounter("history"), offset: try reader.fixedCounter("offset"))
    }

    private var kind: Kind {
        switch body {
        case .ping: .ping
        case .pingRequest: .pingRequest
        case .ack: .ack
        case .nack: .nack
        case .gossip: .gossip
        }
    }

    private static func readBody(
        _ kind: Kind, from reader: inout WireReader
    ) throws(WireError) -> Body {
        switch kind {
        case .ping:
            .ping(sequence: try reader.uint64("sequence"), target: try reader.value())
        case .pingRequest:
            .pingRequest(sequence: try reader.uint64("sequence"), target: try reader.value())
        case .ack: .ack(sequence: try reader.uint64("sequence"))
        case .nack: .nack(sequence: try reader.uint64("sequence"))
        case .gossip: .gossip
        }
    }
}

extension GossipSync: WireCodable {
    private enum Kind: UInt8 {
        case digest = 0
        case request = 1
        case reply = 2
    }

    package func encode(into writer: inout WireWriter) {
        writer.uint8(kind.rawValue)
        writer.value(sender)
        writer.value(boot)
        writer.value(topologyHint)
        switch body {
        case .digest(let digest):
            for word in digest.words { writer.uint64(word) }
        case .request(let buckets, let records):
            writer.uint32(buckets)
            writer.list(records)
        case .reply(let records): writer.list(records)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let start = reader.offset
        let number = try reader.uint8("sync kind")
        guard let kind = Kind(rawValue: number) else {
            throw reader.error("sync kind", .unknownKind(UInt64(number)), at: start)
        }
        self.init(
            sender: try reader.value(), boot: try reader.value(),
            topologyHint: try reader.value(), body: try Self.readBody(kind, from: &reader))
    }

    private var kind: Kind {
        switch body {
        case .digest: .digest
        case .request: .request
        case .reply: .reply
        }
    }

    private static func readBody(
        _ kind: Kind, from reader: inout WireReader
    ) throws(WireError) -> Body {
        switch kind {
        case .digest:
            var words: [UInt64] = []
            for _ in 0..<MembershipDigest.bucketCount {
                words.append(try reader.uint64("digest"))
            }
            return .digest(MembershipDigest(words: words))
        case .request:
            let buckets = try reader.uint32("buckets")
            return .request(buckets, try readRecords(from: &reader))
        case .reply: return .reply(try readRecords(from: &reader))
        }
    }

    private static func readRecords(
        from reader: inout WireReader
    ) throws(WireError) -> [Record] {
        try reader.list(
            "records", limit: WireLimit.memberCount, elementByteCountMin: Record.wireByteCountMin)
    }
}

extension GossipSync.Record: WireCodable {
    /// The size of the smallest encoding: an id, an address with an empty host, and the `standing`.
    fileprivate static let wireByteCountMin = 20 + 7 + 17

    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(address)
        writer.value(standing)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), address: try reader.value(), standing: try reader.value())
    }
}

extension WireReader {
    /// Reads a counter that is stored as a fixed u64, and checks it against the same limit as
    /// ``counter(_:)``.
    mutating func fixedCounter(_ field: StaticString) throws(WireError) -> UInt64 {
        let value = try uint64(field)
        guard value <= UInt64(counterLimit) else {
            throw error(field, .tooLarge(value, limit: counterLimit), at: offset - 8)
        }
        return value
    }
}
