// Carries out the verdict on one command of the keyspace.

import ClusterEngine
package import Keyspace
package import RESPCodec

extension ServingGate {
    /// Executes the command as the verdict allows, or writes why it is refused. If
    /// ``Verdict/dependsOnKeys`` is true, the caller must hold the reply until it is safe to send.
    ///
    /// - Returns: The reason to wait if no reply was written and the command must be retried.
    package func execute(
        _ call: KeyspaceCall, by verdict: Verdict, asking: Asking?,
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, into reply: inout ReplyWriter
    ) -> RequestWait? {
        switch verdict {
        case .serve:
            let isExecuted =
                keyspace.executeWithinShare(call, into: &reply)
                || executeBeyondShare(call, in: keyspace, into: &reply)
            if !isExecuted { return .service }
        case .openSlot(let route, let isDiskFull):
            let request = OpenSlotRequest(
                CommandTable.standard[call.command], call.arguments, by: route, asking)
            let admission = execute(
                call, as: request, by: route, isDiskFull: isDiskFull, in: keyspace, into: &reply)
            // Even a redirect shows that a key is absent.
            reply.dependOnAllWrites()
            return admission.wait
        case .readCopy:
            if keyspace.readCopy(call, into: &reply) { break }
            reply.refuse(refusal(ofCopyAt: call.command.isKeyed ? .slot(call.slot) : .anywhere))
        case .serveWithoutLease: keyspace.execute(call, into: &reply)
        case .wait(let reason): return reason
        case .refuse(let refusal): reply.refuse(refusal)
        }
        return nil
    }

    private func execute(
        _ call: KeyspaceCall, as request: OpenSlotRequest, by route: OpenRoute, isDiskFull: Bool,
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, into reply: inout ReplyWriter
    ) -> Admission {
        var memory = Admission.admitted
        let byteCount = call.arguments.byteCount + call.arguments.uncompressedByteCount
        if call.command.mayNeedMemory,
            !keyspace.hasShare(
                for: byteCount, in: call.slot, mayNeedMore: call.command.mayOutgrowRequest)
        {
            memory = Admission(keyspace.makeRoom(for: byteCount, in: evictionScope(now: call.time)))
        }
        guard memory != .postponed else { return .postponed }
        return keyspace.withUnit(.slot(call.slot)) { unit in
            let admission = admitKeys(
                of: request, by: route, isDiskFull: isDiskFull, in: unit, now: call.time,
                into: &reply)
            guard admission == .admitted else { return admission }
            guard memory == .admitted else {
                reply.refuseForFullMemory()
                return .refused
            }
            unit.execute(call, into: &reply)
            return .admitted
        }
    }
}
