import CCycles
import EmberCluster
import Glibc
import HostSystem

/// Measures the commands of one I/O thread with one reading of a clock for each: a command begins
/// where the one before has ended. So its time includes the parsing of its request.
///
/// The clock is the cycle counter where that is steady, and otherwise ``NodeClock``.
struct CommandTimer {
    /// Bits behind the point of ``scale``. They leave room for a lap of two hours.
    private static var fractionBits: Int64 { 20 }
    /// Nil where the counter is of no use.
    private static let nanosecondsPerCycle = calibrate()

    private let usesCycles: Bool
    /// Nanoseconds for each tick of the clock, as a fixed-point number.
    private let scale: Int64
    private var lapStart: Int64 = 0
    private var innerLapStart: Int64 = 0
    private var callStart: Int64 = 0

    init(usesCycles: Bool = true) {
        let rate = usesCycles ? Self.nanosecondsPerCycle : nil
        self.usesCycles = rate != nil
        scale = Int64((rate ?? 1) * Double(1 << Self.fractionBits))
    }

    @inline(__always)
    mutating func restart() { lapStart = ticks() }

    /// Nanoseconds since the last lap or restart.
    @inline(__always)
    mutating func lap() -> Int64 {
        let start = lapStart
        restart()
        return nanoseconds(lapStart &- start)
    }

    /// The same for a command inside `EXEC`, whose own lap goes on.
    mutating func lapInTransaction() -> Int64 {
        let start = max(lapStart, innerLapStart)
        innerLapStart = ticks()
        return nanoseconds(innerLapStart &- start)
    }

    /// The present reading of the clock, for ``leaveOut(since:)``.
    var mark: Int64 { ticks() }

    /// Takes the time since the mark out of all laps that are under way, and renews the mark.
    ///
    /// - Returns: That time, in nanoseconds.
    mutating func leaveOut(since mark: inout Int64) -> Int64 {
        let wait = ticks() &- mark
        mark &+= wait
        lapStart &+= wait
        innerLapStart &+= wait
        callStart &+= wait
        return nanoseconds(wait)
    }

    /// A script begins a command. The time in Lua belongs to the script alone.
    mutating func beginCall() { callStart = ticks() }

    /// Nanoseconds since ``beginCall()``.
    func endCall() -> Int64 { nanoseconds(ticks() &- callStart) }

    @inline(__always)
    private func ticks() -> Int64 { usesCycles ? ember_cycles() : NodeClock.now().nanoseconds }

    @inline(__always)
    private func nanoseconds(_ ticks: Int64) -> Int64 {
        max(0, (ticks &* scale) &>> Self.fractionBits)
    }

    /// Compares the counter with the clock for a millisecond, which is exact to about 0.01 %.
    private static func calibrate() -> Double? {
        guard ember_cycles_are_steady() else { return nil }
        let start = readBoth()
        usleep(1_000)
        let end = readBoth()
        guard end.cycles > start.cycles else { return nil }
        return Double(end.nanoseconds - start.nanoseconds) / Double(end.cycles - start.cycles)
    }

    /// The closest of some readings, because the thread may be interrupted in one.
    private static func readBoth() -> (cycles: Int64, nanoseconds: Int64) {
        let readings = (0..<8).map { _ in
            (before: ember_cycles(), time: NodeClock.now(), after: ember_cycles())
        }
        let best = readings.min { $0.after - $0.before < $1.after - $1.before }!
        return (best.before + (best.after - best.before) / 2, best.time.nanoseconds)
    }
}
