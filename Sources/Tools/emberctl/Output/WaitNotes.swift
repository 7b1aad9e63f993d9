import Glibc

/// Says on standard error why a command waits. A terminal has a line that changes. A log gets each
/// reason once, unless the wait is short.
struct WaitNotes {
    private static let delay = Duration.seconds(1)

    private let start = ContinuousClock.now
    private var shown: Set<String> = []

    mutating func show(_ reasons: [String]) {
        guard let reason = reasons.first else { return }
        guard !Terminal.isInteractive(STDERR_FILENO) else {
            let more = reasons.count > 1 ? ", and \(reasons.count - 1) more" : ""
            return Terminal.showTransientLine("\("waiting:", .cyan) \(reason)\(more)")
        }
        guard ContinuousClock.now - start >= Self.delay, shown.insert(reason).inserted else {
            return
        }
        Terminal.note("progress: \(reason)")
    }
}
