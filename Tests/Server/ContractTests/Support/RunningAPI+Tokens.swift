import TestKit

extension Request {
    func with(token: String?) -> Request {
        var request = self
        request.fields["Authorization"] = token.map { "Bearer \($0)" }
        return request
    }
}

extension RunningAPI {
    func status(_ request: Request, as token: String?) async throws -> Int {
        try await send(request.with(token: token)).status
    }

    /// Returns when the metrics have these lines.
    func waitForMetrics(_ lines: String...) async throws {
        try await eventually("the metrics have \(lines)") {
            let page = try await send(.get("/metrics").with(token: "bootstrap")).text
            return lines.allSatisfy { page.contains("\n\($0)\n") }
        }
    }
}
