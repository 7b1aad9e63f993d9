import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import ShardReplication
@testable import Simulator

@Suite struct AppendOnlyLogTests {
    @Test func `the position in the shard's stream is kept with the keys`() throws {
        let volume = SimVolume()
        let first = try KeptStore(volume)
        first.lead(since: 5)
        try first.fill(10)
        let second = try KeptStore(volume)
        #expect(second.store.position == first.store.position)
        #expect(second.repair == nil)
        #expect(second.send("GET", "{t0}1").hasPrefix("-LOADING"))
        second.lead(since: 9)
        #expect(second.send("GET", "{t0}1").hasPrefix("$50"))
        #expect(second.store.histories?.former.map(\.end) == [first.store.offset])
    }

    @Test func `a whole base makes room, and nothing is lost`() throws {
        let volume = SimVolume()
        let kept = try KeptStore(volume)
        kept.lead(since: 1)
        for _ in 0..<20 { try kept.fill(20) }
        let before = kept.log.byteCount
        #expect(kept.log.needsBase(for: 1 << 20))
        #expect(kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 1_000) {}
        try kept.commit()
        try kept.flush()
        #expect(kept.log.byteCount < before / 4)
        #expect(!kept.log.needsBase(for: 1 << 20))
        let next = try KeptStore(volume)
        #expect(next.digest == kept.digest)
    }

    @Test(arguments: [false, true])
    func `a lost first file counts only if something was flushed`(isFlushed: Bool) throws {
        let volume = SimVolume()
        let kept = try KeptStore(volume)
        kept.lead(since: 1)
        for number in 0..<60 {
            kept.send("SET", "{t0}\(number)", String(repeating: "x", count: 50))
            try kept.commit()
            if isFlushed { try kept.flush() }
        }
        try volume.root.remove(kept.segments[0])
        if isFlushed {
            #expect(throws: AppendOnlyLogError.self) { try KeptStore(volume) }
        } else {
            let next = try KeptStore(volume)
            #expect(next.repair == "the log was reset, because none of its data had been fsynced")
            #expect(next.store.position == nil)
            next.lead(since: 2)
            try next.fill(10)
            #expect(try KeptStore(volume).digest == next.digest)
        }
    }

    @Test func `a log that is much larger than the keys is written anew at once`() throws {
        let kept = try KeptStore(SimVolume())
        kept.lead(since: 1)
        try kept.fill(100)
        #expect(kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 1_000) {}
        try kept.commit()
        try kept.flush()
        #expect(!kept.log.needsBase(for: 1 << 20))
        #expect(kept.log.needsBase(for: 0))
    }

    @Test func `a base has large values whole, also one that changes all the time`() throws {
        let volume = SimVolume()
        let kept = try KeptStore(volume)
        kept.lead(since: 1)
        let value = String(repeating: "0123456789", count: 10_000)
        for name in ["idle", "changing"] { kept.send("SET", "{t0}\(name)", value) }
        #expect(kept.store.beginBase())
        var stepCount = 0
        while kept.store.copyNext(byteLimit: 500) {
            stepCount += 1
            if stepCount % 10 == 0 { kept.send("APPEND", "{t0}changing", "x") }
        }
        // Its slots, and the pieces of the values.
        #expect(stepCount > HashSlot.count + 100)
        try kept.commit()
        try kept.flush()
        let next = try KeptStore(volume)
        #expect(next.digest == kept.digest)
    }

