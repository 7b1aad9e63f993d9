// Clients that send their commands as a script, which the product's runner executes (see "Scripts"
// in DataPath/DESIGN.md).
//
// The script replies as a transaction of the same commands would, so all checkers of keys apply. A
// script that never ends has no reply for them. So they report any trace that it leaves.

import DataPath
import EmberCluster
import Keyspace
import LuaSandbox
import RESPCodec

/// The way in which a client sends its commands as one script.
struct SimScript {
    enum Course: String {
        case ends
        /// It loops after its commands.
        case loops
        /// It is slow before its commands too.
        case dawdles
    }

    /// The script executes the commands in `ARGV`, each behind its length.
    private static let source = """
        if ARGV[1] == 'dawdles' then for i = 1, 3000 do end end
        local replies, at = {}, 2
        while at <= #ARGV do
            local count = tonumber(ARGV[at])
            local reply = redis.pcall(unpack(ARGV, at + 1, at + count))
            local code = type(reply) == 'table' and reply.err and reply.err:match('%u+')
            if code == 'NOREPLICAS' or code == 'CLUSTERDOWN' or code == 'LOADING' then
                return reply
            end
            replies[#replies + 1], at = reply, at + count + 1
        end
        while ARGV[1] ~= 'ends' do end
        if #replies == 1 then return replies[1] end
        return replies
        """

    /// Whether the first key is declared. No other key is.
    let declaresKey: Bool
    let isInTransaction: Bool
    var course = Course.ends

    /// Nil for commands that are sent as they are. A share of 0 draws no number.
    init?(for commands: [[[UInt8]]], share: Int, _ random: inout SplitMix64) {
        let names = commands.map { String(decoding: $0[0], as: UTF8.self) }
        guard share > 0, !names.contains(where: { $0 == "FLUSHALL" || $0.first == "B" }),
            random.chance(share)
        else { return nil }
        declaresKey = random.chance(500)
        isInTransaction = random.chance(200)
        if random.chance(100) { course = random.chance(950) ? .dawdles : .loops }
    }

    /// With databases, a node that does not serve says `READONLY`.
    private static let standaloneSource = source.replacing("CLUSTERDOWN", with: "READONLY")

    fileprivate func words(of request: DataRequest) -> [[UInt8]] {
        let commands = request.commands
        let source = request.database == nil ? Self.source : Self.standaloneSource
        let first = commands.joined().first { $0.first == UInt8(ascii: "{") }
        let keys = declaresKey ? [first].compactMap { $0 } : []
        var words = ["EVAL", source, "\(keys.count)"].map { Array($0.utf8) } + keys
        words.append(Array(course.rawValue.utf8))
        for command in commands { words += [Array("\(command.count)".utf8)] + command }
        return words
    }
}

extension World {
    /// Returns the slot of the request, or nil if the reply depends on no keys of a primary.
    func execute(
        _ script: SimScript, of request: DataRequest, at node: SimNode, _ process: SimProcess,
        into reply: inout ReplyWriter
    ) -> HashSlot? {
        guard run(script, of: request, at: node, process, into: &reply) else { return nil }
        let slot = request.slot
        if !reply.isEmpty, reply.bytes.first != UInt8(ascii: "-") {
            for checker in checkers { checker.served(slot, by: node, in: self) }
        }
        return slot
    }

    /// Runs the script of a request.
    ///
    /// - Returns: Whether the reply depends on keys.
    func run(
        _ script: SimScript, of request: DataRequest, asking: Asking? = nil, at node: SimNode,
        _ process: SimProcess, into reply: inout ReplyWriter
    ) -> Bool {
        var script = script
        // A script that never ends is a fault.
        if network.isHealed { script.course = .ends }
        let thread = SimScriptThread(
            of: process, wallMilliseconds: node.clock.wallMilliseconds(at: time),
            database: request.database, readsCopies: request.readsCopies, asking: asking,
            isSlow: script.course != .ends)
        withCommandFrame(script.words(of: request)) { frame in
            guard let id = thread.commands.resolve(frame, into: &reply) else { return }
            guard script.isInTransaction else {
                return thread.executeOther(id, frame, into: &reply)
            }
            thread.executeTransaction(id, frame, into: &reply)
        }
        return thread.dependsOnKeys
    }
}

