import Foundation
import TestKit
import Testing

/// The files of `/docs` and of the console. `Tests/System/Browser` tries them in a browser.
@Suite(.serialized) struct DocsTests {
    @Test(arguments: [("/docs", "openapi/docs"), ("/console", "deploy/console")])
    func `every file is served as it is, and may load nothing from another host`(
        path: String, folder: String
    ) async throws {
        let names = try FileManager.default.contentsOfDirectory(
            atPath: Repository.url(folder).path)
        #expect(names.contains("index.html"))
        try await RunningAPI.run { api in
            for name in names {
                let reply = try await api.send(.get("\(path)/\(name)"))
                let source = try Repository.text(of: "\(folder)/\(name)")
                #expect(reply.text == source, "\(name) needs a row in static_files.c")
                let policy = reply.fields["content-security-policy"] ?? ""
                #expect(policy.hasPrefix("default-src 'none'; script-src 'self';"))
                #expect(!policy.contains("unsafe") && policy.contains("frame-ancestors 'none'"))
                #expect(reply.fields["x-content-type-options"] == "nosniff")
            }
        }
    }

    @Test(arguments: [
        ("text/html,application/xhtml+xml,*/*;q=0.8", "text/html"), ("*/*", "application/json"),
        ("application/json, text/html", "application/json"), ("image/png", "application/json"),
    ])
    func `the root is the console for a browser, and JSON for others`(accept: String, type: String)
        async throws
    {
        try await RunningAPI.run { api in
            let reply = try await api.send(.get("/", ["Accept": accept]))
            #expect(reply.contentType.hasPrefix(type) && reply.fields["vary"] == "Accept")
            #expect((reply.fields["content-security-policy"] != nil) == (type == "text/html"))
        }
    }
}
