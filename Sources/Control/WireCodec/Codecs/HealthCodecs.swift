package import EmberCluster

// The byte layouts of the health reports that nodes send to the leader, and of the problems that
// the leader records from them:
//
// Impairment    node, u8 cause, signed varint time, bool is widespread, varint measured, list of
//               peers
// ClockSkew     node, signed varint milliseconds
// ClientProblem node, u8 symptoms
// CutLink       first node, second node
// HealthReport  varints: disk full, fsync age, slow writes, starved, stalled, primary since; list
//               of links (peer, varint loss); list of cut peers; whether the primary has lost keys;
//               varint needed lease; whether the node is stalling; u8 symptoms of clients

extension Impairment: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.uint8(cause.rawValue)
        writer.signedVarint(noticedAt)
        writer.bool(isWidespread)
        writer.varint(UInt64(clamping: measured))
        writer.list(peers)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.value(), try reader.choice("cause"),
            noticedAt: try reader.signedVarint("time"))
        isWidespread = try reader.bool("is widespread")
        measured = Int(try reader.counter("measured"))
        peers = try reader.list("peers", limit: HealthReport.linkLimit)
    }
}

extension ClockSkew: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.signedVarint(milliseconds)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), milliseconds: try reader.signedVarint("skew"))
    }
}

extension ClientProblem: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(symptoms)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value(), try reader.value())
    }
}

extension ClientProblem.Symptoms: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint8(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(rawValue: try reader.uint8("symptoms"))
        guard isSubset(of: .all) else {
            throw reader.error("symptoms", .unknownKind(UInt64(rawValue)))
        }
    }
}

extension CutLink: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(first)
        writer.value(second)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let first: NodeID = try reader.value()
        let second: NodeID = try reader.value()
        guard first < second else {
            throw reader.error(
                "cut link",
                .malformed(
                    "the two node IDs of a network link are not in ascending order"))
        }
        self.init(first, second)
    }
}

extension HealthReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        for value in [diskFullShare, fsyncAge, slowWriteShare, starvedShare, stalledShare] {
            writer.varint(UInt64(clamping: value))
        }
        writer.varint(primarySince)
        writer.list(links)
        writer.list(cutPeers)
        writer.bool(hasPrimaryLostKeys)
        writer.varint(UInt64(clamping: neededLease))
        writer.bool(isStalling)
        writer.value(clientSymptoms)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        diskFullShare = try reader.number("disk full", limit: 100)
        fsyncAge = Int(try reader.counter("fsync age"))
        slowWriteShare = try reader.number("slow writes", limit: 100)
        starvedShare = try reader.number("starved", limit: 100)
        stalledShare = try reader.number("stalled", limit: 100)
        primarySince = try reader.counter("primary since")
        links = try reader.list("links", limit: Self.linkLimit)
        cutPeers = try reader.list("cut peers", limit: Self.cutPeerLimit)
        hasPrimaryLostKeys = try reader.bool("primary has lost keys")
        neededLease = try reader.number(
            "needed lease", limit: Int(ClusterSettings.leaseLengthRange.upperBound))
        isStalling = try reader.bool("is stalling")
        clientSymptoms = try reader.value()
    }
}

extension HealthReport.Link: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(peer)
        writer.varint(UInt64(clamping: loss))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(to: try reader.value(), loss: try reader.number("loss", limit: 100))
    }
}
