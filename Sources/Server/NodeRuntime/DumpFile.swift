// People restore Redis by putting a dump.rdb into its directory. A node loads no such file, so it
// must tell them, and SAVE must not replace what may be their only copy. To know its own dump.rdb,
// the node keeps up to 24 bytes in `.ember-dump`, as little-endian numbers:
//
//   boot        the last start of a release that keeps this file
//   checksum    the CRC-64 at the end of the last dump.rdb that the node has written
//   checksum    that of the one before, which stays if the node crashes before the rename
//
// Earlier releases keep no such record. So after a start that is missing from it, a dump.rdb with
// the header of an ember-node counts as the node's own.

import ClusterService
import DurableLog
import EmberCluster
import Logging
import RDBFormat
import Synchronization

/// Guards `dump.rdb` in the data directory. Its calls block on the disk.
final class DumpFile<Storage: Disk & Sendable>: Sendable {
    static var name: String { "dump.rdb" }
    private static var recordName: String { ".ember-dump" }
    private static var foreignText: String {
        """
        the data directory contains a dump.rdb that this node did not write; a node neither loads \
        nor replaces such a file; to load its keys, run 'emberctl import --file' with its path, \
        and then move the file out of the directory
        """
    }

    private let disk: Storage
    private let boot: UInt64
    private let log: Logger
    private let report: @Sendable (HostCondition) -> Void
    /// Of the files that are the node's own. The lock also keeps a rename away from a check.
    private let checksums: Mutex<[UInt64]>
    private let wasForeign = Mutex(false)

    /// A fault of the disk is only logged, because no node needs this file to start.
    ///
    /// - Parameter boot: The number of this start, from 1 on.
    init(
        on disk: Storage, boot: UInt64, log: Logger,
        report: @escaping @Sendable (HostCondition) -> Void
    ) {
        self.disk = disk
        self.boot = boot
        self.log = log
        self.report = report
        let record = (try? disk.readConcurrently(Self.recordName, from: 0, count: 24)) ?? []
        let numbers = (0..<record.count / 8).map {
            UInt64(littleEndianBytes: record[8 * $0..<8 * $0 + 8])
        }
        var own = Array(numbers.dropFirst())
        if (numbers.first ?? 0) &+ 1 != boot, let found = try? Self.checksum(of: Self.name, disk) {
            own = [found]
        }
        checksums = Mutex(own)
        do throws(DiskError) { try write(own, flushing: false) } catch {
            log.warning("cannot record which dump.rdb is its own", metadata: ["reason": "\(error)"])
        }
    }

    /// Why `dump.rdb` must not be replaced; nil if it is missing or the node's own.
    var blocker: KeyFilesError? { checksums.withLock { blocker(knowing: $0) } }

    /// Tells the operator when a foreign file has come or gone.
    func check() {
        let isForeign: Bool
        do throws(DiskError) {
            isForeign = try self.isForeign()
        } catch {
            // The next check tries again, and a save reports the error.
            return
        }
        guard wasForeign.withLock({ exchange(&$0, with: isForeign) }) != isForeign else { return }
        let text = isForeign ? Self.foreignText : "the data directory contains no foreign dump.rdb"
        report(HostCondition(.dumpFile, isWell: !isForeign, text))
        log.log(level: isForeign ? .warning : .info, "\(text)")
    }

    /// Makes a complete and flushed file the new `dump.rdb`. Only one save runs at a time.
    func replace(with newName: String) throws(KeyFilesError) {
        let own = try onDisk { () throws(DiskError) -> [UInt64] in
            let present = try? Self.checksum(of: Self.name, disk)
            let kept = checksums.withLock { $0.filter { $0 == present } }.prefix(1)
            let own = [try Self.checksum(of: newName, disk)].compactMap { $0 } + kept
            try write(own, flushing: true)
            return own
        }
        try checksums.withLock { checksums throws(KeyFilesError) in
            // Somebody may have put a file there during the save.
            if let blocker = blocker(knowing: checksums) { throw blocker }
            checksums = own
            try onDisk { () throws(DiskError) in try disk.rename(newName, to: Self.name) }
        }
        try onDisk { () throws(DiskError) in try disk.flushDirectory() }
    }

    private func blocker(knowing own: [UInt64]) -> KeyFilesError? {
        do throws(DiskError) {
            return try isForeign(knowing: own) ? .failed(Self.foreignText) : nil
        } catch {
            return .failed("\(error)")
        }
    }

    private func isForeign() throws(DiskError) -> Bool {
        try checksums.withLock { own throws(DiskError) in try isForeign(knowing: own) }
    }

    private func isForeign(knowing own: [UInt64]) throws(DiskError) -> Bool {
        guard try disk.byteCount(of: Self.name) != nil else { return false }
        do throws(DiskError) {
            guard let found = try Self.checksum(of: Self.name, disk) else { return true }
            return !own.contains(found)
        } catch {
            guard error.reason != .noDescriptor else { throw error }
            // The node can read its own files. This one belongs to another user, or is a link.
            return true
        }
    }

    /// Nil if the file is missing, or does not begin like the files of an ember-node.
    private static func checksum(of name: String, _ disk: Storage) throws(DiskError) -> UInt64? {
        guard let size = try disk.byteCount(of: name), size > 8,
            RDBFile.hasOwnHeader(try disk.readConcurrently(name, from: 0, count: 64))
        else { return nil }
        return UInt64(littleEndianBytes: try disk.readConcurrently(name, from: size - 8, count: 8))
    }

    /// A crash may leave the record empty. The next start then goes by the header.
    private func write(_ own: [UInt64], flushing: Bool) throws(DiskError) {
        var bytes: [UInt8] = []
        for number in [boot] + own { bytes.append(littleEndian: number) }
        defer { disk.release(Self.recordName) }
        try disk.create(Self.recordName)
        try disk.write(bytes, to: Self.recordName, at: 0)
        if flushing { try disk.flush(Self.recordName) }
    }
}
