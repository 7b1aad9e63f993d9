/// Limits are for a debug build on a loaded machine, not for what is expected.
package let testTimeout = Duration.seconds(60)

/// Polls until there is an answer other than nil or false. It retries after an error, and reports
/// the last one at the limit.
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
        } catch {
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

/// How long something took.
package func measured<T>(_ work: () async throws -> T) async rethrows -> (T, Duration) {
    let start = ContinuousClock.now
    let result = try await work()
    return (result, ContinuousClock.now - start)
}
