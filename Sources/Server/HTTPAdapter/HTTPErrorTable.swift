// From the errors of the service layer to the problems of HTTP: the one table, exhaustive, so that
// a new error does not compile until it has a row.

import APIDocuments
import EmberCluster

extension BlockerCode {
    init(_ code: EmberCluster.Blocker.Code) {
        switch code {
        case .servesSlots: self = .servesSlots
        case .hasReplicas: self = .hasReplicas
        case .lastNode: self = .lastNode
        case .holdsKeys: self = .holdsKeys
        case .olderRelease: self = .olderRelease
        case .primaryUnreachable: self = .primaryUnreachable
        case .noCandidate: self = .noCandidate
        case .noMemory: self = .noMemory
        case .noClusterSecret: self = .noClusterSecret
        case .limitReached: self = .limitReached
        case .roleTooHigh: self = .roleTooHigh
        case .locksOut: self = .locksOut
        case .stopsWrites: self = .stopsWrites
        case .stopsServing: self = .stopsServing
        case .losesKeys: self = .losesKeys
        case .contradictsSpec: self = .contradictsSpec
        case .damagedArchive: self = .damagedArchive
        case .archiveUnavailable: self = .archiveUnavailable
        case .nameTaken: self = .nameTaken
        case .slotsClosed: self = .slotsClosed
        case .hasQuorum: self = .hasQuorum
        case .nodeRunning: self = .nodeRunning
        case .nodeNotNamed: self = .nodeNotNamed
        }
    }
}

extension ProblemCode {
    /// The code of a problem that has this reason and no other.
    init(_ reason: BlockerCode) {
        self = ProblemCode(rawValue: reason.rawValue) ?? .blocked
    }
}

extension Problem {
    /// Status and title come with the code (`ProblemCode.summary`); whether the request may be
    /// repeated is the error's own claim.
    init(_ error: ClusterError) {
        let detail = error.description.sentence
        switch error {
        case .invalidArgument(let pointer, let message):
            self.init(fault: message, at: pointer)
        case .unknownNode, .unknownShard, .unknownJob, .notJoining: self.init(.notFound, detail)
        case .slotBusy(let slot, let owner):
            self.init(.slotBusy, detail)
            block(.slotBusy, "slot:\(slot)", "the slot belongs to shard \(owner)")
        case .slotUnassigned(let slot):
            self.init(.slotUnassigned, "Slot \(slot) has no owner; \(Self.ownerAdvice).")
            block(
                .slotUnassigned, "slot:\(slot)",
                "the slot is not assigned to a shard; \(Self.ownerAdvice)")
        case .slotQuarantined(let slot, let shard):
            self.init(.slotQuarantined, detail)
            block(
                .slotQuarantined, "slot:\(slot)",
                "the slot's previous owner, shard \(shard), may still be serving it; retry shortly")
            retryAfter = .seconds(1)
        case .blocked(let blockers):
            self.init(.blocked, error.description)
            for blocker in blockers {
                block(
                    BlockerCode(blocker.code), blocker.subject, blocker.message,
                    isOverridable: blocker.isOverridable)
            }
        case .preconditionFailed, .otherPrimary: self.init(.preconditionFailed, detail)
        case .idempotencyKeyReused: self.init(.idempotencyKeyReused, detail)
        case .jobEnded: self.init(.operationEnded, detail)
        case .conflictingJob(let id), .alreadyFormed(let id):
            self.init(.conflictingOperation, detail)
            block(.conflictingOperation, "operation:\(id)", error.description)
        case .joinRefused(let refusal):
            let (code, subject) = Self.cause(of: refusal)
            self.init(ProblemCode(code), detail)
            block(code, subject, refusal.description)
        case .joining(let target):
            self.init(.nodeJoining, detail)
            block(
                .nodeJoining, "cluster:\(target)",
                "the node accepts no changes until it has joined the cluster")
            retryAfter = .seconds(1)
        case .notReached(let bus, let failure):
            self.init(.nodeUnreachable, detail)
            block(.nodeUnreachable, "address:\(bus)", failure.explanation(of: bus))
        case .unreachable: self.init(.nodeUnreachable, detail)
        case .noLeader:
            self.init(.noQuorum, detail)
            retryAfter = .seconds(1)
        case .outcomeUnknown: self.init(.outcomeUnknown, detail)
        case .overloaded:
            self.init(.rateLimited, detail)
            retryAfter = .seconds(1)
        case .notReady:
            self.init(.notReady, detail)
            retryAfter = .seconds(1)
        case .unsupported(let message): self.init(.unsupported, message)
        case .unauthenticated: self.init(.unauthenticated, detail)
        case .forbidden: self.init(.forbidden, detail)
        case .unknownUser, .unknownLibrary: self.init(.notFound, detail)
        case .libraryExists(let name): self.init(error, takenName: "library:\(name)")
        case .functionExists(let name): self.init(error, takenName: "function:\(name)")
        case .tokenExists(let name): self.init(error, takenName: "token:\(name)")
        case .internal(let message): self.init(.internalError, message)
        }
        isRetryable = error.isRetryable
    }

