package import EmberCluster
import Synchronization

/// A ``MessageRouter`` shared by the I/O threads and the thread of the message links.
///
/// Owner: the mutex. No callback runs under it.
package final class MessageRelay: Sendable {
    /// Gives messages to this node's subscribers, and returns whether those can take more at once.
    package typealias Receiver = @Sendable (MessageBatch) -> Bool

    private struct State {
        var router = MessageRouter()
        var waits: [(number: Int, answer: @Sendable () -> Void)] = []
        var wake: (@Sendable () -> Void)?
        var isPollDue = false
        var receiver: Receiver?

        /// Asks for a poll. Returns the function that wakes the links' thread; nil if it is already
        /// awake.
        mutating func requestPoll() -> (@Sendable () -> Void)? {
            defer { isPollDue = true }
            return isPollDue ? nil : wake
        }
    }

    private let state = Mutex(State())

    package init() {}

    package var totals: MessageTotals { state.withLock { $0.router.totals } }

    package func checkInvariants() { state.withLock { $0.router.checkInvariants() } }

    // MARK: The threads of clients

    package func deliver(to receiver: @escaping Receiver) {
        state.withLock { $0.receiver = receiver }
    }

    /// Announces or withdraws a topic. Calls for one topic must alternate between the two.
    package func change(_ topic: Topic, isWanted: Bool) {
        let wake = state.withLock { state in
            isWanted ? state.router.subscribe(to: topic) : state.router.unsubscribe(from: topic)
            return state.router.hasPeers ? state.requestPoll() : nil
        }
        wake?()
    }

    /// Calls `answer` once the reachable nodes know this node's subscriptions, or after a timeout.
    ///
    /// - Returns: False if there is no need to wait. The answer is not called then.
    package func awaitAnnouncement(
        at now: Instant, then answer: @escaping @Sendable () -> Void
    ) -> Bool {
        var wake: (@Sendable () -> Void)?
        defer { wake?() }
        return state.withLock { state in
            guard let number = state.router.awaitAnnouncement(at: now) else { return false }
            state.waits.append((number, answer))
            wake = state.requestPoll()
            return true
        }
    }

    package func publish(_ message: Message, within budget: inout PatternBudget) -> Forwarding {
        var wake: (@Sendable () -> Void)?
        defer { wake?() }
        return state.withLock { state in
            let outcome = state.router.publish(message, within: &budget)
            if outcome != .unwanted { wake = state.requestPoll() }
            return outcome
        }
    }

    // MARK: The thread of the links

    /// Registers the function that makes the links' thread call ``poll(at:isWritable:)``.
    package func onWork(_ wake: @escaping @Sendable () -> Void) {
        state.withLock {
            $0.wake = wake
            $0.isPollDue = false
        }
    }

    package func follow(_ peers: [MessagePeer]) { state.withLock { $0.router.follow(peers) } }

    package func accept(from node: NodeID) -> MessageLink? {
        state.withLock { $0.router.accept(from: node) }
    }

    /// Delivers the messages received on a link, and returns whether the subscribers can take more.
    package func receive(_ bytes: [UInt8], on link: MessageLink, at now: Instant) -> Bool {
        let (batch, receiver) = state.withLock {
            ($0.router.receive(bytes, on: link, at: now), $0.receiver)
        }
        return batch.bytes.isEmpty || receiver?(batch) != false
    }

    package func closed(_ link: MessageLink, at now: Instant) {
        state.withLock { $0.router.closed(link, at: now) }
    }

    /// Polls the router, and answers the subscriptions that were waiting for other nodes. The
    /// caller carries out the remaining actions.
    package func poll(
        at now: Instant, isWritable: (MessageLink) -> Bool
    ) -> (actions: [MessageAction], next: Instant) {
        var answers: [@Sendable () -> Void] = []
        defer { for answer in answers { answer() } }
        return state.withLock { state in
            state.isPollDue = false
            let output = state.router.poll(at: now, isWritable: isWritable)
            for case .confirm(let last) in output.actions {
                answers = state.waits.prefix { $0.number <= last }.map { $0.answer }
                state.waits.removeFirst(answers.count)
            }
            return output
        }
    }
}
