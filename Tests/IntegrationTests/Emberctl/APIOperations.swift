import Foundation
import TestKit

/// The operations of `openapi.json`.
struct APIOperations {
    private struct Route {
        var id: String
        /// The method, and then the segments of the path. Nil stands for a parameter.
        var words: [String?]

        var parameterCount: Int { words.count { $0 == nil } }

        func matches(_ request: [String]) -> Bool {
            words.count == request.count && zip(words, request).allSatisfy { $0 == nil || $0 == $1 }
        }
    }

    private var routes: [Route] = []

    init() throws {
        let data = try Data(contentsOf: Repository.url("openapi/openapi.json"))
        let contract = try JSONSerialization.jsonObject(with: data) as? [String: Any]
        for (path, item) in contract?["paths"] as? [String: [String: Any]] ?? [:] {
            for (method, value) in item {
                guard let id = (value as? [String: Any])?["operationId"] as? String else {
                    continue
                }
                let words = (method.uppercased() + path).components(separatedBy: "/")
                routes.append(Route(id: id, words: words.map { $0.hasPrefix("{") ? nil : $0 }))
            }
        }
        // `/v1/nodes/stats` must be tried before `/v1/nodes/{id}`.
        routes.sort { $0.parameterCount < $1.parameterCount }
    }

    var ids: [String] { routes.map(\.id) }

    /// - Parameter requests: First lines of HTTP requests.
    func called(by requests: [String]) -> Set<String> {
        let called = Set(requests).compactMap { line -> String? in
            let start = line.components(separatedBy: " ").prefix(2).joined()
            let words = start.prefix { $0 != "?" }.components(separatedBy: "/")
            return routes.first { $0.matches(words) }?.id
        }
        return Set(called)
    }
}
