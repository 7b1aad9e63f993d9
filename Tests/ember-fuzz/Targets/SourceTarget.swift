import EmberCluster
import KeyImport

/// What a Redis says to a node that takes over its keys: read alike however it arrives.
enum SourceTarget: FuzzTarget {
    static let name = "sources"
    static let casesPerSecond = 300.0
    static let summary = "replication streams and replies of other servers, whole and in pieces"

    private static let snapshot =
        Array("REDIS0011".utf8) + [0, 1, 97, 1, 98, 0xFF] + Array(repeating: 0, count: 8)

    private static let commands = [
        "*1\r\n$4\r\nPING\r\n", "*2\r\n$6\r\nSELECT\r\n$1\r\n1\r\n", "\n",
        "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\nb\r\n", "*1\r\n$8\r\nFLUSHALL\r\n",
        "*3\r\n$4\r\nMOVE\r\n$1\r\na\r\n$1\r\n1\r\n", "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n",
    ]
    private static let replies = [
        "+OK\r\n", "-ERR no\r\n", ":-12\r\n", "$-1\r\n", "$3\r\nabc\r\n", "*0\r\n",
        "*2\r\n$1\r\n7\r\n*1\r\n$1\r\na\r\n",
    ]

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        var mutator = Mutator(&random)
        for _ in 0..<32 {
            let isStream = random.chance(60)
            var bytes = isStream ? stream(&random) : []
            for _ in 0...random.below(6) {
                bytes += Array(random.pick(isStream ? commands : replies).utf8)
            }
            if random.chance(80) { bytes = mutator.mutate(bytes) }
            let sizes = (0..<bytes.count).map { _ in 1 + random.below(9) }
            let read = isStream ? events : answers
            let whole = read(bytes, [bytes.count])
            let pieces = read(bytes, sizes)
            guard whole == pieces else {
                throw Flaw("\(bytes): \(whole) at once, \(pieces) in pieces")
            }
        }
    }

    private static func stream(_ random: inout SplitMix64) -> [UInt8] {
        let offset = random.chance(10) ? Int64.max - 9 : Int64(random.below(1_000))
        let mark = String(repeating: "m", count: 40)
        let isMarked = random.chance(50)
        let length = isMarked ? "$EOF:\(mark)" : "$\(snapshot.count)"
        return Array("+OK\r\n+FULLRESYNC \(mark) \(offset)\r\n\(length)\r\n".utf8) + snapshot
            + (isMarked ? Array(mark.utf8) : [])
    }

    /// Everything that was read, as text, and why the rest was not.
    private static func events(_ bytes: [UInt8], pieces: [Int]) -> [String] {
        let stream = SourceStream()
        _ = stream.greeting(nil, at: .zero)
        return read(bytes, pieces, receive: stream.receive) { () throws(ImportError) in
            try stream.next().map { "\($0), \(stream.position?.offset ?? 0)" }
        }
    }

    private static func answers(_ bytes: [UInt8], pieces: [Int]) -> [String] {
        var reader = ReplyReader()
        return read(bytes, pieces, receive: { reader.append($0) }) { () throws(ImportError) in
            try reader.next().map { "\($0)" }
        }
    }

    private static func read(
        _ bytes: [UInt8], _ pieces: [Int], receive: ([UInt8]) -> Void,
        next: () throws(ImportError) -> String?
    ) -> [String] {
        var items: [String] = []
        var start = 0
        for size in pieces where start < bytes.count {
            let end = min(bytes.count, start + size)
            receive(Array(bytes[start..<end]))
            start = end
            do throws(ImportError) {
                while let item = try next() { items.append(item) }
            } catch {
                return items + ["failure"]
            }
        }
        return items
    }
}
