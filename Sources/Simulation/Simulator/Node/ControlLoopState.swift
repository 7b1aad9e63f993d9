// What the runtime's control loop keeps beside its engine.

import ClusterEngine
import DurableLog
import EmberCluster
import NodeDriver

/// The queue of the Raft log's disk, with the rules of `LogWriter`: what comes while the disk works
/// is the next batch.
struct SimLogWriter {
    private(set) var store: NodeStore<SimVolume>
    private var waiting: [StoreTask] = []
    private var underWay: [StoreTask] = []
    /// The store has what is under way, and the disk no room for it.
    var isDiskFull = false

    init(_ store: NodeStore<SimVolume>) { self.store = store }

    var isIdle: Bool { waiting.isEmpty && underWay.isEmpty }
    var canBegin: Bool { underWay.isEmpty && !waiting.isEmpty }

    /// A node takes no messages while it changes its cluster.
    var isAdopting: Bool {
        (waiting + underWay).contains { if case .adopt = $0 { true } else { false } }
    }

    /// - Returns: Whether the disk has no batch.
    mutating func enqueue(_ tasks: [StoreTask]) -> Bool {
        waiting += tasks
        return underWay.isEmpty
    }

    mutating func begin() { underWay = exchange(&waiting, with: []) }

    /// Writes the batch, and returns it. After an error it stays, to be tried again.
    mutating func finish() throws(LogError) -> [StoreTask] {
        try store.perform(isDiskFull ? [] : underWay)
        return exchange(&underWay, with: [])
    }

    /// Drops all that is not written.
    mutating func fail() {
        waiting = []
        underWay = []
    }

    /// The process dies, and its disk comes to some point of what it was asked to do.
    ///
    /// - Parameter armCrash: Called first, if there is anything to write.
    mutating func interrupt(_ armCrash: () -> Void) {
        let tasks = (isDiskFull ? [] : underWay) + waiting
        guard !tasks.isEmpty else { return }
        armCrash()
        try? store.perform(tasks)
    }
}

/// The engine's timer. As in the runtime, one that fires too early only sets another one.
struct SimTimer {
    /// On the node's clock; nil while the timer is not set.
    private var deadline: Instant?
    private var number: UInt64 = 0

    /// - Returns: The number of the new timer; nil if the one that is set fires in time.
    mutating func set(to deadline: Instant) -> UInt64? {
        if let present = self.deadline, present <= deadline { return nil }
        self.deadline = deadline
        number += 1
        return number
    }

    /// - Returns: False for a timer that was replaced or cancelled.
    mutating func fire(_ number: UInt64) -> Bool {
        guard deadline != nil, number == self.number else { return false }
        cancel()
        return true
    }

    mutating func cancel() { deadline = nil }
}

/// The calls of the service layer that the engine has not answered.
struct PendingCalls {
    typealias Answer = UnsafeContinuation<Result<EngineAnswer, ClusterError>, Never>
    /// The begin is on the node's clock.
    typealias Call = (id: CallID, call: EngineCall, answer: Answer, begin: Instant)

    private var calls: [Call] = []
    private var lastID: UInt64 = 0

    var isEmpty: Bool { calls.isEmpty }

    subscript(id: CallID) -> Call? { calls.first { $0.id == id } }

    mutating func add(_ call: EngineCall, _ answer: Answer, at now: Instant) -> CallID {
        lastID += 1
        let id = CallID(rawValue: lastID)
        calls.append((id, call, answer, now))
        return id
    }

    /// Nil if the call was answered before.
    mutating func remove(_ id: CallID) -> Answer? {
        calls.firstIndex { $0.id == id }.map { calls.remove(at: $0).answer }
    }

    mutating func removeAll() -> [Answer] { exchange(&calls, with: []).map(\.answer) }
}
