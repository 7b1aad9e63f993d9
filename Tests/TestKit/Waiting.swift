/// Limits are for a debug build on a loaded machine, not for what is expected.
package let testTimeout = Duration.seconds(60)

/// A probe of `eventually` throws this to say what it has seen instead of the awaited state.
package struct NotYet: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// Polls until there is an answer other than nil or false.
///
/// Use it for state that arrives later, such as a log line or a finding. Do not use it to repeat a
/// write or a check of keys: a key that is missing for a while is a bug, and would pass.
///
/// It also polls on after ``NotYet``, and after a ``SocketFailure`` because the server may still be
/// starting. Any other error fails at once.
@discardableResult
package func eventually<T>(
    _ what: @autoclosure () -> String = "a condition", within limit: Duration = testTimeout,
    isolation: isolated (any Actor)? = #isolation,
    holds probe: () async throws -> T?
) async throws -> T {
    let deadline = ContinuousClock.now + limit
    var lastError: (any Error)?
    while true {
        do {
            if let answer = try await probe(), answer as? Bool != false { return answer }
            lastError = nil
        } catch let error where error is NotYet || error is SocketFailure {
            lastError = error
        }
        guard ContinuousClock.now < deadline else {
            let cause = lastError.map { "; last: \($0)" } ?? ""
            throw TestFailure("\(what()): not within \(limit)\(cause)")
        }
        // This is the polling interval, not a wait for the condition.
        try await Task.sleep(for: .milliseconds(20))
    }
}
