// A call asks the primaries for something that only they know, such as the weights of their slots.
//
// Members of the first feature level would close the stream, so they are not asked. Other versions
// that do not know the question skip it.

package import EmberCluster
import GossipProtocol
import WireCodec

/// Where the answer of this primary goes.
package enum QueryOrigin: Hashable, Sendable {
    /// This node, in the inquiry with this number.
    case own(request: UInt64)
    case peer(request: UInt64, NodeAddress)
}

/// A call that waits for the answers of the primaries.
struct Query: Sendable {
    /// Number of the question.
    let request: UInt64
    let caller: CallID
    let until: Instant
    var awaited: Set<NodeID>
    var answer: PrimaryAnswer
}

extension PrimaryQuestion {
    /// How long the primaries may take. People look at moves again and again.
    fileprivate var timeout: Duration {
        switch self {
        case .weights, .room, .drain: .seconds(3)
        case .moves: .milliseconds(500)
        }
    }
}

extension ClusterEngine {
    /// - Parameter shards: Nil for all that have slots.
    mutating func query(
        _ question: PrimaryQuestion, of shards: Set<ShardID>?, for caller: CallID, at now: Instant
    ) {
        guard state.featureLevel >= .second else {
            return respond(to: caller, .failure(.needs(.second)))
        }
        guard hasRoomForCalls else { return respond(to: caller, .failure(.overloaded)) }
        let request = nextRequestNumber()
        let chosen = state.shards.filter {
            shards?.contains($0.id) ?? !state.slots.slots(of: $0.id).isEmpty
        }
        let primaries = chosen.map(\.primary)
            .filter { $0 == identity.node || gossip.health(of: $0)?.isPresent != false }
        let until = now.advanced(by: question.timeout)
        queries.append(
            Query(
                request: request, caller: caller, until: until, awaited: Set(primaries),
                answer: PrimaryAnswer(to: question)))
        for primary in primaries {
            if primary == identity.node {
                askOwnData(question, for: .own(request: request))
            } else if let address = state.nodes[primary]?.address {
                emit(.request(id: request, .query(question)), to: address)
            }
        }
        scheduleTick(by: until)
        endQueries { $0.awaited.isEmpty }
    }

    /// Passes the question to the data side of this node.
    mutating func askOwnData(_ question: PrimaryQuestion, for origin: QueryOrigin) {
        let shard = state.shards.first { $0.primary == identity.node }
        let slots = shard.map { state.slots.slots(of: $0.id) } ?? SlotSet()
        actions.append(.query(question, of: slots, for: origin))
    }

    /// The answer to ``EngineAction/inquire(_:of:for:)``.
    package mutating func queried(
        _ answer: PrimaryAnswer, for origin: QueryOrigin, at now: Instant
    ) {
        switch origin {
        case .own(let request): primaryAnswered(answer, identity.node, for: request)
        case .peer(let request, let address):
            emit(.reply(id: request, .queried(answer)), to: address)
        }
        markDirty(at: now)
    }

    mutating func primaryAnswered(_ answer: PrimaryAnswer, _ node: NodeID, for request: UInt64) {
        guard let position = queries.firstIndex(where: { $0.request == request }),
            queries[position].awaited.remove(node) != nil
        else { return }
        queries[position].answer.merge(answer)
        endQueries { $0.awaited.isEmpty }
    }

    /// Members that do not answer must not hold up a call for ever.
    mutating func endLateQueries(at now: Instant) { endQueries { $0.until <= now } }

    /// Answers with what has come.
    mutating func endQueries(where isOver: (Query) -> Bool) {
        let ended = queries.filter(isOver)
        guard !ended.isEmpty else { return }
        queries.removeAll(where: isOver)
        for query in ended { respond(to: query.caller, .success(.primaries(query.answer))) }
    }
}
