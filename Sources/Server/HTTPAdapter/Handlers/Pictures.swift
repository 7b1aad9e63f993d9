// Replies for people who follow an operation with `watch curl -H "Accept: text/plain"`.

import APIDocuments
import ClusterService
import HTTPServer

extension ControlHandlers {
    /// Nil unless the client asks for `text/plain`.
    func picture(
        _ text: @autoclosure () -> String, for request: HTTPRequest, status: Int,
        from reading: Reading
    ) -> HTTPResponse? {
        guard request.headers["Accept"]?.hasPrefix("text/plain") == true else { return nil }
        var response = HTTPResponse.text(text(), status: status)
        response.headers = reading.headers
        return response
    }
}

extension OperationDocument {
    var picture: String {
        var lines = ["\(kind) \(id): \(isPaused ? "paused" : state), \(phase)"]
        lines += details?.picture ?? []
        if let error { lines.append("error: \(error.detail)") }
        guard isRunning else { return lines.map { $0 + "\n" }.joined() }
        lines += blockers.map { "blocked: \($0.message)" }
        if phase == "ready" {
            lines.append(
                "all keys are copied to the target; waiting for the cutover")
        }
        if phase == "following" {
            lines.append(
                """
                to apply the last changes and finish the import, send POST \
                /v1/operations/\(id)/cutover
                """)
        }
        if let time = details?.eta_ms {
            lines.append("about \((time + 999) / 1_000) s left")
        }
        return lines.map { $0 + "\n" }.joined()
    }
}
