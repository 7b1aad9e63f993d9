import CommandGrammar
import EmberCluster
import Keyspace
import RESPCodec
import TestKit

/// Sends random commands of the grammar, some of them in units, and lets time pass.
struct RandomWriter {
    /// Of all keys that it writes to. They are also its databases, if the store has such.
    static let slots = tags.map { keySlot($0) }
    private static let tags = ["{t0}", "{t1}", "{t2}"]

    /// All requests so far.
    private(set) var history: [Request] = []
    private var generator: CommandGenerator
    /// Blocked clients, which later writes serve. The oldest give up.
    private var waiters: [Waiter] = []
    /// For each partition, the pass that runs between the commands.
    private var cursors: [Int: DefragmentationCursor] = [:]

    /// - Parameter families: Nil means all, with large values.
    init(seed: UInt64, families: [CommandFamily]? = nil) {
        generator = CommandGenerator(
            seed: seed, families: families ?? CommandFamily.all + [.largeValues])
        generator.chooseRows()
    }

    mutating func below(_ bound: Int) -> Int { generator.below(bound) }

    /// - Parameter slot: Gets most of the commands, if it is one of ``slots``.
    mutating func step(_ store: inout StoreHarness, favoring slot: HashSlot? = nil) {
        generator.now = store.now
        let index = slot.flatMap { below(4) > 0 ? Self.slots.firstIndex(of: $0) : nil } ?? below(3)
        generator.tag = Self.tags[index]
        defragment(Self.slots[index], of: store)
        if store.database != nil {
            // All databases have keys of the same names.
            store.database = Database(Self.slots[index])
            generator.tag = Self.tags[0]
            if below(12) == 0 { return runUnitOfDatabases(on: store) }
        }
        switch below(80) {
        case 0: store.now += Int64(below(3_000))
        case 1: _ = store.keyspace.expireSome(now: store.now, limit: 3)
        case 2: generator.chooseRows()
        case 3, 4, 5, 6:
            let slot = Self.slots[index]
            let database = store.database
            let requests = (0...below(4)).map { _ in next() }
            _ = store.unit(
                .slot(slot), requests.filter { Self.routing($0, in: database) == .slot(slot) })
        case 7, 8:
            let requests = (0...below(4)).map { _ in
                generator.tag = Self.tags[below(3)]
                return next()
            }
            _ = store.unit(.allSlots, requests)
        case 9, 10, 11, 12: runScript(in: Self.slots[index], on: store)
        default: send(next(), to: store)
        }
    }

    /// Commands on several databases, with flushes. Half of those with a savepoint are undone.
    private mutating func runUnitOfDatabases(on store: borrowing StoreHarness) {
        let requests = (0...below(6)).map { _ in
            switch below(40) {
            case 0: Request(words: "FLUSHALL")
            case 1..<5: Request(words: "FLUSHDB")
            case 5..<15: Request(words: "SELECT", "\(Self.slots[below(3)])")
            default: next()
            }
        }
        _ = store.unitReplies(.allSlots, requests, undoing: [nil, false, true, true][below(4)])
    }

    private mutating func defragment(_ slot: HashSlot, of store: borrowing StoreHarness) {
        let partition = store.keyspace.layout.partition(of: slot)
        var cursor = cursors[partition] ?? DefragmentationCursor()
        store.defragment(partition, from: &cursor, workLimit: 16)
        cursors[partition] = cursor.isAtEnd ? nil : cursor
    }

    /// Most of these scripts are undone. No copy and no replica may show a trace of them.
    private mutating func runScript(in slot: HashSlot, on store: borrowing StoreHarness) {
        let unit = ScriptUnit(store.keyspace.partitions)
        let now = store.now
        let database = store.database
        var reply = ReplyWriter(capacity: 256)
        unit.hold(below(4) == 0 ? .allSlots : .slot(slot))
        for request in (0...below(6)).map({ _ in next() })
        where Self.routing(request, in: database) == .slot(slot) {
            withCommandFrame(request) { frame in
                guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
                let call = KeyspaceCall(id, frame, slot: slot, in: database, now: now)
                unit.execute(call, into: &reply)
            }
        }
        below(4) == 0 ? unit.commit() : unit.undo()
        unit.release()
    }

    private mutating func send(_ request: Request, to store: borrowing StoreHarness) {
        let waiter = request.mayBlock ? Waiter(isConnected: { true }, wake: {}) : nil
        var reader = ReplyReader(store.reply(to: request, waiter: waiter))
        if let waiter, reader.isAtEnd { waiters.append(waiter) }
        if waiters.count > 12 { store.keyspace.release(waiters.removeFirst()) }
        guard request.name == "dump", let payload = try? reader.next().strings.first else { return }
        generator.remember(payload: payload)
    }

    /// A damaged request may name a key without the tag. It is drawn again then.
    private mutating func next() -> Request {
        while true {
            let request = generator.next()
            if case .slot(let slot)? = Self.routing(request), !Self.slots.contains(slot) {
                continue
            }
            history.append(request)
            return request
        }
    }

    private static func routing(_ request: Request, in database: Database? = nil) -> KeyRouting? {
        var reply = ReplyWriter(capacity: 256)
        return withCommandFrame(request) { frame in
            CommandTable.standard.resolve(frame, into: &reply)
                .map { CommandTable.standard.routing(of: frame, for: $0, in: database) }
        }
    }
}
