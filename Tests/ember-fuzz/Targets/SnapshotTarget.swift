import EmberCluster
import RDBFormat

/// RDB files of other servers: read alike however they arrive, and never beyond their bytes.
enum SnapshotTarget: FuzzTarget {
    static let name = "snapshots"
    static let casesPerSecond = 1_000.0
    static let summary = "RDB files, whole and in pieces"

    private enum Item: Equatable {
        case item(RDBStream.Item)
        case failure
    }

    /// A value of each shape: strings, lists, pairs, groups of a stream, parts of a module.
    private static let values: [(type: UInt8, bytes: [UInt8])] = [
        (0, [1, 97]), (0, [0xC1, 1, 2]), (0, [0xC3, 4, 9, 0, 0x61, 0xC0, 0]),
        (1, [2, 1, 97, 1, 98]),
        (3, [1, 1, 97, 253]), (5, [1, 1, 97] + Array(repeating: 0, count: 8)),
        (4, [1, 1, 97, 1, 98]),
        (7, [0x81, 0, 0, 0, 0, 0, 0, 0, 9, 2, 5, 5, 1, 97, 0]), (18, [1, 2, 3, 1, 2, 3]),
        (15, [1, 1, 97, 1, 98, 1, 2, 3, 1, 1, 103, 1, 2, 0, 0]),
    ]

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        var mutator = Mutator(&random)
        for _ in 0..<32 {
            var file = Array("REDIS0011".utf8) + [0xFA, 1, 97, 1, 98, 0xFE, 0, 0xFB, 5, 1]
            for _ in 0...random.below(6) {
                let value = random.pick(values)
                if random.chance(20) { file += [0xFC, 1, 2, 3, 4, 5, 6, 7, 0] }
                file += [value.type, 1, UInt8(random.below(256))] + value.bytes
            }
            file += [0xFF] + Array(repeating: 0, count: 8)
            if random.chance(80) { file = mutator.mutate(file) }
            let whole = read(file, pieces: [file.count])
            let pieces = read(file, pieces: (0..<file.count).map { _ in 1 + random.below(9) })
            guard whole == pieces else {
                throw Flaw("\(file): \(whole) at once, \(pieces) in pieces")
            }
        }
    }

    private static func read(_ file: [UInt8], pieces: [Int]) -> [Item] {
        var stream = RDBStream()
        var input = InputBytes()
        var items: [Item] = []
        var start = 0
        for size in pieces where start < file.count {
            let end = min(file.count, start + size)
            input.append(Array(file[start..<end]))
            start = end
            do throws(RDBError) {
                while let item = try stream.next(from: &input) { items.append(.item(item)) }
            } catch {
                return items + [.failure]
            }
        }
        return items
    }
}
