import Logging
import Synchronization
import Testing

@testable import NodeRuntime

@Suite struct UnsavedOrphansTests {
    private final class Tally: Sendable {
        let errors = Mutex(0)

        var count: Int { errors.withLock { $0 } }
    }

    private struct ErrorCounter: LogHandler {
        let tally: Tally
        var metadata = Logger.Metadata()
        var logLevel = Logger.Level.error

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { tally.errors.withLock { $0 += 1 } }
    }

    @Test(arguments: [false, true])
    func `keys that the disk refuses are logged once, and again at a stop`(areSaved: Bool) {
        let tally = Tally()
        let log = Logger(label: "test") { _ in ErrorCounter(tally: tally) }
        let orphans = UnsavedOrphans(log: log)
        for hasFailed in [false, true, true] { orphans.recordAttempt(hasFailed: hasFailed) }
        #expect(tally.count == 1)
        orphans.recordAttempt(hasFailed: !areSaved)
        #expect(orphans.hasLastAttemptFailed != areSaved)
        orphans.recordStop()
        #expect(tally.count == (areSaved ? 1 : 2))
    }
}