/// The node's I/O thread, for one script.
private final class SimScriptThread: ScriptThread {
    private static let table: CommandTable = {
        var eval = CommandSpec(
            "eval", -3, .noScript, keys: [.counted(at: 2, .readWrite)], .scripting)
        eval.script = .source
        eval.inTransaction = .inUnit
        let containers = CommandTable.standard.all.filter { !$0.id.isExecutedByKeyspace }
        return CommandTable(serverCommands: containers + [eval])
    }()

    let wallMilliseconds: Int64
    let database: Database?
    let readsCopies: Bool
    let asking: Asking?
    private(set) var dependsOnKeys = false
    private let process: SimProcess
    /// The time between two polls grows, so that a slow script reaches its limit after a few.
    private var step: Int64
    private var clock = Instant.zero

    init(
        of process: SimProcess, wallMilliseconds: Int64, database: Database?, readsCopies: Bool,
        asking: Asking?, isSlow: Bool
    ) {
        self.process = process
        self.wallMilliseconds = wallMilliseconds
        self.database = database
        self.readsCopies = readsCopies
        self.asking = asking
        step = isSlow ? 1_000_000 : 0
    }

    var commands: CommandTable { Self.table }
    var gate: ServingGate { process.gate }
    var keyspace: EmbeddedKeyspace<UnguardedPartitions> { process.keyspace }
    var store: AnyKeyspace { AnyKeyspace(keyspace.partitions) }
    var scriptRunner: ScriptRunner { process.scriptRunner }
    var userName: String { "default" }
    var pausesWrites: Bool { false }

    /// The reply is that of the script alone.
    func executeTransaction(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        let session = ClientSession()
        session.begin(into: &reply)
        reply.removeAll()
        session.queue(id, frame, byteLimit: 1 << 20, self, into: &reply)
        guard reply.bytes.first == UInt8(ascii: "+") else { return }
        reply.removeAll()
        session.execute(self, into: &reply)
        guard reply.bytes.starts(with: "*1\r\n".utf8) else { return }
        let element = Array(reply.bytes.dropFirst(4))
        reply.truncate(to: 0)
        element.withUnsafeBytes { reply.raw($0) }
    }

    func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        scriptRunner.execute(id, frame, self, into: &reply)
    }

    func readClock() -> Instant {
        clock = clock.advanced(by: .nanoseconds(step))
        step = min(2 * step, 10_000_000_000)
        return clock
    }

    func wait(for _: RequestWait) { process.isPostponed = true }
    func dependOnKeys() { dependsOnKeys = true }

    // The world sees the offset of the stream, and has neither users nor statistics.
    func acknowledgeWrite() {}
    func repeatError() {}
    func permits(_: CommandID, _: CommandFrame) -> Bool { true }
    func refusal(ofScripted _: CommandID, _: CommandFrame) -> String? { nil }
    func willRun(_: CommandID, _: CommandFrame) {}
    func willCall() {}
    func didCall(_: CommandID, _: CommandFrame, reply _: UnsafeRawBufferPointer) {}
    func didReject(_: CommandID?, reply _: UnsafeRawBufferPointer) {}
    func log(_: ScriptLogLevel, _: UnsafeRawBufferPointer) {}
    func attend(during _: SlowScript, at _: Instant) {}
    func receiverCount(_: CommandID, _: CommandFrame) -> Int { 0 }
    func publish(_: CommandID, _: CommandFrame) {}

    func executeScripted(
        _ id: CommandID, _: CommandFrame, holdsKeys _: Bool, into _: inout ReplyWriter
    ) {
        preconditionFailure("\(id) in a script of a simulated client")
    }

    func changeSlots(_: Transaction, into _: inout ReplyWriter) {
        preconditionFailure("simulated clients change no slots by transactions")
    }
}
