// Gives the archive access to a node's data thread and append-only log (see "The archive" in
// KeyArchive/DESIGN.md). The server and the simulator differ only in the two closures that they
// pass.

package import ArchiveReplay
package import ClusterService
package import EmberCluster
package import KeyArchive
package import RDBFormat

/// A request from the archive to the data thread, with one case for each call of ``PrimaryStream``.
/// The driver calls the completion handler exactly once, even after it has stopped.
package enum ArchiveTask: Sendable {
    package typealias Reply<Value> = @Sendable (Value) -> Void

    case history(Reply<History?>)
    case status(comparedWith: History?, Reply<StreamStatus?>)
    case pauseWrites(UInt64, Duration, Reply<Bool>)
    case markPoint(UInt64, Reply<StreamCut?>)
    case secure(History, Reply<Bool>)
    case write([ImportedKey], WriteRules, History, Reply<Result<WrittenKeys, ArchiveError>>)

    /// Answers the task without running it, with the reply of a node that is not a primary.
    package func dismiss() {
        switch self {
        case .history(let reply): reply(nil)
        case .status(_, let reply): reply(nil)
        case .pauseWrites(_, _, let reply), .secure(_, let reply): reply(false)
        case .markPoint(_, let reply): reply(nil)
        case .write(_, _, _, let reply): reply(.failure(.interrupted("this node is not a primary")))
        }
    }
}

/// Lets the archive read a primary's replication stream, from its ``DataDriver`` and from its
/// append-only log on disk.
package struct DriverStream: PrimaryStream {
    /// A function that reads a range of the replication stream from the append-only log. It has the
    /// contract of ``StreamSource/read(_:from:byteLimit:)``.
    package typealias AppendOnlyLogReader =
        @Sendable (History, _ offset: UInt64, _ byteLimit: Int) async -> [UInt8]?

    private let submit: @Sendable (ArchiveTask) -> Void
    private let appendOnlyLog: AppendOnlyLogReader?

    /// - Parameters:
    ///   - appendOnlyLog: Nil when the keys are in memory only.
    ///   - submit: Hands the task to the data thread, or dismisses it if that has ended.
    package init(
        appendOnlyLog: AppendOnlyLogReader?, submit: @escaping @Sendable (ArchiveTask) -> Void
    ) {
        self.appendOnlyLog = appendOnlyLog
        self.submit = submit
    }

    package var hasAppendOnlyLog: Bool { appendOnlyLog != nil }

    package func history() async -> History? { await ask { .history($0) } }

    package func status(comparedWith history: History?) async -> StreamStatus? {
        await ask { .status(comparedWith: history, $0) }
    }

    package func read(_ history: History, from offset: UInt64, byteLimit: Int) async -> [UInt8]? {
        await appendOnlyLog?(history, offset, byteLimit)
    }

    package func pauseWrites(_ token: UInt64, for duration: Duration) async -> Bool {
        await ask { .pauseWrites(token, duration, $0) }
    }

    package func markPoint(_ token: UInt64) async -> StreamCut? {
        await ask { .markPoint(token, $0) }
    }

    package func secure(_ history: History) async -> Bool { await ask { .secure(history, $0) } }

    package func write(
        _ keys: [ImportedKey], by rules: WriteRules, in history: History
    ) async throws(ArchiveError) -> WrittenKeys {
        try await ask { .write(keys, rules, history, $0) }.get()
    }

    private func ask<Value: Sendable>(
        _ task: (@escaping ArchiveTask.Reply<Value>) -> ArchiveTask
    ) async -> Value {
        await withCheckedContinuation { answer in submit(task { answer.resume(returning: $0) }) }
    }
}
