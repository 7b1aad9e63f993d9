// The steps of a key job in the store (see "Key jobs" in NodeDriver/DESIGN.md). The job changes
// keys by the commands that a client would send, so replicas, files, migrations, watches and
// waiters see nothing special.

package import EmberCluster
import RESPCodec

/// Visits the keys of one slot after the other for a key job, and gathers the result.
///
/// A key that is in its slot during all steps on that slot is visited exactly once.
package struct KeyJobCursor {
    /// Whether the pattern takes too long. The cursor does not move any more then.
    package private(set) var isExhausted = false
    /// The steps that the pattern has taken so far.
    package private(set) var matcherSteps = 0
    /// Whether a key has been visited since the last ``takeResult()``.
    package private(set) var hasResult = false

    private let request: KeyJobRequest
    private let filter: KeyFilter
    /// Nil between two slots.
    private var position: ScanCursor?
    private var result = KeyJobResult()
    private var analyzer: KeyAnalyzer?

    /// A step holds its partition for at most so many keys: about a tenth of a millisecond.
    private static let stepKeyLimit = 128
    /// A step ends with the key that takes the matcher beyond this: a few milliseconds.
    package static let matcherStepLimit = 1 << 20

    package init(_ request: KeyJobRequest) {
        self.request = request
        filter = KeyFilter(
            pattern: request.pattern, type: request.type.flatMap { ValueType(named: $0.utf8) },
            in: request.database)
        if case .analyze(let options) = request.action { analyzer = KeyAnalyzer(options) }
    }

    /// The slot that was visited in part; nil between two slots.
    package var slot: HashSlot? { position?.slot }

    /// Returns the result since the last call; with ``KeyJobRequest/isCumulative``, that since the
    /// start of the slot.
    package mutating func takeResult() -> KeyJobResult {
        var taken = result
        taken.analysis = analyzer?.analysis
        hasResult = false
        if request.database != nil, let position {
            taken.position = position.position
            if request.isCumulative { return taken }
        }
        result = KeyJobResult()
        if case .analyze(let options) = request.action { analyzer = KeyAnalyzer(options) }
        return taken
    }

    /// Gives up the slot that was visited in part.
    package mutating func leaveSlot() { position = nil }

    /// Visits and changes the next keys of the slot, under one hold of its partition. The caller
    /// has checked that this node serves the slot, and that the slot is not open.
    ///
    /// - Parameter now: Unix milliseconds.
    /// - Returns: The number of visited keys; nil if the store is not ready, or ``isExhausted``.
    package mutating func step(
        in slot: HashSlot, of keyspace: EmbeddedKeyspace<some PartitionAccess>, limit: Int,
        now: Int64
    ) -> Int? {
        precondition(self.slot ?? slot == slot, "slot \(slot) begins before the last one has ended")
        guard keyspace.keyCount(in: slot) > 0 else {
            leaveSlot()
            return 0
        }
        let visits = min(limit, Self.stepKeyLimit)
        let budget = KeyScan.Budget(visits: visits, steps: Self.matcherStepLimit)
        var scan = KeyScan(filter, from: position, only: slot, budget: budget, now: now)
        let stop = keyspace.withUnit(.slot(slot)) { unit -> ScanStop? in
            if request.changesKeys, !unit.takesJobWrites(in: slot) { return .wait }
            var names: [[UInt8]] = []
            let stop = unit.keyspace.advance(&scan, opening: nil) { key in
                count(key)
                if request.changesKeys { names.append(Array(key.name)) }
            }
            change(names, in: slot, by: unit, now: now)
            return stop
        }
        matcherSteps += budget.steps - scan.budget.steps
        if stop == .patternTooSlow { isExhausted = true }
        guard stop == nil || stop == .end else { return nil }
        position = scan.cursor
        let visited = visits - scan.budget.visits
        result.visitedCount += UInt64(visited)
        if visited > 0 { hasResult = true }
        return visited
    }

    private mutating func count(_ key: ScannedKey) {
        result.matchedCount += 1
        result.memoryBytes += UInt64(key.memoryBytes)
        analyzer?.add(key)
        guard result.samples.count < KeyJobResult.sampleLimit else { return }
        // One more byte shows that the name is longer.
        result.samples.append(Array(key.name.prefix(KeyJobResult.sampleByteLimit + 1)))
    }

    private mutating func change(
        _ names: [[UInt8]], in slot: HashSlot, by unit: borrowing KeyspaceUnit, now: Int64
    ) {
        guard !names.isEmpty else { return }
        var words = request.action.command
        var reply = ReplyWriter(capacity: 64)
        for name in names {
            words[1] = name
            reply.removeAll()
            withCommandFrame(words) { frame in
                guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
                let call = KeyspaceCall(id, frame, slot: slot, in: request.database, now: now)
                unit.execute(call, into: &reply)
            }
            precondition(reply.bytes.first == UInt8(ascii: ":"), "\(request.action) was refused")
            if reply.bytes[1] == UInt8(ascii: "1") { result.changedCount += 1 }
        }
    }
}

extension KeyspaceUnit {
    /// `CLIENT PAUSE` stops a job as it stops expiry.
    fileprivate func takesJobWrites(in slot: HashSlot) -> Bool {
        keyspace.withPartition(of: slot) { $0.authority.mayWriteUnasked }
    }
}

extension KeyJobRequest.Action {
    /// The command that changes one key. Its second word is left for the key.
    fileprivate var command: [[UInt8]] {
        let words: [String] =
            switch self {
            case .count, .analyze: []
            case .delete: ["UNLINK", ""]
            case .expire(let time, .ifSooner): ["PEXPIRE", "", "\(time)", "LT"]
            case .expire(let time, .ifNone): ["PEXPIRE", "", "\(time)", "NX"]
            case .expire(let time, .always): ["PEXPIRE", "", "\(time)"]
            }
        return words.map { Array($0.utf8) }
    }
}
