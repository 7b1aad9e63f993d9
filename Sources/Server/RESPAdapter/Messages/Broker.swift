import DataPath
import Logging
import Synchronization

/// The steps for patterns that the messages of one request have left. Each search has its own, so
/// a script counts the same subscribers that get its messages later.
struct PublishBudgets {
    fileprivate var counting: PatternBudget
    fileprivate var delivering: PatternBudget
    fileprivate var forwarding: PatternBudget

    init(steps: Int) {
        let budget = PatternBudget(steps: steps)
        counting = budget
        delivering = budget
        forwarding = budget
    }

    /// Whether a message may have missed subscribers.
    var hasSkippedPatterns: Bool { delivering.hasSkippedPatterns }
}

/// The subscriptions of this node's clients, and the delivery of messages to them (see "Messages"
/// in DataPath/DESIGN.md).
///
/// Owner: the mutex. A message enters all buffers under it, so the subscribers of one node see all
/// messages in one order. The locks of the relay and of the buffers are taken after it.
final class Broker: Sendable {
    struct Receipt {
        /// Subscriptions on this node that have got the message.
        var receiverCount = 0
        /// Whether messages pile up, so that the publisher should slow down.
        var isCongested = false
    }

    private struct State {
        var subscribers = TopicTable<[PushBuffer]>()
        /// The sum of the costs of all subscriptions.
        var cost = 0
    }

    /// Distinct patterns on one node. Each `PUBLISH` in the cluster is compared with all of them.
    static let patternLimit = 100_000
    /// Bytes that wait for an I/O thread in one buffer, from which publishers slow down. A client
    /// that does not read has no part in them.
    private static let congestionByteCount = 1 << 20
    /// The steps for the patterns of messages that arrive at once. Lower: a flood misses patterns.
    /// Higher: it delays the links of all nodes.
    private static let batchSteps = 8 * PatternBudget.usualSteps

    /// Nil if no message comes from another node, or goes to one.
    let relay: MessageRelay?
    /// Connections with subscriptions.
    let clientCount = Atomic<Int>(0)
    private let limits: PushLimits
    private let state = Mutex(State())

    init(_ relay: MessageRelay?, limits: PushLimits, logger: Logger) {
        self.relay = relay
        self.limits = limits
        relay?.deliver { [weak self] batch in
            guard let self else { return true }
            var isCongested = false
            var budget = PatternBudget(steps: Self.batchSteps)
            batch.forEach { message in
                let receipt = budget.spend(atMost: PatternBudget.usualSteps) {
                    self.deliver(message, within: &$0)
                }
                if receipt.isCongested { isCongested = true }
            }
            if budget.hasSkippedPatterns {
                logger.warning(
                    """
                    pub/sub messages from other nodes dropped: pattern matching takes too long; \
                    use fewer or simpler PSUBSCRIBE patterns
                    """)
            }
            return !isCongested
        }
    }

    /// Whether no client of this node has a subscription.
    var isEmpty: Bool { clientCount.load(ordering: .relaxed) == 0 }

    // MARK: Messages

    /// Delivers the message here, and forwards it to the nodes that want it. No partition may be
    /// held.
    func publish(_ message: Message, within budgets: inout PublishBudgets) -> Receipt {
        var receipt = deliver(message, within: &budgets.delivering)
        let forwarding = relay?.publish(message, within: &budgets.forwarding)
        if forwarding == .congested { receipt.isCongested = true }
        return receipt
    }

    /// The ``Receipt/receiverCount`` that the message would have now.
    func receiverCount(of message: Message, within budgets: inout PublishBudgets) -> Int {
        var count = 0
        state.withLock { state in
            _ = state.subscribers.forEachMatch(of: message, within: &budgets.counting) {
                count += $0.value.count
            }
        }
        return count
    }

    /// Delivers the message on this node only, as for keyspace notifications.
    func deliver(_ message: Message, within budget: inout PatternBudget) -> Receipt {
        var receipt = Receipt()
        guard !isEmpty else { return receipt }
        state.withLock { state in
            var encoded: PushMessage?
            state.subscribers.forEachMatch(of: message, within: &budget) { entry in
                var push = encoded.take() ?? PushMessage(message)
                defer { encoded = push }
                push.address(to: entry.topic)
                for buffer in entry.value where buffer.append(&push) >= Self.congestionByteCount {
                    receipt.isCongested = true
                }
                receipt.receiverCount += entry.value.count
            }
        }
        if receipt.receiverCount > 0, limits.isCongested { receipt.isCongested = true }
        return receipt
    }

    // MARK: Subscriptions

    /// Adds all subscriptions, or none. The topics are distinct, and new to the subscriber.
    func subscribe(_ subscriber: PushBuffer, to topics: [Topic]) throws(CommandError) {
        let cost = topics.reduce(0) { $0 + $1.cost }
        let refusal = state.withLock { state -> String? in
            guard state.cost + cost <= Topic.totalCostLimit else {
                return """
                    ERR the subscriptions on this node have reached their memory limit of \
                    \(Topic.totalCostLimit >> 20) MiB; unsubscribe from unused channels, or use \
                    another node
                    """
            }
            let patterns = topics.count { $0.kind == .pattern && state.subscribers[$0] == nil }
            guard state.subscribers.count(of: .pattern) + patterns <= Self.patternLimit else {
                return "ERR a node allows at most \(Self.patternLimit) subscribed patterns"
            }
            state.cost += cost
            for topic in topics where state.subscribers.add(subscriber, to: topic) {
                relay?.change(topic, isWanted: true)
            }
            return nil
        }
        if let refusal { throw .line(refusal) }
    }

    /// The subscriber must have the topic. It gets no message for it after this call.
    func unsubscribe(_ subscriber: PushBuffer, from topic: Topic) {
        state.withLock { state in
            state.cost -= topic.cost
            let wasLast = state.subscribers.removeMember(of: topic) { $0 === subscriber }
            if wasLast { relay?.change(topic, isWanted: false) }
        }
    }

    // MARK: Queries

    func topicCount(of kind: Topic.Kind) -> Int {
        state.withLock { $0.subscribers.count(of: kind) }
    }

    func names(of kind: Topic.Kind) -> [[UInt8]] {
        state.withLock { $0.subscribers.entries(of: kind).map(\.topic.name) }
    }

    func subscriberCount(of topic: Topic) -> Int {
        state.withLock { $0.subscribers[topic]?.count ?? 0 }
    }
}
