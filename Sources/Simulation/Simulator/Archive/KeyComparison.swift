import EmberCluster
import Keyspace

/// Compares dumped keys. Equal values may have different payloads, because each store has its own
/// encodings and hash seeds.
final class KeyComparison {
    private lazy var keyspace = EmbeddedKeyspace(
        UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 1, high: 2)))
    /// The calls so far, and those of them in which a half was not known.
    private(set) var counts = (all: 0, unknown: 0)

    /// The first difference; nil if there is none, or if a half is not known.
    ///
    /// - Parameter halves: Of a key that is in several, the first copy counts.
    func difference(of found: [DumpedKey], from halves: [[DumpedKey]?]) -> String? {
        counts.all += 1
        guard !halves.contains(nil) else {
            counts.unknown += 1
            return nil
        }
        var expected: [DumpedKey] = []
        for key in halves.compactMap(\.self).joined()
        where !expected.contains(where: { $0.key == key.key }) {
            expected.append(key)
        }
        for key in found {
            guard let index = expected.firstIndex(where: { $0.key == key.key }) else {
                return "\(Self.text(key.key)) is too much"
            }
            let other = expected.remove(at: index)
            guard !isEqual(key, other) else { continue }
            return "\(Self.text(key.key)) is \(Self.describe(key)), not \(Self.describe(other))"
        }
        return expected.first.map { "\(Self.text($0.key)) is missing" }
    }

    private func isEqual(_ left: DumpedKey, _ right: DumpedKey) -> Bool {
        left == right || digest(of: left) ?? .unknown == digest(of: right)
    }

    /// The slot has the keys of former calls too, but those are the same for both sides.
    private func digest(of key: DumpedKey) -> SlotDigest? {
        let slot = keySlot(key.key)
        guard keyspace.restore(key, in: slot, replaces: true, now: 0) == nil else { return nil }
        return keyspace.digest(of: slot).digest
    }

    private static func describe(_ key: DumpedKey) -> String {
        "\(text(key.payload)) (\(key.payload.count) bytes, expiry \(key.expiry))"
    }

    /// The printable bytes, for messages.
    static func text(_ bytes: [UInt8]) -> String {
        String(decoding: bytes.prefix(80).filter { (32..<127).contains($0) }, as: UTF8.self)
    }
}