    @Test func `a copy of another store counts when it is whole`() throws {
        let volume = SimVolume()
        let own = try KeptStore(volume)
        own.lead(since: 1)
        try own.fill(20)
        let digest = own.digest
        let position = own.store.position
        let other = try KeptStore(SimVolume())
        other.lead(since: 2, isFollowed: true)
        for number in 0..<30 { other.send("SET", "{t1}\(number)", "1") }

        // The other store becomes the primary. Its copy is on the way.
        own.store.follow(primaryOf: KeptStore.shard)
        own.store.beginCopy(at: other.store.offset)
        var copy: [UInt8] = []
        var cursor = SlotCursor()
        _ = other.store.keyspace.copyKeys(
            of: keySlot("t1"), from: &cursor, byteLimit: .max, withGeneration: true, into: &copy)
        _ = try copy.withUnsafeBytes { bytes throws(LinkEnd) in try own.store.apply(copy: bytes) }
        try own.commit()
        try own.flush()
        let aborted = try KeptStore(volume.platter())
        #expect(aborted.repair == "an incomplete full sync was discarded")
        #expect(aborted.digest == digest)
        #expect(aborted.store.position == position)

        own.store.endCopy(try #require(other.store.histories))
        try own.commit()
        let whole = try KeptStore(volume)
        #expect(whole.repair == nil)
        #expect(whole.digest == other.digest)
        #expect(whole.store.position == other.store.position)
    }

    /// Takes a part of a copy, as over a link that breaks.
    private func beginCopy(into kept: KeptStore) throws {
        // A process ends when its disk fails.
        guard kept.failure == nil else { return }
        kept.store.follow(primaryOf: KeptStore.shard)
        kept.store.abandonCopy(in: KeptStore.shard)
        guard kept.failure == nil else { return }
        kept.store.beginCopy(at: 10)
        let other = try KeptStore(SimVolume())
        for number in 0..<50 { other.send("SET", "{t1}\(number)", "1") }
        var copy: [UInt8] = []
        var cursor = SlotCursor()
        _ = other.store.keyspace.copyKeys(
            of: keySlot("t1"), from: &cursor, byteLimit: .max, withGeneration: true, into: &copy)
        _ = try copy.withUnsafeBytes { bytes throws(LinkEnd) in try kept.store.apply(copy: bytes) }
        try kept.commit()
        try kept.flush()
    }

    @Test func `copies that break do not fill the disk, whenever a crash comes`() throws {
        for operations in 0..<60 {
            var generator = SplitMix64(seed: UInt64(operations))
            let volume = SimVolume()
            let kept = try KeptStore(volume)
            kept.lead(since: 1)
            try kept.fill(20)
            let digest = kept.digest
            let position = kept.store.position
            let size = kept.log.byteCount
            volume.operationsUntilCrash = operations == 0 ? nil : operations
            for _ in 0..<10 { try? beginCopy(into: kept) }
            if operations == 0 { #expect(kept.log.byteCount < size + 10_000) }
            volume.losePower(using: &generator)
            volume.operationsUntilCrash = nil
            let next = try KeptStore(volume)
            #expect(next.digest == digest, "after \(operations) operations")
            #expect(next.store.position == position)
        }
    }

    @Test func `what comes from a broken copy before the next one begins is dropped too`() throws {
        let volume = SimVolume()
        let kept = try KeptStore(volume)
        kept.lead(since: 1)
        try kept.fill(20)
        let digest = kept.digest
        let position = kept.store.position
        try beginCopy(into: kept)
        // The end of the first copy and the begin of the second are written together.
        let other = try KeptStore(SimVolume())
        other.send("SET", "{t0}1", "foreign")
        var copy: [UInt8] = []
        var cursor = SlotCursor()
        _ = other.store.keyspace.copyKeys(
            of: keySlot("t0"), from: &cursor, byteLimit: .max, withGeneration: true, into: &copy)
        _ = try copy.withUnsafeBytes { bytes throws(LinkEnd) in try kept.store.apply(copy: bytes) }
        try beginCopy(into: kept)
        let next = try KeptStore(volume)
        #expect(next.digest == digest)
        #expect(next.store.position == position)
    }

    /// "Replicas and failover" in ShardReplication/DESIGN.md: whether a member that comes back has
    /// all that it had acknowledged.
    @Test func `a store knows whether its disk may have lost something`() throws {
        let here = BootPlace(rawValue: 1)
        let elsewhere = BootPlace(rawValue: 2)
        func boot(after flushesFirst: Bool, stops: Bool, at place: BootPlace) throws -> Boot {
            let volume = SimVolume()
            let kept = try KeptStore(volume, at: here, flushesFirst: flushesFirst)
            kept.lead(since: 5)
            try kept.fill(5)
            if stops { kept.store.noteStop() }
            try kept.commit()
            return try KeptStore(volume, at: place).store.keptBoot
        }
        let all = Boot(epoch: 5, nonce: 1)
        #expect(try boot(after: false, stops: false, at: here) == all)
        #expect(try boot(after: false, stops: false, at: elsewhere) == .none)
        #expect(try boot(after: false, stops: false, at: .unknown) == .none)
        #expect(try boot(after: false, stops: true, at: elsewhere) == all)
        #expect(try boot(after: true, stops: false, at: elsewhere) == all)
    }

    @Test func `what may be missing is remembered until the store has caught up`() throws {
        let volume = SimVolume()
        let elsewhere = BootPlace(rawValue: 2)
        let first = try KeptStore(volume)
        first.lead(since: 5)
        try first.fill(5)
        #expect(try KeptStore(volume, at: elsewhere).store.keptBoot == .none)
        let second = try KeptStore(volume, at: elsewhere)
        second.store.boot = Boot(epoch: 6, nonce: 1)
        second.store.proceed(try #require(second.store.histories))
        try second.commit()
        #expect(try KeptStore(volume, at: elsewhere).store.keptBoot == .none)
        second.store.noteCaughtUp()
        try second.commit()
        #expect(!second.store.isRecovered)
        #expect(try KeptStore(volume, at: elsewhere).store.keptBoot == second.store.boot)
    }

    @Test func `damage before the last flush stops the node and names the position`() throws {
        let volume = SimVolume()
        let kept = try KeptStore(volume)
        kept.lead(since: 1)
        try kept.fill(100)
        let name = kept.segments[1]
        let byte = try volume.root.read(name, from: 500, count: 1)
        try volume.root.write([byte[0] ^ 1], to: name, at: 500)
        do {
            _ = try KeptStore(volume)
            Issue.record("the damage was not found")
        } catch {
            guard case .damaged(name, let offset, _) = error else {
                Issue.record("\(error)")
                return
            }
            #expect((16...500).contains(offset))
            #expect(error.description.contains("\(name) is damaged at byte \(offset)"))
        }
        try volume.root.remove(name)
        #expect(throws: AppendOnlyLogError.self) { _ = try KeptStore(volume) }
    }

    /// The last record before a power cut says that the damaged one had been flushed.
    @Test func `one record is enough to prove a loss`() throws {
        let volume = SimVolume()
        // The log begins without a checkpoint, so the lack of one proves nothing.
        volume.byteCountLimit = 0
        let kept = try KeptStore(volume)
        volume.byteCountLimit = nil
        kept.lead(since: 1)
        try kept.commit()
        let name = try #require(kept.segments.last)
        let start = try #require(try volume.root.byteCount(of: name))
        kept.send("SET", "{t0}a", "1")
        try kept.commit()
        try kept.flush()
        kept.send("SET", "{t0}b", "2")
        try kept.commit()
        let end = try #require(try volume.root.byteCount(of: name))
        try volume.root.write([UInt8](repeating: 0, count: 100), to: name, at: end)
        try volume.root.write([0xFF], to: name, at: start + 33)
        try volume.root.remove("checkpoint")
        #expect(throws: AppendOnlyLogError.self) { _ = try KeptStore(volume) }
    }

    @Test func `a full disk takes the same records later`() throws {
        let volume = SimVolume()
        let kept = try KeptStore(volume)
        kept.lead(since: 1)
        try kept.fill(10)
        volume.byteCountLimit = volume.usedByteCount + 20
        kept.send("SET", "{t0}last", "1")
        for _ in 0..<3 {
            #expect(!kept.writeJournal())
            try kept.flush()
            #expect(kept.admission == .stalled)
        }
        volume.byteCountLimit = nil
        try kept.flush()
        try kept.commit()
        #expect(try KeptStore(volume).digest == kept.digest)
    }
}