    private init(_ error: ClusterError, takenName subject: String) {
        self.init(.blocked, error.description.sentence)
        block(.nameTaken, subject, error.description)
    }

    /// How a slot gets an owner.
    private static let ownerAdvice = """
        create the cluster with 'emberctl cluster create' (POST /v1/cluster/bootstrap), or assign \
        the slot with 'emberctl slots assign' (PUT /v1/slots/assignments)
        """

    /// Code and subject of a join that the rules forbid: nothing changes by repeating it.
    private static func cause(of refusal: JoinRefusal) -> (BlockerCode, subject: String) {
        switch refusal {
        case .overlap(let ranges):
            (.slotsOverlap, "slot:\(ranges.first.map { "\($0.start)" } ?? "-")")
        case .bothHaveSeveralNodes: (.severalNodes, "cluster:-")
        case .apart(let here, _):
            (here.nodeCount > 1 ? .severalNodes : .memberOfAnother, "cluster:-")
        case .sealed(let target): (.peerJoining, "cluster:\(target)")
        case .duplicateNode(let id), .memberElsewhere(let id, _): (.duplicateNode, "node:\(id)")
        case .full: (.clusterFull, "cluster:-")
        case .version: (.protocolVersion, "cluster:-")
        case .addressTaken(let id, _): (.addressTaken, "node:\(id)")
        case .removed: (.nodeRemoved, "cluster:-")
        case .withdrawn: (.joinWithdrawn, "cluster:-")
        case .leaderless: (.noQuorum, "cluster:-")
        case .discardsUsers: (.discardsUsers, "cluster:-")
        case .discardsFunctions: (.discardsFunctions, "cluster:-")
        }
    }

    /// - Parameter location: a JSON pointer, or the name of a parameter or header field.
    init(fault message: String, at location: String) {
        self.init(.invalidArgument, location.isEmpty ? message : "\(location): \(message)")
        let isPointer = location.isEmpty || location.hasPrefix("/")
        fieldErrors = [
            isPointer
                ? FieldErrorDocument(pointer: location, code: "invalid_value", message: message)
                : FieldErrorDocument(parameter: location, code: "invalid_value", message: message)
        ]
    }

    /// Names one thing in the way.
    /// - Parameter subject: `node:`, `shard:`, `slot:`, `operation:` or `cluster:` and its id.
    mutating func block(
        _ code: BlockerCode, _ subject: String, _ message: String, isOverridable: Bool = false
    ) {
        blockers.append(
            BlockerDocument(
                code: code.rawValue, subject: subject, message: message,
                override: isOverridable ? code.rawValue : nil))
    }
}

extension String {
    /// The clause with a capital letter and a full stop.
    fileprivate var sentence: String { prefix(1).uppercased() + dropFirst() + "." }
}
