// Replies for people who follow an operation with `watch curl -H "Accept: text/plain"`.

import ClusterService
import HTTPServer

extension ControlHandlers {
    /// The document as JSON, or the picture for a client that asks for `text/plain`.
    func reply(
        _ document: some Encodable, or picture: @autoclosure () -> String,
        to request: HTTPRequest, from reading: Reading
    ) throws(Problem) -> HTTPResponse {
        guard request.headers["Accept"]?.hasPrefix("text/plain") == true else {
            return try reply(document, from: reading)
        }
        var response = HTTPResponse.text(picture())
        response.headers = reading.headers
        return response
    }
}

/// A bar for people, as in `[####....] 50.0 %`.
enum ProgressBar {
    private static let width = 40

    static func text(_ percent: Double) -> String {
        let filled = Int(percent / 100 * Double(width))
        return "[" + String(repeating: "#", count: filled)
            + String(repeating: ".", count: width - filled) + "] \(percent) %"
    }
}
