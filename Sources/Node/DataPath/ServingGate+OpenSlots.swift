// Commands for open slots, as the Redis Cluster specification defines them. The routing keeps these
// slots off the usual path, so commands for other slots never come here.

import ClusterEngine
package import EmberCluster
import Keyspace
package import RESPCodec

/// The result of checking a request's keys, or the memory that it needs.
package enum Admission: Hashable, Sendable {
    case admitted
    /// The request is refused, and the error is written to the reply.
    case refused
    /// Nothing is written. The request must be tried again in a moment.
    case postponed

    var wait: RequestWait? { self == .postponed ? .service : nil }
}

extension ServingGate {
    /// Checks whether the request's keys are on this node, in a slot that moves key by key. The
    /// answer holds while `unit` keeps the slot locked.
    func admitKeys(
        of request: OpenSlotRequest, by route: OpenRoute, isDiskFull: Bool = false,
        in unit: borrowing KeyspaceUnit, now: Int64, into reply: inout ReplyWriter
    ) -> Admission {
        let slot = request.slot
        guard route.role != .replica else {
            // Only the primary knows whether a key that is not here has moved.
            if unit.isCopy(of: slot), unit.missingKeys(of: request, now: now).isEmpty {
                return .admitted
            }
            reply.refuse(refusal(of: slot))
            return .refused
        }
        switch unit.verdict(on: request, opening: route.opening, now: now) {
        case .wait: return .postponed
        case .serve where isDiskFull: reply.refuse(.diskFull)
        case .serve: return .admitted
        case .moved: reply.refuse(refusal(of: slot))
        // The disk may lack the removal of the key, so a restart may bring it back.
        case .ask where disk.isStalled: reply.refuse(.diskFull)
        case .ask: redirectToTarget(of: slot, into: &reply)
        case .mixed: reply.error("TRYAGAIN Multiple keys request during rehashing of slot")
        case .stalled:
            reply.error(
                "TRYAGAIN The key is being migrated, and the source or target node is not ready")
        }
        return .refused
    }

    /// Writes an `ASK` redirect to the shard that the slot's keys are moving to.
    package func redirectToTarget(of slot: HashSlot, into reply: inout ReplyWriter) {
        guard let target = routing.openRoute(slot)?.target else { return reply.refuse(.down) }
        reply.error(text: "ASK \(slot) \(target.text(forTLS: isClientTLS))")
    }
}

/// Records that a client has sent `ASKING`. It does not apply to a move that begins later, because
/// the key for which the client was redirected may be back at the source by then.
package struct Asking: Sendable {
    fileprivate let lastOpening: Revision

    package init(at gate: ServingGate) { lastOpening = gate.routing.lastOpening }
}

extension OpenRoute {
    func accepts(_ asking: Asking?) -> Bool { asking.map { opening <= $0.lastOpening } == true }
}

extension OpenSlotRequest {
    init(_ spec: CommandSpec, _ frame: CommandFrame, by route: OpenRoute, _ asking: Asking?) {
        self.init(
            route.id, keys: spec.keyNames(in: frame), isWrite: spec.id.isWrite,
            isAsking: route.accepts(asking) || spec.flags.contains(.asking))
    }

    init(_ transaction: Transaction, by route: OpenRoute, _ thread: some CommandThread) {
        var keys: [[UInt8]] = []
        transaction.forEach { id, frame in keys += thread.commands[id].keyNames(in: frame) }
        self.init(
            route.id, keys: keys, isWrite: transaction.hasWrites,
            isAsking: route.accepts(thread.asking))
        isTransaction = true
    }
}

extension CommandSpec {
    func keyNames(in frame: CommandFrame) -> [[UInt8]] {
        guard namesKeys else { return [] }
        return keyPositions(in: frame)?.map { Array(frame[$0]) } ?? []
    }
}
