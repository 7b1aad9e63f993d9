import EmberCluster
import KeyStorage
@testable import ShardReplication
@testable import Simulator
import Testing

/// "The cluster decides about fsync" in KeyStorage/DESIGN.md.
@Suite struct FlushSwitchTests {
    private let volume = SimVolume()

    private func primary(flushesFirst: Bool) throws -> KeptStore {
        let kept = try KeptStore(volume, flushesFirst: flushesFirst)
        kept.lead(since: 5)
        try kept.fill(10)
        return kept
    }

    private func begin(_ flushesFirst: Bool, in kept: KeptStore) {
        kept.store.beginFlushSwitch(to: flushesFirst, on: kept)
        kept.store.continueFlushSwitch(on: kept)
    }

    private func flush(_ kept: KeptStore) throws {
        try kept.flush()
        kept.store.continueFlushSwitch(on: kept)
    }

    /// Whether a process would trust the files if the power failed now.
    private func isTrusted() throws -> Bool {
        try KeptStore(volume.platter(), at: BootPlace(rawValue: 2)).store.keptBoot != .none
    }

    @Test func `a store flushes until its files durably say that it does not`() throws {
        let kept = try primary(flushesFirst: true)
        begin(false, in: kept)
        #expect(try isTrusted() && kept.writer.state.flushesFirst)
        try flush(kept)
        #expect(try !isTrusted() && kept.writer.state.replyLimit == .max)
        #expect(kept.store.persistence == .everysec && !kept.store.isSwitchingFlushes)
    }

    @Test func `a store that starts to flush holds acknowledgements before it says so`() throws {
        let kept = try primary(flushesFirst: false)
        kept.send("SET", "{t0}late", "1")
        try kept.commit()
        #expect(kept.kept == kept.store.journaled)
        begin(true, in: kept)
        #expect(
            kept.kept < kept.store.journaled && kept.writer.state.replyLimit < kept.store.offset)
        #expect(kept.store.persistence == .everysec)
        try flush(kept)
        #expect(kept.store.persistence == .always)
        #expect(try KeptStore(volume.platter()).digest == kept.digest)
        try flush(kept)
        #expect(try isTrusted())
    }

    @Test func `a store does not stop flushing while it may fall back to trusted files`() throws {
        let kept = try primary(flushesFirst: true)
        kept.store.follow(primaryOf: KeptStore.shard)
        kept.store.beginCopy(at: 10)
        begin(false, in: kept)
        try flush(kept)
        #expect(try isTrusted() && kept.writer.state.flushesFirst)
        kept.store.abandonCopy(in: KeptStore.shard)
        kept.store.continueFlushSwitch(on: kept)
        #expect(try isTrusted() && kept.writer.state.flushesFirst)
        try flush(kept)
        #expect(try !isTrusted() && !kept.writer.state.flushesFirst)
    }

    @Test func `a reload does not bring back the mode of the start`() throws {
        let kept = try primary(flushesFirst: true)
        begin(false, in: kept)
        try flush(kept)
        kept.store.follow(primaryOf: KeptStore.shard)
        kept.store.beginCopy(at: 10)
        kept.store.abandonCopy(in: KeptStore.shard)
        kept.store.proceed(try #require(kept.store.histories))
        try flush(kept)
        #expect(try !isTrusted() && kept.store.persistence == .everysec)
    }

    @Test(arguments: 0..<40 as Range<UInt64>)
    func `trusted files have every acknowledged write, at each step of any switches`(
        seed: UInt64
    ) throws {
        var generator = SplitMix64(seed: seed)
        let kept = try primary(flushesFirst: seed.isMultiple(of: 2))
        var acknowledged: UInt64 = 0
        for _ in 0..<40 {
            switch generator.below(4) {
            case 0: begin(generator.chance(500), in: kept)
            case 1: try flush(kept)
            default: kept.send("INCR", "{t0}counter")
            }
            try kept.commit()
            acknowledged = max(acknowledged, min(kept.store.offset, kept.writer.state.replyLimit))
            let next = try KeptStore(volume.platter(), at: BootPlace(rawValue: 2)).store
            #expect(next.keptBoot == .none || next.offset >= acknowledged)
        }
    }
}
