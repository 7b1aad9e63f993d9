import EmberCluster

/// A process that is away for a part of each period. Schedules use the raw values.
package enum RecurringFault: String, Hashable, Sendable {
    /// It is stopped several times a second, as by a CPU quota.
    case starve
    /// It is stopped for seconds.
    case flap
    /// It is killed, and started again.
    case crashLoop = "crashloop"
    /// It is stopped for half of the time, in random spells of 0.5 to 1.5 times the absence.
    case spells
    /// It shares a CPU quota with other processes. It runs for a moment at the start of a period,
    /// and then waits for one of the next periods, for about the absence at most.
    case throttle

    /// In milliseconds. The absence is shorter than this.
    var period: Int { self == .starve ? 420 : 15_000 }

    /// The period of a CPU quota, in nanoseconds.
    private static let quotaPeriod: Int64 = 100_000_000

    /// When the part of the period ends that begins at `time`. Both are in nanoseconds.
    fileprivate func end(
        ofAbsence isAway: Bool, _ milliseconds: Int, from time: Int64, _ random: inout SplitMix64
    ) -> Int64 {
        switch self {
        case .starve, .flap, .crashLoop:
            return time + Int64(isAway ? milliseconds : period - milliseconds) * 1_000_000
        case .spells:
            return time + Int64(milliseconds * (500 + random.below(1_000))) * 1_000
        case .throttle:
            guard isAway else { return time + Int64(3_000 + random.below(7_000)) * 1_000 }
            let periods = 1 + Int64(random.below(max(1, milliseconds / 100)))
            return (time / Self.quotaPeriod + periods) * Self.quotaPeriod
        }
    }
}

extension World {
    /// Begins one part of the period of a recurring fault, unless the fault is over.
    func repeatFault(_ number: Int, isAway: Bool) {
        guard case .recurring(let kind, let index, let absence)? = activeFaults[number]?.action
        else { return }
        let node = nodes[index]
        trace(.fault, node, isAway ? 1 : 0) { "\(kind.rawValue): \(isAway ? "away" : "back")" }
        if !isAway, kind == .spells || kind == .throttle {
            // Another fault may have ended the process.
            resume(node)
        } else if !isAway {
            bringBack(node)
        } else if kind == .crashLoop {
            end(node, .killed)
        } else {
            node.isPaused = node.isUp
        }
        let end = kind.end(ofAbsence: isAway, absence, from: time, &faultRandom)
        schedule(.recurrence(number, isAway: !isAway), at: end)
    }

    func bringBack(_ node: SimNode) {
        resume(node)
        start(node)
    }
}
