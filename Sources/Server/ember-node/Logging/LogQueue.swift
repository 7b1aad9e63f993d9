// A separate thread writes the log. A full pipe (a stuck log collector, a paused `less`) blocks its
// writer, and the control thread must go on sending heartbeats.

import EmberCluster
import Glibc
import HTTPAdapter
import HostSystem
import NodeRuntime
import Synchronization

/// A queue of log lines for standard error.
///
/// Lines that do not fit are dropped and counted. The count is logged when there is room again.
/// Repetitions of a line are counted too. Their number is logged before the next different line, or
/// after some seconds.
final class LogQueue: Sendable {
    private struct State {
        var bytes: [UInt8] = []
        var isWriting = false
        var droppedCount = 0
        /// The last line without its time, and the number of its repetitions.
        var last = ""
        var repeatCount = 0
    }

    /// Room for several thousand lines: more than a start or a failover logs.
    private static let byteLimit = 1 << 20
    /// Seconds after which repetitions are logged, even if no other line comes.
    private static let repeatInterval = 10

    let format: LogFormat
    /// Number of dropped lines since the start.
    let droppedTotal = Atomic<Int>(0)
    /// It also has the lines that were dropped.
    let recent = RecentLog()
    private let descriptor: Int32
    private let state = Mutex(State())
    private let wake = WakeSignal()

    init(descriptor: Int32 = STDERR_FILENO, format: LogFormat) {
        self.descriptor = descriptor
        self.format = format
        // The thread ends with the process.
        pthread_detach(startThread { self.run() })
    }

    /// - Parameter text: The line without its time; `time` is written before it.
    func append(_ text: String, after time: String) {
        let isNew = state.withLock { state in
            if text == state.last {
                state.repeatCount += 1
                return state.repeatCount == 1
            }
            logRepeats(&state)
            state.last = text
            recent.append((time + text).utf8)
            if state.bytes.count + text.utf8.count > Self.byteLimit {
                state.droppedCount += 1
                droppedTotal.add(1, ordering: .relaxed)
                return false
            }
            state.bytes += time.utf8
            state.bytes += text.utf8
            return true
        }
        if isNew { wake.post() }
    }

    /// Waits until all lines are written, or until the limit has passed because nothing reads them.
    func drain(atMost limit: Duration = .seconds(1)) {
        let end = NodeClock.now().advanced(by: limit)
        state.withLock { logRepeats(&$0) }
        wake.post()
        while state.withLock({ !$0.bytes.isEmpty || $0.isWriting }), NodeClock.now() < end {
            usleep(500)
        }
    }

    // MARK: The thread

    private func run() {
        while true {
            let isRepeating = state.withLock { $0.repeatCount > 0 }
            if !wake.wait(atMost: isRepeating ? .seconds(Self.repeatInterval) : nil) {
                state.withLock { logRepeats(&$0) }
            }
            while let bytes = take() { write(bytes) }
        }
    }

    private func take() -> [UInt8]? {
        state.withLock { state in
            state.isWriting = !state.bytes.isEmpty
            guard state.isWriting else { return nil }
            if state.droppedCount > 0 {
                state.bytes += notice(
                    "log lines dropped because the log output was blocked", state.droppedCount)
                state.droppedCount = 0
            }
            defer { state.bytes = [] }
            return state.bytes
        }
    }

    private func write(_ bytes: [UInt8]) {
        var start = 0
        while start < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.write(descriptor, $0.baseAddress! + start, $0.count - start)
            }
            if count > 0 {
                start += count
            } else if errno == EAGAIN {
                var pipe = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                poll(&pipe, 1, -1)
            } else if errno != EINTR {
                // A log without a reader must not stop the node.
                return
            }
        }
    }

    // MARK: Notices

    private func logRepeats(_ state: inout State) {
        guard state.repeatCount > 0 else { return }
        let line = notice("last message repeated", state.repeatCount)
        recent.append(line)
        state.bytes += line
        state.repeatCount = 0
    }

    private func notice(_ message: String, _ count: Int) -> [UInt8] {
        let time = RFC3339.string(milliseconds: NodeClock.wallMilliseconds())
        return switch format {
        case .text: Array("\(time) notice \(message) times=\(count)\n".utf8)
        case .json:
            Array(
                #"{"time":"\#(time)","level":"notice","message":"\#(message)","times":\#(count)}"#
                    .utf8) + [UInt8(ascii: "\n")]
        }
    }
}
