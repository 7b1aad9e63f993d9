package import EmberCluster

// The byte layout of the cluster's errors.
//
// ClusterError := kind u8, body. It crosses the bus in refusals and stays in the log in failed
// jobs.

private let textByteLimit = 4_096
private let blockerLimit = 1_024

extension ClusterError: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .invalidArgument(let pointer, let message):
            writer.uint8(0)
            writer.text(pointer)
            writer.text(message)
        case .unknownNode(let id): writer.kind(1, id)
        case .unknownShard(let id): writer.kind(2, id)
        case .unknownJob(let id): writer.kind(3, text: id)
        case .slotBusy(let slot, let owner): writer.kind(4, slot, owner)
        case .slotUnassigned(let slot): writer.kind(5, slot)
        case .slotQuarantined(let slot, let shard): writer.kind(6, slot, shard)
        case .blocked(let blockers): writer.kind(7, list: blockers)
        case .preconditionFailed(let expected, let actual):
            writer.uint8(8)
            writer.varint(expected)
            writer.varint(actual)
        case .idempotencyKeyReused(let key): writer.kind(9, text: key)
        case .conflictingJob(let id): writer.kind(10, id)
        case .joinRefused(let refusal): writer.kind(11, refusal)
        case .joining(let target): writer.kind(12, target)
        case .unreachable(let address): writer.kind(13, text: address)
        case .noLeader: writer.uint8(14)
        case .outcomeUnknown: writer.uint8(15)
        case .overloaded: writer.uint8(16)
        case .notReady(let why): writer.kind(17, text: why)
        case .unsupported(let why): writer.kind(18, text: why)
        case .internal(let why): writer.kind(19, text: why)
        case .alreadyFormed(let id): writer.kind(20, id)
        case .jobEnded(let id): writer.kind(21, id)
        case .otherPrimary(let id): writer.kind(28, id)
        case .notJoining: writer.uint8(22)
        case .notReached(let bus, let failure):
            writer.uint8(23)
            writer.text(bus)
            writer.uint8(failure.rawValue)
        case .forbidden(let role):
            writer.uint8(24)
            writer.uint8(role.rawValue)
        case .unknownUser(let name): writer.kind(25, text: name)
        case .tokenExists(let name): writer.kind(26, text: name)
        case .unauthenticated: writer.uint8(27)
        case .unknownLibrary(let name): writer.kind(29, text: name)
        case .libraryExists(let name): writer.kind(30, text: name)
        case .functionExists(let name): writer.kind(31, text: name)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("error kind") {
        case 0:
            self = .invalidArgument(
                pointer: try reader.text("pointer", limit: textByteLimit),
                message: try reader.text("message", limit: textByteLimit))
        case 1: self = .unknownNode(try reader.value())
        case 2: self = .unknownShard(try reader.value())
        case 3: self = .unknownJob(try reader.text("job", limit: textByteLimit))
        case 4: self = .slotBusy(try reader.value(), owner: try reader.value())
        case 5: self = .slotUnassigned(try reader.value())
        case 6: self = .slotQuarantined(try reader.value(), shard: try reader.value())
        case 7: self = .blocked(try reader.list("blockers", limit: blockerLimit))
        case 8:
            self = .preconditionFailed(
                expected: try reader.varint("expected"), actual: try reader.varint("actual"))
        case 9: self = .idempotencyKeyReused(try reader.text("key", limit: textByteLimit))
        case 10: self = .conflictingJob(try reader.value())
        case 11: self = .joinRefused(try reader.value())
        case 12: self = .joining(target: try reader.value())
        case 13: self = .unreachable(address: try reader.text("address", limit: textByteLimit))
        case 14: self = .noLeader
        case 15: self = .outcomeUnknown
        case 16: self = .overloaded
        case 17: self = .notReady(try reader.text("reason", limit: textByteLimit))
        case 18: self = .unsupported(try reader.text("reason", limit: textByteLimit))
        case 19: self = .internal(try reader.text("reason", limit: textByteLimit))
        case 20: self = .alreadyFormed(try reader.value())
        case 21: self = .jobEnded(try reader.value())
        case 28: self = .otherPrimary(try reader.value())
        case 22: self = .notJoining
        case 23:
            let bus = try reader.text("address", limit: textByteLimit)
            self = .notReached(bus: bus, try reader.choice("failure"))
        case 24: self = .forbidden(needs: try reader.choice("role"))
        case 25: self = .unknownUser(try reader.text("user", limit: textByteLimit))
        case 26: self = .tokenExists(try reader.text("token", limit: textByteLimit))
        case 27: self = .unauthenticated
        case 29: self = .unknownLibrary(try reader.text("library", limit: textByteLimit))
        case 30: self = .libraryExists(try reader.text("library", limit: textByteLimit))
        case 31: self = .functionExists(try reader.text("function", limit: textByteLimit))
        case let kind: throw reader.error("error kind", .unknownKind(UInt64(kind)))
        }
    }
}

extension Blocker: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(code.rawValue)
        writer.text(subject)
        writer.text(message)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let name = try reader.text("blocker", limit: textByteLimit)
        guard let code = Code(rawValue: name) else {
            throw reader.error("blocker", .unknownKind(0))
        }
        self.init(
            code: code, subject: try reader.text("subject", limit: textByteLimit),
            message: try reader.text("message", limit: textByteLimit))
    }
}

extension JoinRefusal: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .overlap(let ranges): writer.kind(0, list: ranges)
        case .bothHaveSeveralNodes: writer.uint8(1)
        case .sealed(let target): writer.kind(2, target)
        case .duplicateNode(let id): writer.kind(3, id)
        case .full(let limit): writer.kind(4, varint: UInt64(limit))
        case .version(let version):
            writer.uint8(5)
            writer.uint8(version)
        case .memberElsewhere(let id, let address):
            writer.kind(6, id)
            writer.text(address)
        case .addressTaken(let id, let address):
            writer.kind(7, id)
            writer.text(address)
        case .removed: writer.uint8(9)
        case .withdrawn: writer.uint8(10)
        case .leaderless: writer.uint8(11)
        case .discardsUsers: writer.uint8(13)
        case .discardsFunctions: writer.uint8(14)
        case .apart(let here, let there): writer.kind(12, here, there)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("refusal") {
        case 0: self = .overlap(try reader.list("overlap", limit: HashSlot.count))
        case 1: self = .bothHaveSeveralNodes
        case 2: self = .sealed(target: try reader.value())
        case 3: self = .duplicateNode(try reader.value())
        case 4: self = .full(limit: try reader.number("limit", limit: Int(UInt32.max)))
        case 5: self = .version(try reader.uint8("version"))
        case 6:
            self = .memberElsewhere(
                try reader.value(), address: try reader.text("address", limit: textByteLimit))
        case 7:
            self = .addressTaken(
                by: try reader.value(), address: try reader.text("address", limit: textByteLimit))
        case 9: self = .removed
        case 10: self = .withdrawn
        case 11: self = .leaderless
        case 12:
            self = .apart(here: try reader.value(), there: try reader.value())
        case 13: self = .discardsUsers
        case 14: self = .discardsFunctions
        case let kind: throw reader.error("refusal", .unknownKind(UInt64(kind)))
        }
    }
}

extension ClusterOutline: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(nodeCount))
        writer.list(members)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            nodeCount: try reader.number("node count", limit: Int(UInt32.max)),
            members: try reader.list("members", limit: Self.memberLimit))
    }
}
