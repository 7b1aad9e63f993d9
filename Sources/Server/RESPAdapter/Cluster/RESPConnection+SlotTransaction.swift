// Transactions that change the topology, as `redis-cli --cluster fix` sends them (DESIGN D8).

import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

extension RESPConnection {
    /// Hands the changes to the service layer together. The reply is an array with one result per
    /// command.
    ///
    /// Other than in Redis, arguments that make no sense refuse the whole transaction: nothing has
    /// happened then.
    func changeSlots(_ transaction: Transaction, into reply: inout ReplyWriter) {
        var changes: [SlotChange] = []
        let mark = reply.count
        transaction.forEach { id, frame in
            guard reply.count == mark else { return }
            switch id.server {
            case .clusterBumpEpoch: changes.append(.bumpEpoch)
            case .clusterSetSlot:
                guard equalsIgnoringCase(frame[3], "stable") else {
                    return reply.error("ERR Only SETSLOT STABLE can stand in a transaction")
                }
                if let slot = slot(frame[2], into: &reply) { changes.append(.stabilize(slot)) }
            case .clusterAddSlots, .clusterAddSlotsRange:
                if let slots = slots(id, frame, into: &reply) { changes.append(.add(slots)) }
            default:
                if let slots = slots(id, frame, into: &reply) { changes.append(.remove(slots)) }
            }
        }
        guard reply.count == mark else { return }
        let (service, ordered, author) = (server.service, changes, "resp:\(info.address)")
        answerLater { () async throws(ClusterError) -> LateReply in
            let results = await service.changeSlotsHere(ordered, createdBy: author)
            return .several(results.map { $0.map(Self.reply) })
        }
    }

    private static func reply(to outcome: SlotChange.Outcome) -> LateReply {
        switch outcome {
        case .done: .ok
        case .epoch(let (epoch, isRaised)): .epoch(epoch, isRaised: isRaised)
        }
    }
}

extension LateReply {
    /// The reply to `CLUSTER BUMPEPOCH`.
    static func epoch(_ epoch: Revision, isRaised: Bool) -> LateReply {
        .text("\(isRaised ? "BUMPED" : "STILL") \(epoch)")
    }
}
