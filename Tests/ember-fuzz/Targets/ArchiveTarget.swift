import ArchiveKit
import ArchiveReplay
import EmberCluster
import KeyArchive
import RDBFormat
import Synchronization
import WireCodec

/// Objects of an archive. Damage never changes a restore's keys. Whoever can write to the location
/// can also make valid frames around any bytes, and those must not stop a node.
enum ArchiveTarget: FuzzTarget {
    static let name = "archives"
    static let casesPerSecond = 100.0
    static let summary = "manifests, backups and segments, damaged or forged"

    private struct Sample {
        let objects: MemoryStore
        let state: ClusterState
        let time: Int64
        let keys: Set<ImportedKey>
    }

    /// Changes the plain bytes of some frames, after their checksum was compared.
    private struct ForgingCodec: FrameCodec {
        /// The last word of the object's name.
        let word: [UInt8]
        let seed: UInt64

        func encode(_ plain: [UInt8], context: [UInt8]) -> (bytes: [UInt8], key: UInt64) {
            (plain, 0)
        }

        func accepts(key: UInt64) -> Bool { true }

        func decode(_ stored: [UInt8], key: UInt64, context: [UInt8], byteCount: Int) -> [UInt8]? {
            var random = SplitMix64(seed: context.reduce(seed) { $0 &* 31 &+ UInt64($1) })
            guard context.starts(with: word), random.chance(70) else { return stored }
            var mutator = Mutator(&random)
            return mutator.mutate(stored)
        }
    }

    private static let slots = SlotSet(["a", "b"].map { SlotRange(keySlot($0)) })

    private static let sample = InlineExecutor.run { () -> Sample? in
        let cluster = ArchivedCluster()
        cluster.run("SET a 1", "HSET {a}h f 1", "RPUSH b 1 2", "SADD {b}s x")
        guard (try? await cluster.backUp()) != nil else { return nil }
        cluster.log.open(keySlot("a"), from: 1, to: 2)
        for round in 0..<3 {
            cluster.run("APPEND a 2", "HDEL {a}h f", "LPUSH b 3", "ZADD {b}z \(round) m")
            if round == 1 { cluster.failOver(0, keeping: cluster.primaries[0].stream.offset) }
            cluster.tick()
            cluster.tick()
            try? await cluster.archive()
        }
        let objects = cluster.objects
        let state = cluster.log.state
        let time = cluster.time - 50
        try? objects.remove((1..<cluster.catalog.number).map(cluster.catalog.names.manifest))
        return (try? await keys(at: time, in: objects.location())).map {
            Sample(objects: objects, state: state, time: time, keys: $0)
        }
    }

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        guard let sample, sample.keys.count == 4 else { throw Flaw("the sample is not restored") }
        let objects = MemoryStore()
        let names = sample.objects.names
        for name in names { objects[name] = sample.objects[name] }
        let name = random.pick(random.chance(40) ? names.filter { $0.contains("manif") } : names)
        if random.chance(20) {
            var mutator = Mutator(&random)
            objects[name] = mutator.mutate(objects[name] ?? [])
            let found = InlineExecutor.run {
                try? await keys(at: sample.time, in: objects.location())
            }
            guard found ?? sample.keys == sample.keys else {
                throw Flaw("\(name) gives other keys")
            }
            return
        }
        let word = Array((name.split(separator: "/").last ?? "").utf8)
        let forged = ArchiveLocation(objects, codec: ForgingCodec(word: word, seed: random.next()))
        let catalog = InlineExecutor.run {
            _ = try? await keys(at: sample.time, in: forged)
            return try? await forged.catalog(of: sample.state.id)
        }
        if let catalog { try lead(catalog, in: sample) }
    }

    private static func keys(
        at time: Int64, in location: ArchiveLocation
    ) async throws(ArchiveError) -> Set<ImportedKey> {
        var keys: Set<ImportedKey> = []
        let reader = try await ArchivedCluster.reader(at: time, in: location)
        try await reader?.verify(slots)
        try await reader?.read(slots, matching: nil) { batch in
            keys.formUnion(batch.keys)
            return true
        }
        return keys
    }

    /// A leader adopts the manifest. Its next entry must be one that all nodes can read.
    private static func lead(_ found: Catalog, in sample: Sample) throws(Flaw) {
        var catalog = found
        _ = (found.flushes, found.wantsBase(in: sample.state, interval: 1, at: sample.time))
        catalog.adopt(after: 1, at: 0)
        catalog.advance(to: sample.state, with: [])
        catalog.prune(for: sample.state, at: sample.time)
        _ = (catalog.hasNews(since: found), catalog.hasDropped(since: found))
        _ = sample.objects.names.filter(catalog.isGarbage)
        let entry = ClusterCommand.archive(
            .record(catalog.summary, through: catalog.appliedIndex, by: 1))
        guard (try? ClusterCommand(wireBytes: entry.wireBytes)) == entry else {
            throw Flaw("\(entry) cannot be read")
        }
    }
}

/// Runs asynchronous work that never waits on the caller's thread.
private final class InlineExecutor: TaskExecutor {
    private let jobs = Mutex<[UnownedJob]>([])

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        jobs.withLock { $0.append(job) }
    }

    static func run<Value: Sendable>(_ work: @escaping @Sendable () async -> Value?) -> Value? {
        let executor = InlineExecutor()
        let result = Outcome<Value>()
        Task.detached(executorPreference: executor) {
            let value = await work()
            result.value.withLock { $0 = .some(value) }
        }
        while true {
            if let value = result.value.withLock({ $0 }) { return value }
            executor.jobs.withLock { $0.popLast() }?
                .runSynchronously(on: executor.asUnownedTaskExecutor())
        }
    }

    private final class Outcome<Value: Sendable>: Sendable {
        let value = Mutex<Value??>(nil)
    }
}
