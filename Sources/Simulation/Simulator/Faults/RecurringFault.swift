/// A process that is away for a part of each period. Schedules use the raw values.
package enum RecurringFault: String, Hashable, Sendable {
    /// It is stopped several times a second, as by a CPU quota.
    case starve
    /// It is stopped for seconds.
    case flap
    /// It is killed, and started again.
    case crashLoop = "crashloop"

    /// In milliseconds.
    var period: Int { self == .starve ? 420 : 15_000 }
}

extension World {
    /// Begins one part of the period of a recurring fault, unless the fault is over.
    func repeatFault(_ number: Int, isAway: Bool) {
        guard case .recurring(let kind, let index, let absence)? = activeFaults[number]?.action
        else { return }
        let node = nodes[index]
        trace(.fault, node, isAway ? 1 : 0) { "\(kind.rawValue): \(isAway ? "away" : "back")" }
        if !isAway {
            bringBack(node)
        } else if kind == .crashLoop {
            end(node, .killed)
        } else {
            node.isPaused = node.isUp
        }
        let length = Int64(isAway ? absence : kind.period - absence) * 1_000_000
        schedule(.recurrence(number, isAway: !isAway), at: time + length)
    }

    func bringBack(_ node: SimNode) {
        resume(node)
        start(node)
    }
}
