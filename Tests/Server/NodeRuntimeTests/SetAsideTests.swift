import DurableLog
import Foundation
import KeyStorage
import TestKit
import Testing

@testable import NodeRuntime
@testable import ShardReplication

@Suite struct SetAsideTests {
    /// Operators move them to another volume, and need their space back.
    @Test func `the node keeps no file open that it has set aside`() throws {
        let folder = try TemporaryDirectory()
        let disk = try FileDisk("keys", in: folder)
        var settings = AppendOnlyLogSettings()
        settings.segmentByteLimit = 100
        var log = try AppendOnlyLog.recover(on: disk, settings: settings, into: .ignoring).log
        var journal = StoreJournal()
        var batch = StoreJournal.Batch()
        for _ in 0..<3 {
            [UInt8](repeating: 1, count: 200).withUnsafeBytes { journal.append(.effects, $0) }
            journal.take(&batch, end: 0)
            try log.write(batch)
            batch.removeAll()
        }
        let flush = log.beginFlush()
        try AppendOnlyLog.carryOut(try #require(flush), on: disk)
        try disk.write([0], to: "keys-0000000000000002", at: 100)

        _ = try AppendOnlyLog.recover(on: disk, acceptsLoss: true, into: .ignoring)
        #expect(try SetAsideFiles.list(on: disk).map(\.names.count) == [2])
        let files = FileManager.default
        let paths = try files.contentsOfDirectory(atPath: "/proc/self/fd")
            .compactMap { try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)") }
            .filter { $0.hasPrefix(folder("keys")) }
        #expect(paths.contains(folder("keys/keys-0000000000000001")))
        #expect(paths.filter { $0.contains("/aside-") } == [])
        withExtendedLifetime(disk) {}
    }
}
