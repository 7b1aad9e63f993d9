import Foundation
import TestKit

/// The README, the API guide and the manual. Paths start at the root of the repository.
enum Manual {
    static let tour = "README.md"

    static func pages() throws -> [String] {
        let manual = try markdown(in: "deploy/docs") + markdown(in: "deploy/docs/reference")
        return [tour, "openapi/README.md"] + manual
    }

    static func markdown(in folder: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: Repository.root + "/" + folder)
            .filter { $0.hasSuffix(".md") }.sorted().map { folder + "/" + $0 }
    }

    static func read(_ path: String) throws -> ManualPage {
        try ManualPage(Repository.text(of: path))
    }
}
