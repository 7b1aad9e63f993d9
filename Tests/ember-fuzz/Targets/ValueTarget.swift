import EmberCluster
import Keyspace
import RDBFormat
import RDBSpecimens

/// Payloads of one type in all its encodings, with a right checksum. What `RESTORE` takes must be
/// the same value after `DUMP` and `RESTORE`, and must not trap when it is cut into pieces.
protocol ValueTarget: FuzzTarget {
    static var specimens: [RDBSpecimen] { get }
}

extension ValueTarget {
    static var casesPerSecond: Double { 500 }
    static var summary: String { "RESTORE of \(name) in \(specimens.count) encodings" }

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        var mutator = Mutator(&random)
        let store = ValueStore(seed: random.next())
        for _ in 0..<128 {
            let specimen = random.pick(specimens)
            var bytes = specimen.bytes
            if random.chance(50) {
                bytes = mutator.mutate(bytes, with: specimens.map(\.bytes))
            } else {
                // The sizes stay right, so the fault reaches the checks behind them.
                for _ in 0...random.below(2) {
                    let other = random.chance(50) ? random.pick(bytes) : UInt8(random.below(256))
                    bytes[random.below(bytes.count)] = other
                }
            }
            let payload = bytes.withUnsafeBytes {
                ValuePayload.payload(
                    of: RDBType(rawValue: specimen.type)!, $0, version: specimen.version)
            }
            guard store.survives(payload) else { throw Flaw("\(specimen): \(bytes) changes") }
        }
    }
}

private struct ValueStore {
    private static let key = Array("k".utf8)
    private let slot = keySlot(key)
    private let keyspace: EmbeddedKeyspace<UnguardedPartitions>

    init(seed: UInt64) {
        keyspace = EmbeddedKeyspace(
            UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: seed, high: 1)))
    }

    func survives(_ payload: [UInt8]) -> Bool {
        _ = payload.withUnsafeBytes(ValuePayload.uncompressedByteCount)
        var pieces = try? ValuePieces(of: Self.key, payload: payload)
        while (try? pieces?.next()) != nil {}
        guard restore(DumpedKey(Self.key, payload: payload, expiry: 0)) else { return true }
        let digest = keyspace.digest(of: slot).digest
        let dumped = keyspace.dump([Self.key], in: slot, byteLimit: .max, now: 0).keys
        return dumped.allSatisfy(restore) && keyspace.digest(of: slot).digest == digest
    }

    private func restore(_ key: DumpedKey) -> Bool {
        keyspace.restore(key, in: slot, replaces: true, now: 0) == nil
    }
}

enum ListValueTarget: ValueTarget {
    static let name = "lists"
    static let specimens = RDBSpecimen.lists
}

enum SetValueTarget: ValueTarget {
    static let name = "sets"
    static let specimens = RDBSpecimen.sets
}

enum SortedSetValueTarget: ValueTarget {
    static let name = "zsets"
    static let specimens = RDBSpecimen.sortedSets
}

enum HashValueTarget: ValueTarget {
    static let name = "hashes"
    static let specimens = RDBSpecimen.hashes
}

enum StreamValueTarget: ValueTarget {
    static let name = "xstreams"
    static let specimens = RDBSpecimen.streams
}
