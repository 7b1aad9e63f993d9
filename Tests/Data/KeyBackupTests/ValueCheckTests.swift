import EmberCluster
import KeyBackup
import Keyspace
import RDBFormat
import RDBSpecimens
import Testing

@Suite struct ValueCheckTests {
    private static let name = Array("k".utf8)

    /// The size of the value by the check and by the store; nil where it is refused.
    private func sizes(of payload: [UInt8]) -> (estimated: Int?, stored: Int?) {
        var check = ValueCheck()
        let estimated = check.storedByteCount(of: ImportedKey(Self.name, payload: payload))
        return (
            estimated,
            payload.withUnsafeBytes { try? ValuePayload.storedByteCount(of: $0) }
        )
    }

    @Test func `it refuses exactly the values that the store refuses`() throws {
        var random = SplitMix64(seed: 1)
        let specimens = [RDBSpecimen.lists, RDBSpecimen.sets, RDBSpecimen.sortedSets]
        for specimen in specimens.joined() + RDBSpecimen.hashes + RDBSpecimen.streams {
            let type = try #require(RDBType(rawValue: specimen.type))
            for round in 0..<300 {
                var bytes = specimen.bytes
                let index = Int.random(in: bytes.indices, using: &random)
                if round > 0 { bytes[index] = bytes.randomElement(using: &random) ?? 0 }
                let (estimated, stored) = sizes(
                    of: bytes.withUnsafeBytes {
                        ValuePayload.payload(of: type, $0, version: specimen.version)
                    })
                #expect((estimated == nil) == (stored == nil), "\(specimen): \(bytes)")
            }
        }
    }

    @Test(arguments: [5, 100, 2_000], [0, 12, 200])
    func `its estimate is within a quarter of the memory in the store`(
        count: Int, padding: Int
    ) throws {
        for command in ["APPEND", "RPUSH", "SADD", "ZADD", "HSET", "XADD"] {
            let store = Store(seed: 1)
            for number in 1...count {
                let text = "\(number)" + String(repeating: "x", count: padding)
                switch command {
                case "ZADD": store.execute(command, "k", "\(number)", text)
                case "HSET": store.execute(command, "k", "\(number)", text)
                case "XADD": store.execute(command, "k", "\(number)-1", "field", text)
                default: store.execute(command, "k", text)
                }
            }
            let keys = store.dump([Self.name], in: keySlot(Self.name), byteLimit: .max, now: 0).keys
            let sizes = sizes(of: try #require(keys.first).payload)
            let estimated = try #require(sizes.estimated)
            let stored = try #require(sizes.stored)
            #expect(abs(estimated - stored) <= stored / 4, "\(command): \(estimated), \(stored)")
        }
    }
}
