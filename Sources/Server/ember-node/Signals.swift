// The signals that a node obeys: SIGTERM and SIGINT stop it, and SIGHUP reloads its files.

@preconcurrency import Dispatch
import Glibc

extension AsyncStream<Void> {
    /// Traps the signals, and has an element for each arrival. Those that nobody has read yet
    /// count as one.
    init(signals: Int32...) {
        self.init(bufferingPolicy: .bufferingNewest(1)) { continuation in
            let sources = signals.map { DispatchSource.makeSignalSource(signal: $0) }
            for source in sources {
                source.setEventHandler { continuation.yield() }
                source.activate()
            }
            continuation.onTermination = { _ in sources.forEach { $0.cancel() } }
        }
    }
}

/// The request to stop the node. A repeated signal changes nothing.
struct Shutdown: Sendable {
    /// The signals stay trapped as long as their stream is kept.
    private let requests: AsyncStream<Void>
    private let request: Task<Void, Never>

    init(requests: AsyncStream<Void> = AsyncStream(signals: SIGTERM, SIGINT)) {
        self.requests = requests
        request = Task { await requests.first { true } ?? () }
    }

    /// Returns when the node must stop.
    func wait() async {
        await request.value
    }

    /// Runs work that only waits, and cancels it when the node must stop.
    func interrupting<Result: Sendable>(
        _ work: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        let worker = Task(operation: work)
        Task {
            await wait()
            worker.cancel()
        }
        return try await worker.value
    }
}
