// `ember-node --export-set-aside`: it only reads, so the node may be running or stopped.

import Glibc
import KeyStorage

extension DataDirectory {
    /// Produces the commands that restore the keys of an entry.
    ///
    /// - Returns: False if the files have gaps, so that keys may be missing or incomplete.
    /// - Throws: ``DataDirectoryError`` if there is no such entry, or a `DiskError`.
    package static func exportSetAside(
        _ id: String, in path: String, write: ([UInt8]) -> Void
    ) throws -> Bool {
        let folder = "\(path)/\(keysName)"
        let descriptor = Glibc.open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else {
            let reason = String(cString: strerror(errno))
            throw DataDirectoryError("cannot open \(folder): \(reason)")
        }
        let disk = FileDisk(descriptor: descriptor, isShared: true)
        let entries = try SetAsideFiles.list(on: disk)
        guard let entry = entries.first(where: { "\($0.id)" == id }) else {
            let ids = entries.map { "\($0.id)" }.joined(separator: ", ")
            throw DataDirectoryError(
                """
                set-aside entry '\(id)' not found in \(path); available entries: \
                \(ids.isEmpty ? "none" : ids)
                """)
        }
        return try entry.export(from: disk, write: write)
    }
}
