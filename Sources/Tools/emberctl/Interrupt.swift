import EmberCluster
import Glibc
import Synchronization

private let wasInterrupted = Atomic(false)

/// Ctrl-C. It ends the program at once, except inside ``catching(_:)``.
enum Interrupt {
    /// Runs the body. SIGINT or SIGTERM makes its requests and pauses throw an error with the
    /// status `interrupted`. A second signal ends the program.
    static func catching<T>(_ body: () throws -> T) rethrows -> T {
        // The handler must not be the first to use the global.
        _ = isPending
        let handler: @convention(c) (Int32) -> Void = { number in
            wasInterrupted.store(true, ordering: .relaxed)
            signal(number, SIG_DFL)
        }
        let former = [SIGINT, SIGTERM].map { ($0, signal($0, handler)) }
        defer { for (number, handler) in former { signal(number, handler) } }
        return try body()
    }

    static var isPending: Bool { wasInterrupted.load(ordering: .relaxed) }

    /// Lets requests work again, for a command that cleans up after Ctrl-C.
    static func reset() { wasInterrupted.store(false, ordering: .relaxed) }

    static func check() throws {
        if isPending { throw CommandError(.interrupted) }
    }

    /// Sleeps, and throws when it is interrupted.
    static func sleep(_ duration: Duration) throws {
        let end = ContinuousClock.now + duration
        while ContinuousClock.now < end {
            try check()
            let left = (end - ContinuousClock.now).milliseconds
            usleep(UInt32(min(max(left, 1), 50)) * 1_000)
        }
        try check()
    }
}

extension Duration {
    var milliseconds: Int { Int(wholeMilliseconds) }
}
