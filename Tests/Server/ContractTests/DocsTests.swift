import Foundation
import Testing

/// The files of `/docs`. `Tests/Browser/docs` tries them in a browser.
@Suite(.serialized) struct DocsTests {
    @Test func `every file is served as it is, and may load nothing from another host`()
        async throws
    {
        let folder = Contract.repository.appending(path: "openapi/docs").path
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        #expect(names.contains("index.html"))
        try await RunningAPI.run { api in
            for name in names {
                let reply = try await api.send(.get("/docs/\(name)"))
                let source = try ReferencePage.source("openapi/docs/\(name)")
                #expect(reply.text == source, "\(name) needs a row in static_files.c")
                let policy = reply.fields["content-security-policy"] ?? ""
                #expect(policy.hasPrefix("default-src 'none'; script-src 'self';"))
                #expect(!policy.contains("unsafe") && policy.contains("frame-ancestors 'none'"))
                #expect(reply.fields["x-content-type-options"] == "nosniff")
            }
        }
    }
}
