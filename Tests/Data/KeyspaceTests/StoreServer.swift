import CommandGrammar
import EmberCluster
import Keyspace
import RESPCodec

/// A store that answers as a server does, for comparisons.
final class StoreServer: ComparedServer {
    var store: StoreHarness
    var keyspace: EmbeddedKeyspace<UnguardedPartitions> { store.keyspace }

    init(partitionCount: Int = 4, seed: UInt64 = 1) {
        store = StoreHarness(partitionCount: partitionCount, seed: seed)
    }

    func replies(to requests: [Request]) throws -> [Reply] {
        try requests.map { request in
            var reader = ReplyReader(execute(request))
            let reply = try reader.next()
            precondition(reader.isAtEnd, "more than one reply to \(request.commandLine)")
            return reply
        }
    }

    private func execute(_ request: Request) -> [UInt8] {
        switch request.name {
        case "hello": store.version = request.word(1) == "3" ? .three : .two
        case "config":
            var limits = keyspace.encodingLimits
            limits[keyPath: Self.limit(named: request.word(2))] = Int(request.word(3))!
            keyspace.setEncodingLimits(limits)
        case _ where request.mayBlock: return store.unitReplies(.allSlots, [request])
        default: return store.reply(to: request)
        }
        return Array("+OK\r\n".utf8)
    }

    private static func limit(named name: String) -> WritableKeyPath<EncodingLimits, Int> {
        switch name {
        case "hash-max-listpack-entries": \.hashEntries
        case "hash-max-listpack-value": \.hashValueBytes
        case "set-max-intset-entries": \.setIntsetEntries
        case "zset-max-listpack-entries": \.sortedSetEntries
        case "zset-max-listpack-value": \.sortedSetValueBytes
        case "list-max-listpack-size": \.listSize
        case "stream-node-max-entries": \.streamNodeEntries
        case "stream-node-max-bytes": \.streamNodeBytes
        case "hll-sparse-max-bytes": \.hllSparseBytes
        default: preconditionFailure("no limit is named \(name)")
        }
    }
}
