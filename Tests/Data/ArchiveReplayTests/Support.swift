import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import RDBFormat
import Testing

typealias Store = EmbeddedKeyspace<UnguardedPartitions>

// At first shard 0 has the keys b and c, and shard 1 has a and d.
let slotA = keySlot("a")
let slotB = keySlot("b")
let usedSlots = SlotSet(["a", "b", "c", "d"].map { SlotRange(keySlot($0)) })

extension ArchivedCluster {
    /// A cluster with these keys in its base.
    static func withBase(_ commands: String...) async throws -> ArchivedCluster {
        let cluster = ArchivedCluster()
        for command in commands { cluster.run(command) }
        cluster.tick()
        try await cluster.backUp()
        return cluster
    }

    func keys(
        at time: Int64, of slots: SlotSet = usedSlots, matching pattern: String? = nil,
        _ settings: ArchiveReader.Settings = .init()
    ) async throws -> [ImportedKey] {
        let found = try await Self.reader(at: time, in: location, settings)
        let reader = try #require(found as ArchiveReader?, "\(time) is not in \(catalog.window)")
        return try await reader.keys(of: slots, matching: pattern)
    }

    func strings(at time: Int64) async throws -> [String: String] {
        strings(in: try await keys(at: time))
    }

    func strings(in keys: [ImportedKey]) -> [String: String] {
        let store = Store(holding: keys)
        return keys.reduce(into: [:]) { all, key in
            let name = String(decoding: key.name, as: UTF8.self)
            all[name] = store.execute(["GET \(name)"], at: 0).split(separator: "\r\n").last.map(
                String.init)
        }
    }

    /// Copies the keys of the slot to the target, as a migration does before its commit.
    func stage(_ slot: HashSlot, from source: Int, to target: Int) -> JobID {
        let job = log.beginMove(of: SlotSet(slot), from: source, to: target)
        #expect(primaries[target].store.beginArrival(in: SlotSet(slot)))
        copy(primaries[source].store.keys(in: slot, limit: .max), from: source, to: target)
        return job
    }

    func commit(_ job: JobID, of slot: HashSlot, to target: Int) {
        #expect(primaries[target].store.endArrival(in: SlotSet(slot), as: log.commitMove(job)))
    }

    /// The former owner learns of the move, and drops its keys.
    func drop(_ slot: HashSlot, at source: Int) {
        primaries[source].follow(log.state)
        #expect(primaries[source].store.dropOutdated(in: SlotSet(slot)).isEmpty)
    }

    func copy(_ names: [[UInt8]], from source: Int, to target: Int) {
        for name in names {
            let slot = keySlot(name)
            for key in primaries[source].store.dump([name], in: slot, byteLimit: 1, now: 0).keys {
                let refusal = primaries[target].store.restore(key, in: slot, replaces: true, now: 0)
                #expect(refusal == nil)
            }
        }
    }

    var segments: [String] { objects.names.filter { $0.contains("/segments/") } }
}

extension ArchiveReader {
    /// Also checks that each slot is finished once, and gets no key after that.
    func keys(of slots: SlotSet, matching pattern: String? = nil) async throws -> [ImportedKey] {
        var keys: [ImportedKey] = []
        var finished = SlotSet()
        try await read(slots, matching: pattern.map { Array($0.utf8) }) { batch in
            #expect(!batch.keys.contains { finished.contains($0.slot) })
            #expect(finished.intersection(batch.finished).isEmpty)
            keys += batch.keys
            finished = finished.union(batch.finished)
            return true
        }
        #expect(finished == slots)
        return keys
    }
}

extension Store {
    /// No key may come twice.
    init(holding keys: [ImportedKey]) {
        self = .makeEmpty()
        for key in keys {
            let dumped = DumpedKey(key.name, payload: key.payload ?? [], expiry: key.expiry)
            #expect(restore(dumped, in: keySlot(key.name), replaces: false, now: 0) == nil)
        }
    }
}
