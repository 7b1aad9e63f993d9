// Commands for open slots, as the Redis Cluster specification defines them. The routing keeps these
// slots off the usual path, so commands for other slots never come here.

package import ClusterEngine
package import EmberCluster
package import Keyspace
package import RESPCodec

/// What has become of a request for an open slot.
package enum Admission: Hashable, Sendable {
    case admitted
    /// The reply says why.
    case refused
    /// Nothing is written. The request must be tried again in a moment.
    case postponed
}

extension ServingGate {
    /// This node's part in the slot, if the slot is open and the node may judge the request.
    ///
    /// - Parameter readsCopy: Whether the request only reads, and the client has said `READONLY`.
    package func openRoute(_ slot: HashSlot, readsCopy: Bool = false) -> OpenRoute? {
        guard let route = routing.openRoute(slot) else { return nil }
        return (route.role == .replica ? readsCopy && mayReadCopy(of: slot) : mayRead) ? route : nil
    }

    /// Executes a command if this node has to.
    ///
    /// The reply depends on the keys also if it is a redirect, so it must be held like any other.
    package func execute(
        _ call: KeyspaceCall, by route: OpenRoute, isAsking: Bool,
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, into reply: inout ReplyWriter
    ) -> Admission {
        let request = OpenSlotRequest(
            CommandTable.standard[call.command], call.arguments, in: call.slot, isAsking: isAsking)
        let room = request.isWrite ? self.room(for: call.command, call.arguments) : .enough
        guard room != .afterRewrite else { return .postponed }
        var memory = Admission.admitted
        if call.command.mayNeedMemory {
            memory = admitGrowth(
                of: call.arguments.byteCount + call.arguments.uncompressedByteCount, in: call.slot,
                mayNeedMore: call.command.mayOutgrowRequest, keyspace, now: call.time)
        }
        guard memory != .postponed else { return .postponed }
        return keyspace.withUnit(.slot(call.slot)) { unit in
            let admission = admit(request, by: route, in: unit, now: call.time, into: &reply)
            guard admission == .admitted else { return admission }
            guard room == .enough else {
                refuseWrite(into: &reply)
                return .refused
            }
            guard memory == .admitted else {
                reply.refuseForFullMemory()
                return .refused
            }
            unit.execute(call, into: &reply)
            return .admitted
        }
    }

    /// Whether the request may be executed in this unit.
    func admit(
        _ request: OpenSlotRequest, by route: OpenRoute, in unit: borrowing KeyspaceUnit,
        now: Int64, into reply: inout ReplyWriter
    ) -> Admission {
        let slot = request.slot
        guard route.role != .replica else {
            // Only the primary knows whether a key that is not here has moved.
            if unit.isCopy(of: slot), unit.missingKeys(of: request, now: now).isEmpty {
                return .admitted
            }
            refuse(slot, into: &reply)
            return .refused
        }
        switch unit.verdict(on: request, opening: route.opening, now: now) {
        case .wait: return .postponed
        case .serve:
            if mayServe || !request.isWrite { return .admitted }
            refuseAnySlot(isWrite: false, into: &reply)
        case .moved: refuse(slot, into: &reply)
        // The disk may lack the removal of the key, so a restart may bring it back.
        case .ask where disk.isStalled: refuseWrite(into: &reply)
        case .ask: redirectToTarget(of: slot, into: &reply)
        case .mixed: reply.error("TRYAGAIN Multiple keys request during rehashing of slot")
        case .stalled:
            reply.error("TRYAGAIN The key is between two nodes, and one of them is not ready")
        }
        return .refused
    }

    /// Writes `ASK` for an open slot.
    package func redirectToTarget(of slot: HashSlot, into reply: inout ReplyWriter) {
        let target = routing.openRoute(slot)?.target?.text(forTLS: isClientTLS)
        reply.error(text: target.map { "ASK \(slot) \($0)" } ?? "CLUSTERDOWN Hash slot not served")
    }
}

extension OpenSlotRequest {
    init(_ spec: CommandSpec, _ frame: CommandFrame, in slot: HashSlot, isAsking: Bool) {
        self.init(
            slot, keys: spec.keyNames(in: frame), isWrite: spec.id.isWrite,
            isAsking: isAsking || spec.flags.contains(.asking))
    }

    init(_ transaction: Transaction, in slot: HashSlot, _ thread: some CommandThread) {
        var keys: [[UInt8]] = []
        transaction.forEach { id, frame in keys += thread.commands[id].keyNames(in: frame) }
        self.init(slot, keys: keys, isWrite: transaction.hasWrites, isAsking: thread.isAsking)
        isTransaction = true
    }
}

extension CommandSpec {
    func keyNames(in frame: CommandFrame) -> [[UInt8]] {
        guard namesKeys else { return [] }
        return keyPositions(in: frame)?.map { Array(frame[$0]) } ?? []
    }
}
