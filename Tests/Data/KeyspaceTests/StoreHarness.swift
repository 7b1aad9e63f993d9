import EmberCluster
import Keyspace
import RESPCodec
import TestKit

/// A store with one client, which sends requests as the adapter would.
struct StoreHarness: ~Copyable {
    let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    var now: Int64 = 1_700_000_000_000
    var version = RESPVersion.two
    /// Puts every key into slot 0, so that requests over several keys run as they do outside a
    /// cluster.
    var usesOneSlot = false
    var replyByteLimit = Int.max
    /// The one that the client has selected; nil in the keyspace `slots`.
    var database: Database?

    init(partitionCount: Int = 4, seed: UInt64 = 1) {
        keyspace = EmbeddedKeyspace(
            UnguardedPartitions(
                partitionCount: partitionCount, seed: HashSeed(low: seed, high: ~seed)))
    }

    /// The store serves all databases from now on, and the client is in the first.
    mutating func useDatabases() {
        keyspace.follow(.everySlot(in: .databases), at: .zero)
        database = .zero
    }

    /// Parses, resolves, routes, executes; the reply as text.
    func send(raw request: [UInt8]) -> String {
        var parser = RequestParser()
        var reply = ReplyWriter(version: version)
        request.withUnsafeBytes { input in
            guard case .request(let frame, let consumed) = parser.next(input) else {
                return reply.error("TEST not one request")
            }
            precondition(consumed == request.count, "more than one request")
            execute(frame, into: &reply)
        }
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    func send(line: String) -> String {
        send(raw: Array(line.utf8) + [0x0D, 0x0A])
    }

    func send(_ words: String...) -> String { send(words) }

    func send(_ words: [String]) -> String { send(bytes: words.map { Array($0.utf8) }) }

    func send(bytes words: [[UInt8]]) -> String {
        String(decoding: reply(to: words), as: UTF8.self)
    }

    /// - Parameter waiter: Lets the command block. The reply is empty if it does.
    func reply(to words: [[UInt8]], waiter: Waiter? = nil) -> [UInt8] {
        var reply = ReplyWriter(version: version)
        reply.byteLimit = replyByteLimit
        withCommandFrame(words) { frame in
            guard var call = call(frame, in: database, into: &reply) else { return }
            call.waiter = waiter.map { .passUnretained($0) }
            keyspace.execute(call, into: &reply)
        }
        if reply.hasOverflowed { reply.replaceOverflow(since: 0, isOfWrite: true) }
        return Array(reply.bytes)
    }

    /// The replies of the commands, executed as one unit. A `SELECT` holds until its end.
    func unit(_ scope: UnitScope, _ commands: [String]...) -> String {
        unit(scope, commands.map { $0.map { Array($0.utf8) } })
    }

    func unit(_ scope: UnitScope, _ commands: [[[UInt8]]]) -> String {
        String(decoding: unitReplies(scope, commands), as: UTF8.self)
    }

    /// - Parameter undoing: Whether to undo the unit. Nil: it has no savepoint.
    func unitReplies(_ scope: UnitScope, _ commands: [[[UInt8]]], undoing: Bool? = nil) -> [UInt8] {
        var reply = ReplyWriter(version: version)
        var database = database
        let savepoint = Savepoint()
        keyspace.withUnit(scope) { unit in
            for words in commands {
                if database != nil, words[0] == Array("SELECT".utf8) {
                    database = Database(Int(String(decoding: words[1], as: UTF8.self))!)
                    continue
                }
                withCommandFrame(words) { frame in
                    guard let call = call(frame, in: database, into: &reply) else { return }
                    guard undoing != nil else { return unit.execute(call, into: &reply) }
                    savepoint.execute(call, in: unit, into: &reply)
                }
            }
            if undoing == true { savepoint.undo(in: unit) } else { savepoint.commit(in: unit) }
        }
        return Array(reply.bytes)
    }

    private func execute(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard let call = call(frame, in: database, into: &reply) else { return }
        keyspace.execute(call, into: &reply)
    }

    /// Nil when the request was answered with an error.
    private func call(
        _ frame: CommandFrame, in database: Database?, into reply: inout ReplyWriter
    ) -> KeyspaceCall? {
        guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return nil }
        var slot = HashSlot(0)!
        switch CommandTable.standard.routing(of: frame, for: id, in: database) {
        case .anywhere: break
        case .slot(let found): slot = found
        case .crossSlot where usesOneSlot: break
        case .crossSlot:
            reply.error("CROSSSLOT Keys in request don't hash to the same slot")
            return nil
        }
        if usesOneSlot { slot = HashSlot(0)! }
        return KeyspaceCall(id, frame, slot: slot, in: database, now: now)
    }

    func checkInvariants() {
        for index in 0..<keyspace.layout.partitionCount {
            keyspace.partitions.withPartition(index) { $0.checkInvariants() }
        }
    }
}

/// The bulk strings of a flat array reply.
func bulks(_ reply: String) -> [String] {
    let lines = reply.split(separator: "\r\n", omittingEmptySubsequences: false)
    return lines.indices.dropLast().filter { lines[$0].first == "$" && lines[$0] != "$-1" }
        .map { String(lines[$0 + 1]) }
}
