// Files and libcurl block their thread, and a mount that hangs may never give it back. So these
// calls run on threads that nothing else needs, and their callers wait only for a limited time.

import Dispatch
import EmberCluster
import KeyArchive
import Synchronization

/// Runs the blocking calls of one store, several at once.
final class BlockingCalls: Sendable {
    /// One call, as its work sees it.
    final class Call: Sendable {
        fileprivate let abandoned = Atomic(false)
        fileprivate let byteCount: Int

        fileprivate init(byteCount: Int) { self.byteCount = byteCount }

        /// The caller has stopped waiting, so the work should end.
        var isAbandoned: Bool { abandoned.load(ordering: .relaxed) }
    }

    private struct Waiting {
        let call: Call
        let work: @Sendable () -> Void
    }

    private struct State {
        var waiting: [Waiting] = []
        var running: [Call] = []
        var threadCount = 0
    }

    /// A restore reads eight objects ahead, beside the archiver and the leader.
    static let threadLimit = 12
    /// No write begins while calls that hang hold so much memory.
    private static let abandonedByteLimit = 16 << 20

    private let state = Mutex(State())
    private let timeoutError: ArchiveError

    /// - Parameter timeoutText: The clause of the error for a call that takes too long.
    init(timeoutText: String) { timeoutError = .unavailable(timeoutText) }

    /// Returns the result of the work. It throws when the time is over or the task is cancelled,
    /// and work that has begun may go on then.
    ///
    /// - Parameter byteCount: The memory that the work holds.
    func run<Value: Sendable>(
        within limit: Duration, holding byteCount: Int = 0,
        _ work: @escaping @Sendable (Call) throws(ArchiveError) -> Value
    ) async throws(ArchiveError) -> Value {
        let cancelled = ArchiveError.interrupted("the archive request was cancelled")
        guard !Task.isCancelled else { throw cancelled }
        let call = Call(byteCount: byteCount)
        let (results, sink) = AsyncStream.makeStream(of: Result<Value, ArchiveError>.self)
        let timer = DispatchSource.makeTimerSource()
        timer.setEventHandler { [timeoutError] in sink.yield(.failure(timeoutError)) }
        timer.schedule(deadline: .now() + .milliseconds(Int(limit.wholeMilliseconds)))
        timer.activate()
        defer {
            timer.cancel()
            abandon(call)
        }
        try submit(
            Waiting(call: call) {
                let result = Result { () throws(ArchiveError) in try work(call) }
                // First, so that the caller's next call does not take this one for one that hangs.
                self.state.withLock { $0.running.removeAll { $0 === call } }
                sink.yield(result)
            })
        for await result in results { return try result.get() }
        throw cancelled
    }

    private func submit(_ waiting: Waiting) throws(ArchiveError) {
        let needsThread = try state.withLock { state throws(ArchiveError) in
            let held = state.running.filter(\.isAbandoned).reduce(0) { $0 + $1.byteCount }
            if waiting.call.byteCount > 0, held >= Self.abandonedByteLimit { throw timeoutError }
            state.waiting.append(waiting)
            guard state.threadCount < Self.threadLimit else { return false }
            state.threadCount += 1
            return true
        }
        // A serial queue gets a thread beyond the number of processors, unlike a global one.
        if needsThread { DispatchQueue(label: "ember.objects").async { self.drain() } }
    }

    private func abandon(_ call: Call) {
        call.abandoned.store(true, ordering: .relaxed)
        state.withLock { $0.waiting.removeAll { $0.call === call } }
    }

    private func drain() {
        while let next = takeNext() { next.work() }
    }

    private func takeNext() -> Waiting? {
        state.withLock { state in
            guard let next = state.waiting.first else {
                state.threadCount -= 1
                return nil
            }
            state.running.append(next.call)
            return state.waiting.removeFirst()
        }
    }
}
