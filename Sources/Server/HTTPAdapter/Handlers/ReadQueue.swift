import ClusterService
import EmberCluster
import HTTPServer
import Synchronization

/// The requests of one ``PreparedRead`` that run or wait for their turn. Any thread may call it.
///
///     waiting --(turn)--> started --(reply)--> removed
///                            '--(end of the turn)--> overdue --(reply)--> removed
///
/// Requests join a run only while it waits. A run whose requests have all ended is cancelled.
final class ReadQueue: Sendable {
    typealias Work = @Sendable () async throws(Problem) -> HTTPResponse

    /// The runs of a group that have started. With one, a second client would always wait for the
    /// first one's silent node. With many, their questions would keep the other nodes busy.
    static let width = 2

    /// Runs that may wait for the same thing: a silent node, or a quorum. They must not delay the
    /// runs of other groups.
    struct Group: Hashable, Sendable {
        /// The node that has the answer; nil for the requests of other nodes.
        let node: NodeID?
        let consistency: Consistency
    }

    /// Requests with the same key get the same reply.
    private struct Key: Equatable {
        let path: String
        let query: [HTTPRequest.QueryItem]
        let role: AccessRole?
    }

    private struct Run {
        let key: Key
        let task: Task<Result<HTTPResponse, Problem>, Never>
        /// Finishing it starts the run.
        let turn: AsyncStream<Never>.Continuation
        let number: UInt64
        var requestCount = 1
        var isStarted = false
        var isOverdue = false
        /// Nil until the work has begun.
        var turnEnd: ContinuousClock.Instant?
        /// Ends the turn. It exists only if another run has had to wait.
        var timer: Task<Void, any Error>?

        var isWaiting: Bool { !isStarted && requestCount > 0 }
    }

    private struct State {
        /// Oldest first.
        var groups: [Group: [Run]] = [:]
        var lastNumber: UInt64 = 0
    }

    private let executor: (any TaskExecutor)?
    private let turnLength: Duration
    private let state = Mutex(State())

    /// - Parameter turnLength: After this time, a run that has no reply yet makes room for the
    ///   next. Otherwise, without a quorum, each request would wait for the timeouts of all
    ///   requests before it.
    init(on executor: (any TaskExecutor)?, turnLength: Duration = .milliseconds(500)) {
        self.executor = executor
        self.turnLength = turnLength
    }

    /// The requests that have no reply yet.
    var requestCount: Int {
        state.withLock { $0.groups.values.joined().reduce(0) { $0 + $1.requestCount } }
    }

    /// The result of `work`, or of the work of an equal request. It begins after this call.
    func response(
        to request: HTTPRequest, in group: Group, _ work: @escaping Work
    ) async throws(Problem) -> HTTPResponse {
        let key = Key(path: request.path, query: request.queryItems, role: request.role)
        while true {
            let run = join(key, in: group, work)
            startNextRun(in: group)
            let response = try await withTaskCancellationHandler {
                await run.task.value
            } onCancel: {
                leave(run.number, in: group)
            }.get()
            // Another node's refusal names the request that was forwarded, which is the first one.
            let isRefusal = response.contentType == "application/problem+json"
            if run.requestCount == 1 || !isRefusal { return response }
        }
    }

    private func join(_ key: Key, in group: Group, _ work: @escaping Work) -> Run {
        state.withLock { state in
            var runs = state.groups[group] ?? []
            defer { state.groups[group] = runs }
            if let index = runs.firstIndex(where: { $0.isWaiting && $0.key == key }) {
                runs[index].requestCount += 1
                return runs[index]
            }
            state.lastNumber += 1
            runs.append(makeRun(state.lastNumber, key, in: group, work))
            return runs[runs.count - 1]
        }
    }

    private func makeRun(_ number: UInt64, _ key: Key, in group: Group, _ work: @escaping Work)
        -> Run
    {
        let turn = AsyncStream<Never>.makeStream()
        let task = Task<Result<HTTPResponse, Problem>, Never>(executorPreference: executor) {
            defer { self.remove(number, from: group) }
            for await _ in turn.stream {}
            if Task.isCancelled { return .failure(Problem(.deadlineExpired(isRead: true))) }
            self.beginTurn(of: number, in: group)
            do throws(Problem) { return .success(try await work()) } catch {
                return .failure(error)
            }
        }
        return Run(key: key, task: task, turn: turn.continuation, number: number)
    }

    /// Higher roles go first, because `emberctl` reads before it changes something.
    private func startNextRun(in group: Group) {
        let turn: AsyncStream<Never>.Continuation? = state.withLock { state in
            defer { timeTurns(in: group, &state) }
            let runs = state.groups[group] ?? []
            let waiting = runs.indices.filter { runs[$0].isWaiting }
            let highest = waiting.compactMap { runs[$0].key.role }.max()
            guard runs.count(where: { $0.isStarted && !$0.isOverdue }) < Self.width,
                let next = waiting.first(where: { runs[$0].key.role == highest })
            else { return nil }
            state.groups[group]?[next].isStarted = true
            return runs[next].turn
        }
        turn?.finish()
    }

    private func beginTurn(of number: UInt64, in group: Group) {
        state.withLock { state in
            guard let index = state.groups[group]?.firstIndex(where: { $0.number == number })
            else { return }
            state.groups[group]?[index].turnEnd = .now + turnLength
            timeTurns(in: group, &state)
        }
    }

    /// The end of a turn matters only to a run that waits, and a timer costs as much as a small
    /// read. So the runs get their timers when one waits.
    private func timeTurns(in group: Group, _ state: inout State) {
        guard let runs = state.groups[group], runs.contains(where: \.isWaiting) else { return }
        for (index, run) in runs.enumerated() where run.timer == nil {
            guard let end = run.turnEnd else { continue }
            state.groups[group]?[index].timer = Task(executorPreference: executor) {
                [number = run.number] in
                try await Task.sleep(until: end)
                self.endTurn(of: number, in: group)
            }
        }
    }

    private func endTurn(of number: UInt64, in group: Group) {
        state.withLock { state in
            guard let index = state.groups[group]?.firstIndex(where: { $0.number == number })
            else { return }
            state.groups[group]?[index].isOverdue = true
        }
        startNextRun(in: group)
    }

    private func leave(_ number: UInt64, in group: Group) {
        let left: Run? = state.withLock { state in
            guard let index = state.groups[group]?.firstIndex(where: { $0.number == number })
            else { return nil }
            state.groups[group]?[index].requestCount -= 1
            return state.groups[group]?[index]
        }
        if left?.requestCount == 0 { left?.task.cancel() }
    }

    private func remove(_ number: UInt64, from group: Group) {
        let timer = state.withLock { state in
            let runs = state.groups[group] ?? []
            let rest = runs.filter { $0.number != number }
            state.groups[group] = rest.isEmpty ? nil : rest
            return runs.first { $0.number == number }?.timer
        }
        timer?.cancel()
        startNextRun(in: group)
    }
}
