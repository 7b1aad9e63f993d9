import Synchronization

/// A counter of changes that tasks can wait for. Any thread may use it.
package final class ChangeSignal: Sendable {
    private struct State {
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastWaiter: UInt64 = 0
        var isClosed = false
    }

    private let state = Mutex(State())
    private let changes = Atomic<UInt64>(1)

    /// The change counter, which is never 0. Read it before the data that it tracks, so that no
    /// change is missed.
    package var generation: UInt64 { changes.load(ordering: .acquiring) }

    /// Increments the counter without waking the waiters. Call ``resumeAll()`` afterwards.
    func advance() { changes.wrappingAdd(1, ordering: .releasing) }

    /// Announces that there will be no more changes, and wakes all waiters.
    func close() {
        state.withLock { $0.isClosed = true }
        resumeAll()
    }

    /// Waits until the change counter has moved past the value `generation`.
    ///
    /// - Returns: False if there will be none: the task is cancelled, or the node stops.
    package func wait(after generation: UInt64) async -> Bool {
        let id = state.withLock { state in
            state.lastWaiter += 1
            return state.lastWaiter
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isReady = state.withLock { state in
                    if state.isClosed || self.generation > generation || Task.isCancelled {
                        return true
                    }
                    state.waiters[id] = continuation
                    return false
                }
                if isReady { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.waiters.removeValue(forKey: id) }?.resume()
        }
        return !Task.isCancelled && state.withLock { !$0.isClosed }
    }

    func resumeAll() {
        let waiters = state.withLock { state in
            defer { state.waiters = [:] }
            return state.waiters
        }
        for waiter in waiters.values { waiter.resume() }
    }
}

/// Runs the operation and returns its result. If the timeout expires first, it cancels the
/// operation and returns nil.
package func withTimeout<Value: Sendable>(
    _ timeout: Duration, _ operation: @escaping @Sendable () async -> Value
) async -> Value? {
    await withTaskGroup(of: Value?.self) { group in
        group.addTask { await operation() }
        group.addTask {
            try? await Task.sleep(for: timeout)
            return nil
        }
        defer { group.cancelAll() }
        return await group.next() ?? nil
    }
}
