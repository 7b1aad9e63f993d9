// Times, durations and Booleans in a request. Each failure is a 400 that names the location: a
// JSON pointer into the body, or the name of a parameter.

import EmberCluster
import HostSystem

extension String {
    /// The time that this text spells, in Unix milliseconds.
    ///
    /// - Parameter expected: What the field takes, for the error.
    func time(at location: String, expected: String = "a timestamp") throws(Problem) -> Int64 {
        do { return try TimeText.milliseconds(self) } catch {
            throw Problem(fault: "must be \(expected): \(error)", at: location)
        }
    }

    func duration(in range: ClosedRange<Duration>, at location: String) throws(Problem) -> Duration
    {
        let limits = [range.lowerBound, range.upperBound].map(DurationText.string)
        let fault = "must be a duration from \(limits[0]) to \(limits[1])"
        let duration: Duration
        do { duration = try DurationText.duration(self) } catch {
            throw Problem(fault: "\(fault): \(error)", at: location)
        }
        guard range.contains(duration) else { throw Problem(fault: fault, at: location) }
        return duration
    }

    func flag(at location: String) throws(Problem) -> Bool {
        do { return try BooleanText.value(self) } catch {
            throw Problem(fault: "must be true or false", at: location)
        }
    }
}
