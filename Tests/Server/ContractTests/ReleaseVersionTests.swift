import APIDocuments
import Foundation
import TestKit
import Testing

/// Files that must spell out the version get it from `ReleaseVersion`, with `EMBER_REWRITE=1`.
struct ReleaseVersionTests {
    @Test(arguments: [
        ("openapi/openapi.json", "  \"version\": \"", "\","),
        ("deploy/helm/ember-cluster/Chart.yaml", "version: &version ", ""),
    ])
    func `a file has the version of the binaries`(path: String, start: String, end: String) throws {
        var lines = try Repository.text(of: path).components(separatedBy: "\n")
        let found = lines.firstIndex { $0.hasPrefix(start) }
        let index = try #require(found)
        lines[index] = start + ReleaseVersion.current + end
        try Repository.requireCurrent(path, is: lines.joined(separator: "\n"))
    }
}
