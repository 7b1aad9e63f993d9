@_spi(Mutants) import EmberCluster
import DequeModule
import RaftConsensus

/// The calls under way, by number.
///
/// There may be ten thousand calls, and an input concerns only a few. So access takes constant
/// time, and the calls that can advance are kept in separate lists. Iteration is ordered by number,
/// so that it is deterministic.
struct PendingCalls: Sendable {
    private var table: [UInt64: PendingCall] = [:]
    /// The call numbers, ascending. The first one is still pending; later ones may have ended.
    private var numbers = Deque<UInt64>()
    private(set) var engineChangeCount = 0
    /// How many of the engine's changes are failovers of each shard.
    private(set) var failoverCounts: [ShardID: Int] = [:]

    /// The calls whose proposals are at an index of this node's log, in the order of its parts.
    private var proposed: [LogIndex: ArraySlice<UInt64>] = [:]
    /// The call that waits for a confirmation of leadership.
    private var reads: [ReadToken: UInt64] = [:]
    /// The calls that are due for another attempt.
    private var woken: [UInt64] = []
    /// Calls that are decided, but whose entries are not yet applied here.
    private var decided: [UInt64] = []

    var count: Int { table.count }
    var isEmpty: Bool { table.isEmpty }

    subscript(id: UInt64) -> PendingCall? {
        get { table[id] }
        _modify { yield &table[id] }
    }

    /// Adds a call. Its number must be higher than all earlier ones.
    mutating func add(_ call: PendingCall) {
        precondition(numbers.last.map { $0 < call.id } ?? true, "call \(call.id) is out of order")
        table[call.id] = call
        numbers.append(call.id)
        if call.isEngineChange { engineChangeCount += 1 }
        if let shard = call.failingShard { failoverCounts[shard, default: 0] += 1 }
    }

    /// Removes the call, and returns it.
    mutating func take(_ id: UInt64) -> PendingCall? {
        guard let call = table.removeValue(forKey: id) else { return nil }
        if call.isEngineChange { engineChangeCount -= 1 }
        if let shard = call.failingShard, let count = failoverCounts[shard] {
            failoverCounts[shard] = count > 1 ? count - 1 : nil
        }
        while let first = numbers.first, table[first] == nil { numbers.removeFirst() }
        if numbers.count > 2 * table.count + 64 { numbers = numbers.filter { table[$0] != nil } }
        return call
    }

    /// The lowest number of a call that is not answered; nil without calls.
    var oldest: UInt64? { numbers.first }

    // MARK: Lists

    mutating func notePosition(_ index: LogIndex, of ids: [UInt64]) { proposed[index] = ids[...] }

    /// Removes and returns the number of the next call whose proposal was appended at the index.
    mutating func takePosition(_ index: LogIndex) -> UInt64? {
        guard !proposed.isEmpty, var ids = proposed.removeValue(forKey: index) else { return nil }
        let id = ids.popFirst()
        if !ids.isEmpty { proposed[index] = ids }
        return id
    }

    mutating func forgetPositions() {
        if Mutant.indexAloneAnswers.isPlanted { return }
        proposed = [:]
    }

    mutating func noteRead(_ token: ReadToken, of id: UInt64) { reads[token] = id }

    mutating func takeRead(_ token: ReadToken) -> UInt64? { reads.removeValue(forKey: token) }

    mutating func wake(_ id: UInt64) { woken.append(id) }

    mutating func takeWoken() -> [UInt64] {
        if woken.isEmpty { return [] }
        defer { woken = [] }
        return woken
    }

    mutating func awaitApplication(of id: UInt64) { decided.append(id) }

    /// Removes and returns the calls whose outcome is known and whose log entry this node has now
    /// applied.
    mutating func takeDecided(upTo applied: LogIndex) -> [UInt64] {
        if decided.isEmpty { return [] }
        var ready: [UInt64] = []
        decided.removeAll { id in
            guard case .decided(_, let index) = table[id]?.stage else { return true }
            if index <= applied { ready.append(id) }
            return index <= applied
        }
        return ready
    }

    /// Stops the process if the lists contradict the table.
    func checkInvariants() {
        precondition(
            numbers.count(where: { table[$0] != nil }) == table.count,
            "\(table.count) calls, \(numbers.count) numbers")
        precondition(
            engineChangeCount == table.values.count(where: \.isEngineChange),
            "\(engineChangeCount) changes of the engine are counted")
        precondition(
            failoverCounts
                == Dictionary(grouping: compactMap(\.failingShard)) { $0 }.mapValues(\.count),
            "the failovers of \(failoverCounts.count) shards are counted")
        for (id, call) in table {
            precondition(call.id == id, "call \(call.id) stands under \(id)")
            if case .decided(_, let index) = call.stage {
                precondition(decided.contains(id), "nobody waits for \(index) with call \(id)")
            }
        }
    }
}

extension PendingCalls: Sequence {
    func makeIterator() -> some IteratorProtocol<PendingCall> {
        numbers.lazy.compactMap { table[$0] }.makeIterator()
    }
}

extension PendingCall {
    /// The shard to which the engine gives another primary with this call.
    fileprivate var failingShard: ShardID? {
        guard origin == .engine, case .change(.failOver(let failover)) = request else { return nil }
        return failover.shard
    }
}
