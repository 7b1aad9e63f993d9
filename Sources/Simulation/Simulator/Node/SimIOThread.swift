import DataPath
import EmberCluster
import Keyspace
import RESPCodec

/// The node's I/O thread, for one request of a client.
struct SimIOThread: CommandThread {
    let process: SimProcess
    let wallMilliseconds: Int64
    let database: Database?
    var readsCopies = false
    var asking: Asking?

    var gate: ServingGate { process.gate }
    var keyspace: EmbeddedKeyspace<UnguardedPartitions> { process.keyspace }
    var store: AnyKeyspace { AnyKeyspace(keyspace.partitions) }

    func wait(for _: RequestWait) { process.isPostponed = true }

    /// The world holds every reply that is no refusal.
    func dependOnKeys() {}

    func verdict(on id: CommandID, _ frame: CommandFrame) -> ServingGate.Verdict {
        let routing = commands.routing(of: frame, for: id, in: database)
        return gate.admit(
            ServingGate.Request(id, frame, at: routing, readsCopies: readsCopies, in: database))
    }

    func execute(
        _ id: CommandID, _ frame: CommandFrame, by verdict: ServingGate.Verdict,
        waiter: Waiter? = nil, into reply: inout ReplyWriter
    ) {
        let routing = commands.routing(of: frame, for: id, in: database)
        var call = KeyspaceCall(
            id, frame, slot: routing.slot ?? History.watchedSlots[0], in: database,
            now: wallMilliseconds, diskByteLimit: gate.diskByteLimit(for: id))
        call.waiter = waiter.map { .passUnretained($0) }
        let reason = gate.execute(call, by: verdict, asking: asking, in: keyspace, into: &reply)
        if let reason { wait(for: reason) }
        if id.isKeyed { process.countCommands(1, on: call.slot) }
    }

    /// `MULTI`, the commands and `EXEC` come in one batch. The client needs the first refusal only.
    func executeTransaction(
        _ queued: [[[UInt8]]], in session: ClientSession, into reply: inout ReplyWriter
    ) {
        session.begin(into: &reply)
        for command in queued {
            reply.removeAll()
            withCommandFrame(command) { frame in
                guard let id = commands.resolve(frame, into: &reply) else { return }
                session.queue(id, frame, byteLimit: 1 << 20, self, into: &reply)
            }
            guard reply.bytes.first == UInt8(ascii: "+") else { return }
        }
        reply.removeAll()
        if let slot = session.transaction?.routing.slot {
            process.countCommands(queued.count, on: slot)
        }
        session.execute(self, into: &reply)
    }

    func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        preconditionFailure("\(id) in a transaction of a simulated client")
    }

    func changeSlots(_ transaction: Transaction, into reply: inout ReplyWriter) {
        preconditionFailure("simulated clients change no slots by transactions")
    }
}

extension SimProcess {
    /// Nanoseconds. Simulated clients send few commands, and their load should still matter.
    private static let commandCost: UInt64 = 1_000_000

    func countCommands(_ count: Int, on slot: HashSlot) {
        dataThread.commandCounts[slot, default: 0] += UInt64(count)
    }

    /// The runtime samples by a timer. Here the leader's question does, so other runs pay nothing.
    func sampleProcessorTime(at now: Instant) {
        let counts = dataThread.commandCounts
        keyspace.watchTraffic(at: now) { counts[$0, default: 0] * Self.commandCost }
    }
}
