// The log and the metrics of any member, for clients that reach only some nodes. Both operations
// run at the node in the path, and need no leader.

import APIDocuments
import HTTPServer

extension ControlHandlers {
    func listNodeLogs(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.listQuery()
        let page = try request.page(of: log.lines, descending: true) { PageKey($0.number) }
        return try reply(
            LogLineListDocument(
                lines: page.items.map { LogLineDocument(number: $0.number, text: $0.text) },
                next_page_token: page.nextToken), from: localReading)
    }

    func getNodeMetrics(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        var response = try getMetrics(request)
        response.headers += localReading.headers
        return response
    }
}
