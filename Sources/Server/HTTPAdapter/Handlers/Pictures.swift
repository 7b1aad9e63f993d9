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
        let isRunning = state == OperationState.running.rawValue
        let isPaused = isRunning && (migration?.is_paused ?? key_operation?.is_paused) == true
        var lines = ["\(kind) \(id): \(isPaused ? "paused" : state), \(phase)"]
        lines += migration?.lines ?? self.`import`?.lines ?? key_operation?.lines ?? []
        if let error { lines.append("error: \(error.detail)") }
        guard isRunning else { return lines.map { $0 + "\n" }.joined() }
        lines += blockers.map { "blocked: \($0.message)" }
        if phase == "ready" { lines.append("all keys are at the target; waits for its cut-over") }
        if phase == "following" {
            lines.append("POST /v1/operations/\(id)/cutover takes the last changes and ends it")
        }
        if let time = migration?.eta_ms ?? self.`import`?.eta_ms {
            lines.append("about \((time + 999) / 1_000) s left")
        }
        return lines.map { $0 + "\n" }.joined()
    }
}

extension MigrationDocument {
    fileprivate var lines: [String] {
        var lines = [
            ProgressBar.text(percent),
            "\(slots_moved) of \(slots_total) slots, \(keys_moved) keys"
                + (keys_per_second.map { ", \($0) keys/s" } ?? ""),
        ]
        lines += moves.compactMap(\.picture)
        if let queue_position, queue_position > 0 {
            lines.append("migrations that go first: \(queue_position)")
        }
        return lines
    }
}

extension ImportDocument {
    fileprivate var lines: [String] {
        var lines = percent.map { [ProgressBar.text($0)] } ?? []
        lines.append(
            "\(keys_copied) keys" + (keys_per_second.map { ", \($0) keys/s" } ?? "")
                + (keys_behind.map { ", \($0) behind the source" } ?? ""))
        return lines + (left_out ?? []).map { "left out: \($0)" }
    }
}

extension KeyOperationDocument {
    fileprivate var lines: [String] {
        [
            ProgressBar.text(percent),
            "\(keys_visited) keys visited, \(keys_matched) matched, \(keys_changed) changed",
        ]
    }
}

/// A bar for people, as in `[####....] 50.0 %`.
private enum ProgressBar {
    private static let width = 40

    static func text(_ percent: Double) -> String {
        let filled = Int(percent / 100 * Double(width))
        return "[" + String(repeating: "#", count: filled)
            + String(repeating: ".", count: width - filled) + "] \(percent) %"
    }
}
