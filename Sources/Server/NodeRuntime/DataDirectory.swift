// A node keeps this on disk, beside its identity and its log (NodeFiles):
//
//   lock              held (flock) while a process uses the directory; the directory is locked too
//   ports.json        the ports in use, for scripts
//   closed            present while the node needs credentials (`ClosedMark`)
//   has-keys          present while keys/ must hold an append-only log (`AppendOnlyLogMarker`)
//
// The directory is opened once, and every file in it is reached through that descriptor. So a node
// continues in its directory after the directory is moved. It never writes into a new directory at
// the old path.

package import ClusterEngine
package import DurableLog
package import EmberCluster
import Glibc
import NodeDriver

/// Why a node cannot start on its directory. The description is for the operator.
package struct DataDirectoryError: Error, CustomStringConvertible, Sendable {
    package let description: String
    /// Another process has the directory. That process may be about to end.
    package let isInUse: Bool

    init(_ description: String, isInUse: Bool = false) {
        self.description = description
        self.isInUse = isInUse
    }
}

/// One node's data directory, locked for this process.
package final class DataDirectory: Sendable {
    package let path: String
    /// The place of this process; unknown when the directory itself cannot be locked.
    package let place: BootPlace
    private let lock: DirectoryLock
    private let disk: FileDisk

    /// Creates the directory with its parents if need be, and locks it.
    package init(_ path: String) throws(DataDirectoryError) {
        self.path = path
        try Self.makeDirectories(path)
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Self.cannotWrite(to: path) }
        disk = FileDisk(descriptor: descriptor, isShared: true)
        let file = openat(descriptor, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw Self.cannotWrite(to: path) }
        // The previous owner may have replaced the directory at this path.
        guard let lock = DirectoryLock(directory: descriptor, file: file),
            Self.isNamed(path, descriptor)
        else {
            throw DataDirectoryError(
                """
                \(path) is in use by another ember-node; stop that process, or use a different \
                --data-dir
                """, isInUse: true)
        }
        self.lock = lock
        place = lock.isOnDirectory ? Self.place(of: descriptor) : .unknown
    }

    /// Lets another process, or another start in this one, have the directory.
    func release() { lock.release() }

    /// Whether the path still leads to the open directory. May block as long as the file system
    /// does.
    package var isInPlace: Bool { Self.isNamed(path, disk.descriptor) }

    private static func isNamed(_ path: String, _ descriptor: Int32) -> Bool {
        var named = stat()
        var held = stat()
        guard stat(path, &named) == 0, fstat(descriptor, &held) == 0 else { return false }
        return named.st_dev == held.st_dev && named.st_ino == held.st_ino
    }

    private static func cannotWrite(to path: String) -> DataDirectoryError {
        DataDirectoryError(
            "cannot write to \(path): \(String(cString: strerror(errno))); "
                + "check its owner and permissions")
    }

    private static func makeDirectories(_ path: String) throws(DataDirectoryError) {
        var partial = path.hasPrefix("/") ? "" : "."
        for component in path.split(separator: "/") {
            partial += "/" + component
            if mkdir(partial, 0o700) != 0, errno != EEXIST {
                throw DataDirectoryError(
                    "cannot create \(partial): \(String(cString: strerror(errno)))")
            }
        }
    }

    // MARK: Identity and log

    /// Reads the node's identity and records this process in it. A new node draws a new identity.
    package func start(
        knowing highest: FeatureLevel = .highest
    ) throws(LogError) -> StoredIdentity {
        var generator = SystemRandomNumberGenerator()
        return try NodeStore.identify(
            on: self, at: place, knowing: highest, using: &generator)
    }

    func openLog(generation: UInt64) throws(LogError) -> (
        log: NodeLog, recovered: RecoveredLog<ClusterCommand>
    ) {
        try NodeStore.openLog(on: self, generation: generation)
    }

    // MARK: Ports

    /// Leaves the ports in use where scripts find them; rewritten at every start.
    package func writePorts(
        _ address: NodeAddress, tls: TLSPorts? = nil, sentinel: SentinelPorts = .closed
    ) throws(DiskError) {
        let optional = [
            ("resp_tls", tls?.resp), ("http_tls", tls?.http), ("sentinel", sentinel.plain),
            ("sentinel_tls", sentinel.tls),
        ]
        let more = optional.compactMap { name, port in port.map { ",\"\(name)_port\":\($0)" } }
        let text =
            "{\"host\":\"\(address.host)\",\"resp_port\":\(address.respPort),"
            + "\"http_port\":\(address.httpPort),\"bus_port\":\(address.busPort)\(more.joined())}\n"
        try disk.create("ports.json.tmp")
        try disk.write(Array(text.utf8), to: "ports.json.tmp", at: 0)
        try disk.rename("ports.json.tmp", to: "ports.json")
    }
}

extension DataDirectory: NodeFiles {
    package var root: FileDisk { disk }

    package func logDirectory(generation: UInt64) throws(DiskError) -> FileDisk {
        try disk.directory(Self.logName(generation))
    }

    package func removeLogDirectory(generation: UInt64) throws(DiskError) {
        try disk.removeDirectory(Self.logName(generation))
    }

    private static func logName(_ generation: UInt64) -> String { "log-\(generation)" }
}

typealias NodeLog = DurableLog<FileDisk, ClusterCommand>
