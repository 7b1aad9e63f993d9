import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import Testing

@testable import Simulator

/// One process after the other writes to one disk, and each ends in the middle of something.
/// The seeds from 13 on have databases.
@Suite struct CrashTests {
    private struct Run {
        /// The digest of the keys at each offset of the stream that was the end of a command.
        var digests: [UInt64: SlotDigest] = [0: SlotDigest()]
        /// The kernel has everything up to here.
        var written: UInt64 = 0
        /// The disk has everything up to here.
        var flushed: UInt64 = 0
    }

    /// Writes, flushes and copies until the disk fails.
    private func live(
        _ kept: KeptStore, _ run: inout Run, _ generator: inout SplitMix64, flushingOneIn: Int = 5
    ) {
        do {
            run.digests[kept.store.offset] = kept.digest
            while true {
                for _ in 0..<(1 + generator.below(4)) {
                    kept.write(using: &generator)
                    run.digests[kept.store.offset] = kept.digest
                }
                if kept.log.needsBase(for: 1 << 20) { _ = kept.store.beginBase() }
                // Copies come between the writes.
                var copied = 0
                while copied < 3_000, kept.store.copyNext(byteLimit: 100) { copied += 1 }
                try kept.commit()
                run.written = kept.store.offset
                guard generator.below(flushingOneIn) == 0 else { continue }
                try kept.flush()
                run.flushed = run.written
            }
        } catch {}
    }

    private func expectKept(_ kept: KeptStore, from least: UInt64, _ run: Run) {
        let offset = kept.store.offset
        #expect(offset >= least, "\(offset) of \(least) bytes are left")
        #expect(run.digests[offset] == kept.digest, "other keys at \(offset)")
    }

    @Test(arguments: 1...15) func `a killed process loses nothing that it had written`(
        seed: UInt64
    ) throws {
        var generator = SplitMix64(seed: seed)
        let volume = SimVolume()
        var run = Run()
        for bootCount in 1...8 as ClosedRange<UInt64> {
            volume.operationsUntilCrash = nil
            let kept = try KeptStore(volume)
            expectKept(kept, from: run.written, run)
            kept.use(seed > 12 ? .databases : .slots)
            kept.lead(since: bootCount)
            volume.operationsUntilCrash = generator.below(120)
            live(kept, &run, &generator)
        }
    }

    @Test(arguments: 1...15) func `a power cut loses only what was not flushed`(
        seed: UInt64
    ) throws {
        var generator = SplitMix64(seed: seed)
        let volume = SimVolume()
        var run = Run()
        for bootCount in 1...8 as ClosedRange<UInt64> {
            volume.operationsUntilCrash = nil
            let kept = try KeptStore(volume)
            expectKept(kept, from: run.flushed, run)
            kept.use(seed > 12 ? .databases : .slots)
            kept.lead(since: bootCount)
            volume.operationsUntilCrash = generator.below(120)
            live(kept, &run, &generator)
            volume.losePower(using: &generator)
        }
    }

    @Test func `kills and power cuts lose nothing flushed where records overwrite zeros`() throws {
        var preparedCount = 0
        for seed in 1...15 as ClosedRange<UInt64> {
            var generator = SplitMix64(seed: seed)
            let volume = SimVolume()
            var run = Run()
            for bootCount in 1...8 as ClosedRange<UInt64> {
                volume.operationsUntilCrash = nil
                let kept = try KeptStore(volume, flushesFirst: true)
                expectKept(kept, from: run.flushed, run)
                kept.use(.eighth)
                kept.lead(since: bootCount)
                volume.operationsUntilCrash = generator.below(200)
                live(kept, &run, &generator, flushingOneIn: 1 + generator.below(2))
                if kept.zeroCount > 0 { preparedCount += 1 }
                if generator.chance(750) { volume.losePower(using: &generator) }
            }
        }
        #expect(preparedCount >= 10)
    }

    /// - Parameter count: Of the writes in the flush that fails. Many take several segments.
    @Test(arguments: [1, 100])
    func `records of a failed flush are on the device once the next process has flushed`(
        count: Int
    ) throws {
        let volume = SimVolume()
        let first = try KeptStore(volume)
        first.lead(since: 1)
        try first.fill(10)
        for number in 0..<count {
            first.send("SET", "{t1}\(number)", String(repeating: "y", count: 1_500))
            try first.commit()
        }
        volume.failsNextFlush = true
        #expect(throws: KeptStore.Failure.self) { try first.flush() }
        let second = try KeptStore(volume)
        second.lead(since: 2)
        try second.fill(10, tag: "t2")
        let third = try KeptStore(volume.platter())
        #expect(third.repair == nil && third.digest == second.digest)
    }

    @Test func `a first checkpoint whose flush has failed is written again`() throws {
        let volume = SimVolume()
        _ = try KeptStore(volume)
        let bytes = try volume.root.read("checkpoint", from: 0, count: 100)
        try volume.root.create("checkpoint")
        try volume.root.flushDirectory()
        try volume.root.write(bytes, to: "checkpoint", at: 0)
        volume.failsNextFlush = true
        #expect(throws: DiskError.self) { try volume.root.flush("checkpoint") }
        _ = try KeptStore(volume)
        #expect(try volume.platter().root.read("checkpoint", from: 0, count: 100) == bytes)
    }

    @Test func `a crash during recovery changes nothing`() throws {
        for operations in 0..<12 {
            var generator = SplitMix64(seed: 7)
            let volume = SimVolume()
            var run = Run()
            let first = try KeptStore(volume)
            first.lead(since: 1)
            volume.operationsUntilCrash = 150
            live(first, &run, &generator)
            volume.losePower(using: &generator)
            volume.operationsUntilCrash = operations
            _ = try? KeptStore(volume)
            volume.losePower(using: &generator)
            volume.operationsUntilCrash = nil
            expectKept(try KeptStore(volume), from: run.flushed, run)
        }
    }
}
