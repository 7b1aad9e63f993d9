import Glibc

/// Every target for its part of the time, several at once. The time is turned into numbers of
/// cases, so that a seed means the same cases on a fast machine and on a slow one.
struct Campaign {
    /// Findings of one target after which it is left alone.
    private static let findingLimit = 3

    let targets: [any FuzzTarget.Type]
    let seconds: Double
    let seed: UInt64
    let jobs: Int

    /// What one target came to.
    private struct Tally {
        let target: any FuzzTarget.Type
        /// The cases that are left.
        var cases: Range<UInt64>
        /// Seconds that its cases have taken.
        var time = 0.0
        var count: UInt64 = 0
        var peak = 0
        var findings = 0
    }

    /// - Returns: Whether nothing was found.
    func run() -> Bool {
        print("seed \(seed)")
        let weights = targets.reduce(0) { $0 + $1.weight }
        // The longest first, so that the others fill what is left beside it.
        var waiting = targets.sorted { $0.weight > $1.weight }.map { target in
            let share = min(seconds, seconds * Double(jobs * target.weight) / Double(weights))
            let rate = target.casesPerSecond / Double(Sanitizer.slowdown)
            let count = UInt64(min((share * rate).rounded(.up), 0x1p31))
            return Tally(target: target, cases: seed << 32..<(seed << 32 + count))
        }
        var running: [(child: Child, tally: Tally, begun: Double)] = []
        var isClean = true
        while !waiting.isEmpty || !running.isEmpty {
            while running.count < jobs, !waiting.isEmpty {
                let tally = waiting.removeFirst()
                running.append((Child(tally.target, cases: tally.cases), tally, monotonicSeconds()))
            }
            guard let ended = running.firstIndex(where: { !$0.child.isRunning }) else {
                usleep(20_000)
                continue
            }
            var (child, tally, begun) = running.remove(at: ended)
            tally.time += monotonicSeconds() - begun
            if !note(child, &tally) { isClean = false }
            if !tally.cases.isEmpty, tally.findings < Self.findingLimit {
                waiting.insert(tally, at: 0)
            } else {
                isClean = report(tally) && isClean
            }
        }
        return isClean
    }

    /// - Returns: Whether the child found nothing.
    private func note(_ child: Child, _ tally: inout Tally) -> Bool {
        let (end, number, count, peak) = child.end()
        tally.count += count
        tally.peak = max(tally.peak, peak)
        tally.cases = tally.cases.clamped(to: number + 1..<UInt64.max)
        let what: String
        switch end {
        case .finished: return true
        case .flaw: what = "is wrong"
        case .crash(SIGALRM):
            what = "takes longer than \(child.target.timeLimit * Sanitizer.slowdown) s"
        case .crash(let signal): what = "crashes by signal \(signal)"
        }
        tally.findings += 1
        print("FAILED \(child.target.name): case \(number) \(what)")
        let variant = Sanitizer.isEnabled ? "BUILD_VARIANT=sanitized " : ""
        print("  \(variant)deploy/fuzz --target \(child.target.name) --case \(number)")
        fflush(nil)
        return false
    }

    private func report(_ tally: Tally) -> Bool {
        let limit = tally.target.memoryLimit
        let isBounded = Sanitizer.isEnabled || tally.peak <= limit
        let name = tally.target.name
        let gap = String(repeating: " ", count: max(1, 10 - name.utf8.count))
        print(
            "\(isBounded && tally.findings == 0 ? "PASS" : "FAIL")  \(name)\(gap)\(tally.count) "
                + "cases in \(Int(tally.time)) s, \(tally.findings) failed, "
                + "at most \(tally.peak) MiB (bar \(limit))")
        fflush(nil)
        return isBounded
    }
}
