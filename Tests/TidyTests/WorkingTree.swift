import Foundation
import TestKit

/// The working tree that these tests were built from, as git tracks it.
struct WorkingTree: Sendable {
    /// Text files only; `blobs` has all.
    let files: [SourceFile]
    /// Path and size in bytes of every tracked file.
    let blobs: [(path: String, size: Int)]

    /// Read once, because every rule walks it.
    static let current = Result { try WorkingTree() }

    private init() throws {
        let root = Repository.root
        var files: [SourceFile] = []
        var blobs: [(path: String, size: Int)] = []
        for (path, isExecutable) in try Self.trackedFiles(in: root) {
            // Deleted here and not yet in the index: nothing to check.
            guard let data = FileManager.default.contents(atPath: root + "/" + path) else {
                continue
            }
            blobs.append((path, data.count))
            let bytes = [UInt8](data)
            if !bytes.contains(0) {
                files.append(SourceFile(path: path, bytes: bytes, isExecutable: isExecutable))
            }
        }
        self.files = files
        self.blobs = blobs
    }

    private static func trackedFiles(in root: String) throws -> [(String, isExecutable: Bool)] {
        // A clone made by another user is as good as our own to read from.
        let output = try Tool(
            ["git", "-c", "safe.directory=*", "ls-files", "--stage", "-z"], in: root
        ).finish()
        guard output.status == 0 else {
            throw TestFailure("git ls-files failed in \(root): \(output.text)")
        }
        // Each entry is `mode object stage<TAB>path`.
        return output.text.split(separator: "\0").compactMap { entry in
            guard let tab = entry.firstIndex(of: "\t") else { return nil }
            let isLink = entry.hasPrefix("120000")
            let path = String(entry[entry.index(after: tab)...])
            return isLink ? nil : (path, entry.hasPrefix("100755"))
        }
    }
}
