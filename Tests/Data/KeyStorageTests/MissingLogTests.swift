import DurableLog
import EmberCluster
import KeyStorage
import Testing

@testable import ShardReplication
@testable import Simulator

/// A log that has vanished with its checkpoint counts as damaged.
@Suite struct MissingLogTests {
    private let dataDirectory = SimVolume()

    private func start(on volume: SimVolume, acceptsLoss: Bool = false) throws -> KeptStore {
        _ = try AppendOnlyLogMarker.reconcile(in: dataDirectory.root, withLogOn: volume.root)
        return try KeptStore(volume, acceptsLoss: acceptsLoss)
    }

    @Test func `a lone primary stops until its operator accepts the loss`() throws {
        _ = try start(on: SimVolume())
        let empty = SimVolume()
        try start(on: empty).flush()
        let refused = try start(on: empty)
        refused.lead(since: 2)
        #expect(refused.failure?.contains("--repair-keys") == true)

        let repaired = try start(on: empty, acceptsLoss: true)
        repaired.lead(since: 3)
        try repaired.flush()
        let next = try start(on: empty)
        #expect(!next.store.isDamaged)
    }

    @Test(arguments: [0, 7, 16])
    func `files without their content count as missing`(byteCount: Int) throws {
        let volume = SimVolume()
        try start(on: volume).flush()
        for name in try volume.root.list() {
            let size = try volume.root.byteCount(of: name) ?? 0
            try volume.root.truncate(name, to: min(size, byteCount))
        }
        let next = try start(on: volume)
        #expect(next.store.isDamaged)
    }

    @Test func `an empty segment that a crash has left is no damage`() throws {
        let volume = SimVolume()
        try start(on: volume).flush()
        try volume.root.create("keys-0000000000000100")
        let next = try start(on: volume)
        #expect(!next.store.isDamaged)
    }

    @Test func `a missing log is reported as missing, with nothing set aside`() throws {
        _ = try start(on: SimVolume())
        let empty = SimVolume()
        _ = try AppendOnlyLogMarker.reconcile(in: dataDirectory.root, withLogOn: empty.root)
        let damage = try AppendOnlyLog.recover(on: empty.root, into: .ignoring).damage
        let reason = damage?.reason
        let setAside = damage?.setAside
        #expect(reason == "all append-only log files are missing")
        #expect(setAside == nil)
    }

    @Test(arguments: ["keys-0000000000000000", "keys-ffffffffffffffff"])
    func `a file with an impossible record number is ignored`(name: String) throws {
        let volume = SimVolume()
        try start(on: volume).flush()
        try volume.root.create(name)
        try volume.root.write([UInt8](repeating: 1, count: 100), to: name, at: 0)
        let next = try start(on: volume)
        #expect(!next.store.isDamaged)
    }

    @Test(arguments: 0..<30)
    func `a power cut neither invents a loss nor hides one`(operations: Int) throws {
        var generator = SplitMix64(seed: UInt64(operations))
        // The first round is the node's first start. The second round has lost that volume.
        for isLost in [false, true] {
            let volume = SimVolume()
            volume.operationsUntilCrash = operations
            try? start(on: volume).flush()
            volume.losePower(using: &generator)
            volume.operationsUntilCrash = nil
            let next = try start(on: volume)
            #expect(next.store.isDamaged == isLost)
        }
    }
}
