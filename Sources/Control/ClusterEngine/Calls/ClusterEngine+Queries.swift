// A call asks the primaries for something that only they know, such as the weights of their slots.
//
// Versions that do not know the question skip it.

package import EmberCluster
import GossipProtocol
import WireCodec

/// Where the answer of this primary goes.
package enum QueryOrigin: Hashable, Sendable {
    /// This node, in the query with this number.
    case own(request: UInt64)
    case peer(request: UInt64, NodeAddress)
}

extension PrimaryQuestion {
    /// How long the primaries may take. Operators poll the progress of moves often.
    fileprivate var timeout: Duration {
        switch self {
        case .weights, .room, .drain, .statistics, .preview: .seconds(3)
        case .moves: .milliseconds(500)
        }
    }
}

extension ClusterEngine {
    /// - Parameter shards: Nil for all that have slots.
    mutating func query(
        _ question: PrimaryQuestion, of shards: Set<ShardID>?, for caller: CallID, at now: Instant
    ) {
        guard hasRoomForCalls else { return outbox.answer(caller, .failure(.overloaded)) }
        let request = local.nextRequestID()
        let chosen = state.shards.filter {
            shards?.contains($0.id) ?? !state.slots.slots(of: $0.id).isEmpty
        }
        let primaries = chosen.map(\.primary)
            .filter { $0 == local.id || gossip.health(of: $0)?.isPresent != false }
        let until = now.advanced(by: question.timeout)
        queries.add(
            QueryBook.Query(
                id: request, caller: caller, deadline: until, awaited: Set(primaries),
                answer: PrimaryAnswer(to: question)))
        for primary in primaries {
            if primary == local.id {
                askOwnData(question, for: .own(request: request))
            } else {
                outbox.ask(.query(question), as: request, to: state.nodes[primary]?.address)
            }
        }
        clock.wake(by: until)
        endQueries()
    }

    /// Passes the question to the data side of this node.
    mutating func askOwnData(_ question: PrimaryQuestion, for origin: QueryOrigin) {
        let shard = state.shards.first { $0.primary == local.id }
        let slots = shard.map { state.slots.slots(of: $0.id) } ?? SlotSet()
        outbox.add(.query(question, of: slots, for: origin))
    }

    /// The answer to ``EngineAction/query(_:of:for:)``.
    package mutating func queried(
        _ answer: PrimaryAnswer, for origin: QueryOrigin, at now: Instant
    ) {
        switch origin {
        case .own(let request): primaryAnswered(request, by: local.id, with: answer)
        case .peer(let request, let address):
            outbox.send(.reply(id: request, .queried(answer)), to: address)
        }
        clock.markDirty(at: now)
    }

    mutating func primaryAnswered(_ request: UInt64, by node: NodeID, with answer: PrimaryAnswer) {
        queries.answered(request, by: node, with: answer)
        endQueries()
    }

    /// Answers the complete queries. Late ones get what has come: members that do not answer must
    /// not hold up a call for ever.
    mutating func endQueries(lateAt time: Instant? = nil) {
        for query in queries.takeEnded(lateAt: time) {
            outbox.answer(query.caller, .success(.primaries(query.answer)))
        }
    }
}
