internal import EmberCluster
internal import HostSystem
internal import Synchronization

/// The open streams of a server.
final class HTTPStreams: Sendable {
    private struct State {
        var streams: [ObjectIdentifier: HTTPStream] = [:]
        /// The server stops, so no stream without an end may begin.
        var isEnding = false
        /// The grace is over, so no stream may begin.
        var isClosed = false
    }

    private let state = Mutex(State())
    private let heartbeatInterval: Duration
    /// Connections that are suspended because their stream has nothing to send.
    let suspendedCount = Atomic<Int>(0)

    init(_ configuration: HTTPServerConfiguration) {
        heartbeatInterval = configuration.heartbeatInterval
    }

    var count: Int { state.withLock { $0.streams.count } }

    /// - Returns: Why the stream may not begin; nil if it may.
    func admit(_ stream: HTTPStream) -> HTTPRefusal? {
        state.withLock { state in
            if state.isClosed || (state.isEnding && stream.isEndless) {
                return .shuttingDown(isRead: true, wasStarted: false)
            }
            state.streams[ObjectIdentifier(stream)] = stream
            return nil
        }
    }

    func remove(_ stream: HTTPStream) {
        // The stream dies outside the lock: it may be the last owner of a task.
        let removed = state.withLock { $0.streams.removeValue(forKey: ObjectIdentifier(stream)) }
        _ = removed
    }

    /// Called about once a second.
    func beat(at now: Instant) {
        for stream in all { stream.beat(at: now, every: heartbeatInterval) }
    }

    func endEndless() {
        state.withLock { $0.isEnding = true }
        for stream in all where stream.isEndless { stream.finish() }
    }

    func cutAll() {
        state.withLock { $0.isClosed = true }
        for stream in all { stream.cut() }
    }

    var all: [HTTPStream] { state.withLock { Array($0.streams.values) } }
}
