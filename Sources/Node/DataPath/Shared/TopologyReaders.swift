package import ClusterEngine
import Synchronization

/// Tracks which version of the topology each I/O thread is using.
///
/// A thread refreshes its gate between two batches of commands. So when the topology changes, some
/// threads still use the former one for a while. Slots that the change takes from this node may be
/// given to another node only when every thread has seen it.
package final class TopologyReaders: Sendable {
    /// Names one thread.
    package struct ID: Hashable, Sendable { fileprivate let rawValue: Int }

    private struct Reader {
        let id: ID
        /// Makes the thread reload its lease and routing soon, even if no client sends commands.
        let wake: @Sendable () -> Void
        /// The version of the routing that the thread uses.
        var seen: UInt64 = 0
    }

    private struct Round {
        let number: Int
        var missing: [ID]
        let done: @Sendable () -> Void
    }

    private struct State {
        var readers: [Reader] = []
        var lastID = 0
        /// Topologies that a thread may still use, each with its first routing generation.
        var published: [(version: TopologyVersion, generation: UInt64)]
        var caughtUp: @Sendable () -> Void = {}
        /// Callers that wait until every thread has reloaded its lease and routing.
        var rounds: [Round] = []
        var lastRound = 0

        /// The position in `published` of the topology that the slowest thread uses.
        var oldest: Int {
            guard let seen = readers.map(\.seen).min() else { return published.count - 1 }
            return published.lastIndex { $0.generation <= seen } ?? 0
        }
    }

    private let state: Mutex<State>

    init(_ version: TopologyVersion, generation: UInt64) {
        state = Mutex(State(published: [(version, generation)]))
    }

    /// The topology that the slowest thread uses; the latest one if there is no thread.
    package var oldest: TopologyVersion { state.withLock { $0.published[$0.oldest].version } }

    /// Calls `notify` whenever all threads use the latest topology again.
    package func whenCaughtUp(_ notify: @escaping @Sendable () -> Void) {
        state.withLock { $0.caughtUp = notify }
    }

    // MARK: Threads

    /// Adds a thread that has not read the routing yet. `wake` is called under a lock, so it
    /// must only schedule work.
    package func add(wake: @escaping @Sendable () -> Void) -> ID {
        state.withLock { state in
            state.lastID += 1
            let id = ID(rawValue: state.lastID)
            state.readers.append(Reader(id: id, wake: wake))
            return id
        }
    }

    /// Forgets all threads after they have ended. None of them is woken after this returns.
    package func removeAll() {
        let rounds = state.withLock { state in
            defer {
                state.readers = []
                state.rounds = []
            }
            return state.rounds
        }
        for round in rounds { round.done() }
    }

    // MARK: Rounds

    /// Wakes every thread, and calls `done` once each has reloaded its lease and routing. From then
    /// on no thread executes commands under an earlier routing or lease.
    package func whenAllHaveRefreshed(_ done: @escaping @Sendable () -> Void) {
        let isAlone = state.withLock { state in
            guard !state.readers.isEmpty else { return true }
            state.lastRound += 1
            state.rounds.append(
                Round(number: state.lastRound, missing: state.readers.map(\.id), done: done))
            for reader in state.readers { reader.wake() }
            return false
        }
        if isAlone { done() }
    }

    /// The number of the latest ``whenAllHaveRefreshed(_:)`` request. A thread reads it before a
    /// refresh, and passes it to ``acknowledge(by:in:)`` afterwards.
    package var round: Int { state.withLock { $0.lastRound } }

    /// Records that the thread has reloaded its lease and routing, as request `number` has asked.
    package func acknowledge(by id: ID, in number: Int) {
        let done = state.withLock { state in
            precondition(number <= state.lastRound, "round \(number) has not begun")
            for index in state.rounds.indices where state.rounds[index].number <= number {
                state.rounds[index].missing.removeAll { $0 == id }
            }
            defer { state.rounds.removeAll(where: \.missing.isEmpty) }
            return state.rounds.filter(\.missing.isEmpty)
        }
        for round in done { round.done() }
    }

    /// Records that the thread now uses this version of the routing.
    package func saw(_ generation: UInt64, by id: ID) {
        let notify: (@Sendable () -> Void)? = state.withLock { state in
            let before = state.oldest
            guard let position = state.readers.firstIndex(where: { $0.id == id }) else {
                return nil
            }
            precondition(
                state.readers[position].seen <= generation,
                "generation \(generation) after \(state.readers[position].seen)")
            state.readers[position].seen = generation
            let oldest = state.oldest
            state.published.removeFirst(oldest)
            return oldest > before && state.published.count == 1 ? state.caughtUp : nil
        }
        notify?()
    }

    // MARK: The control thread

    /// A new routing is published. If its topology is new too, every thread is woken.
    func published(_ version: TopologyVersion, as generation: UInt64) {
        state.withLock { state in
            let last = state.published[state.published.count - 1]
            precondition(last.generation < generation, "\(generation) after \(last.generation)")
            guard last.version != version else { return }
            state.published.append((version, generation))
            state.published.removeFirst(state.oldest)
            for reader in state.readers { reader.wake() }
        }
    }
}
