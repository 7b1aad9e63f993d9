import DequeModule
import Synchronization

/// The last lines of a node's log, for `GET /v1/nodes/{id}/logs`. Any thread may use it.
package final class RecentLog: Sendable {
    package struct Line: Hashable, Sendable {
        /// Counts the lines of this process, from 1.
        package let number: UInt64
        /// Without the line break.
        package let text: String
    }

    private struct State {
        var lines = Deque<Line>()
        var byteCount = 0
        var lastNumber: UInt64 = 0
    }

    /// Many times what a start or a failover logs.
    package static let lineLimit = 2_000
    /// Even with the escapes of JSON, all lines fit into one reply on the bus.
    package static let byteLimit = 512 << 10
    /// A longer line is cut, so that it cannot push out all others.
    package static let lineByteLimit = 4 << 10

    private let state = Mutex(State())

    package init() {}

    /// The oldest first.
    package var lines: [Line] { state.withLock { Array($0.lines) } }

    /// Adds a line in UTF-8, with or without its line break, and drops the oldest to make room.
    package func append(_ line: some Collection<UInt8>) {
        let bytes = line.prefix(Self.lineByteLimit).prefix { $0 != UInt8(ascii: "\n") }
        let text = String(decoding: bytes, as: UTF8.self)
        state.withLock { state in
            state.lastNumber += 1
            state.lines.append(Line(number: state.lastNumber, text: text))
            state.byteCount += text.utf8.count
            while state.lines.count > Self.lineLimit || state.byteCount > Self.byteLimit {
                state.byteCount -= state.lines.removeFirst().text.utf8.count
            }
        }
    }
}
