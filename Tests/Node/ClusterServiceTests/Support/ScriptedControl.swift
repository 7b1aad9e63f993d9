import ClusterEngine
import ClusterService
import EmberCluster
import Synchronization
import WireCodec

/// A control plane with scripted answers. After the last one it applies commands to its own state.
///
/// Its clock moves only by `callDuration` and ``advance(by:)``.
final class ScriptedControl: ControlPlane {
    /// What another node answers; nil if it is silent.
    typealias Peers = @Sendable (NodeID, NodeQuestion) -> Result<NodeAnswer, ClusterError>?

    private struct State {
        var draft: ViewDraft
        var clock = Instant(nanoseconds: 60_000_000_000)
        var answers: [Result<EngineAnswer, ClusterError>] = []
        /// For read indices, which are not among `calls`.
        var reads: [Result<EngineAnswer, ClusterError>] = []
        /// The leader's state, while this node lags behind it.
        var committed: ViewDraft?
        var calls: [EngineCall] = []
        var callDuration: Duration = .zero
        var peers: Peers = { _, _ in nil }
    }

    static let wallTime: Int64 = 1_700_000_000_000

    let published: PublishedState
    private let state: Mutex<State>

    init(
        _ draft: ViewDraft, answers: [Result<EngineAnswer, ClusterError>] = [],
        reads: [Result<EngineAnswer, ClusterError>] = []
    ) {
        published = PublishedState(view: draft.view)
        state = Mutex(State(draft: draft, answers: answers, reads: reads))
    }

    func answerQuestions(with peers: @escaping Peers) { state.withLock { $0.peers = peers } }

    // MARK: ControlPlane

    func now() -> Instant { state.withLock { $0.clock } }

    func wallMilliseconds() -> Int64 { Self.wallTime }

    func randomNumber() -> UInt64 { .random(in: 0 ... .max) }

    func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer {
        if case .forward(.question(let bytes, let node), _) = call {
            let peers = state.withLock { $0.peers }
            guard let question = try? NodeQuestion(wireBytes: bytes),
                let answer = try peers(node, question)?.get()
            else { return .forwarded(.silent) }
            return .forwarded(.answered(.answer(answer.wireBytes)))
        }
        if let committed = state.withLock({ $0.committed.take() }) { publish { $0 = committed } }
        let scripted: Result<EngineAnswer, ClusterError>? = state.withLock { state in
            if call == .readIndex { return state.reads.isEmpty ? nil : state.reads.removeFirst() }
            state.calls.append(call)
            state.clock = state.clock.advanced(by: state.callDuration)
            return state.answers.isEmpty ? nil : state.answers.removeFirst()
        }
        if let scripted { return try scripted.get() }
        switch call {
        case .setReport, .collectReports: return .reports([])
        case .propose(let command): return decide(command)
        case .readIndex: return .readable(state.withLock { $0.draft.applied })
        case .awaitApplied: return .lagging([])
        default: throw .unsupported("the script knows no other node")
        }
    }

    private func decide(_ command: ClusterCommand) -> EngineAnswer {
        change { draft in
            let outcome = draft.apply(command)
            return .applied(outcome, revision: draft.applied)
        }
    }

    // MARK: What tests do to it

    var calls: [EngineCall] { state.withLock { $0.calls } }

    /// The next call fails.
    func fails(with error: ClusterError) { state.withLock { $0.answers.append(.failure(error)) } }

    /// The log has these changes. This node hears of them when it next calls the leader.
    func lag(behind change: (inout ViewDraft) -> Void) {
        var draft = state.withLock { $0.draft }
        change(&draft)
        state.withLock { [draft] in $0.committed = draft }
    }

    func takes(_ duration: Duration) { state.withLock { $0.callDuration = duration } }

    func advance(by duration: Duration) {
        state.withLock { $0.clock = $0.clock.advanced(by: duration) }
        publish { _ in }
    }

    /// Changes what the node knows, and publishes it.
    func publish(_ body: (inout ViewDraft) -> Void) { change(body) }

    private func change<Result>(_ body: (inout ViewDraft) -> Result) -> Result {
        // Under the lock, so that no thread publishes an older view after a newer one.
        state.withLock { state in
            let result = body(&state.draft)
            published.publish(state.draft.view, at: state.clock)
            return result
        }
    }
}

/// Repeats `tick` until `operation` has ended, as the control thread does in a node.
func ticking<Value: Sendable>(
    _ tick: @escaping @Sendable () -> Void,
    during operation: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    let ticker = Task {
        while !Task.isCancelled {
            tick()
            await Task.yield()
        }
    }
    defer { ticker.cancel() }
    return try await operation()
}

struct StubKeys: SlotKeys {
    var totalKeyCount = 0
    var isStalled = false

    func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value? {
        isStalled ? nil : read()
    }

    func describe(_ key: [UInt8], in database: Database?) -> ValueDescription? { nil }
    func load(of slot: HashSlot) -> SlotLoad { SlotLoad() }
    func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (keys: [[UInt8]], next: UInt64)
    { ([], 0) }
}

extension ClusterService {
    init(_ control: ScriptedControl, keyCount: Int = 0) {
        self.init(control: control, keys: StubKeys(totalKeyCount: keyCount))
    }

    /// - Parameter memory: What the nodes with these numbers answer. The others are silent.
    init(_ control: ScriptedControl, keyCount: Int = 0, memory: [Int: NodeMemory]) {
        let all = Dictionary(uniqueKeysWithValues: memory.map { (node($0), $1) })
        let own = all[control.published.view.selfID]
        self.init(control: control, keys: StubKeys(totalKeyCount: keyCount, isStalled: own == nil))
        var usage = NodeUsage()
        usage.memory = own ?? usage.memory
        control.answerQuestions { node, question in
            guard let memory = all[node] else { return nil }
            return .success(question == .boot ? .boot(1) : .memory(memory))
        }
        answerNodes(usage: { [usage] in usage }) { _ in
            ForwardedReply(status: 404)
        }
    }
}

/// One error of each case, for tests that apply to all errors.
let someErrors: [ClusterError] = [
    .invalidArgument(pointer: "/p", message: "m"), .unknownNode(node(8)), .unknownShard(shard(8)),
    .unknownJob("j"), .slotBusy(slot(1), owner: shard(2)), .slotUnassigned(slot(1)), .blocked([]),
    .preconditionFailed(expected: 1, actual: 2), .idempotencyKeyReused("k"),
    .conflictingJob(JobID(high: 1, low: 2)), .joinRefused(.bothHaveSeveralNodes),
    .joining(target: seal.target), .unreachable(address: "h:1"), .noLeader, .outcomeUnknown,
    .overloaded, .notReady("n"), .unsupported("u"), .internal("i"),
]
