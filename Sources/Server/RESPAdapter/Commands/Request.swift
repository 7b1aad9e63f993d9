import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization
import Synchronization

/// What every handler gets: the arguments, the server, and who has sent them. It gives no access to
/// the connection. The arguments are valid only during the call of the handler.
struct Request {
    let id: CommandID
    let frame: CommandFrame
    let server: ServerContext
    let sender: ClientInfo
    /// Whether a script sends the command while it holds partitions. The handler must lock none.
    var holdsKeys = false

    /// Number of arguments with the name of the command.
    var count: Int { frame.count }
    var name: String { ServerCommand.table[id].fullName }
    var view: ClusterView { server.published.view }
    /// The sender as jobs record it.
    var author: String {
        let user = sender.details.withLock { $0.user }
        return Job.Creator.client(.resp, user: user, address: "\(sender.address)").text
    }

    var arityError: CommandError { .line("ERR wrong number of arguments for '\(name)' command") }

    /// For a subcommand with more arguments than it takes.
    var subcommandError: CommandError {
        .line(
            "ERR unknown subcommand or wrong number of arguments for '\(text(at: 1))'. "
                + "Try \(text(at: 0).uppercased()) HELP.")
    }

    /// For a read of what the log holds. A node that was reset answers for itself, as in Redis:
    /// `redis-cli` asks it before it adds it to a cluster.
    func requireMembership() throws(CommandError) {
        let membership = view.membership
        guard membership != .removed, let refusal = membership.refusal else { return }
        throw .line(RESPErrorTable.line(for: refusal, in: server.keyspaceKind))
    }

    /// Whether the argument is this lower-case keyword, in either case.
    func has(_ keyword: StaticString, at position: Int) -> Bool {
        equalsIgnoringCase(frame[position], keyword)
    }

    /// Bytes that are not UTF-8 are replaced.
    func text(at position: Int) -> String { String(decoding: frame[position], as: UTF8.self) }

    func integer(at position: Int) throws(CommandError) -> Int {
        guard let value = parseDecimal(frame[position]) else {
            throw .line("ERR value is not an integer or out of range")
        }
        return Int(value)
    }

    func slot(at position: Int) throws(CommandError) -> HashSlot {
        guard let slot = parseDecimal(frame[position]).flatMap({ HashSlot(Int($0)) }) else {
            throw .line("ERR Invalid or out of range slot")
        }
        return slot
    }

    /// The slots that these arguments name, each of them once.
    ///
    /// - Parameter areRanges: Whether the arguments are pairs of a first and a last slot.
    func slots(at positions: Range<Int>, areRanges: Bool = true) throws(CommandError) -> SlotSet {
        let step = areRanges ? 2 : 1
        guard positions.count % step == 0 else { throw arityError }
        var slots = SlotSet()
        for position in stride(from: positions.lowerBound, to: positions.upperBound, by: step) {
            let start = try slot(at: position)
            let end = try slot(at: position + step - 1)
            guard let range = SlotRange(start, end) else {
                throw .line("ERR start slot number \(start) is greater than end slot number \(end)")
            }
            for slot in range.slots where !slots.insert(slot) {
                throw .line("ERR Slot \(slot) specified multiple times")
            }
        }
        return slots
    }

    /// The node need not be a member.
    func nodeID(at position: Int) throws(CommandError) -> NodeID {
        guard let id = NodeID(hexDigits: frame[position]) else { throw unknownNode(at: position) }
        return id
    }

    func member(at position: Int, of view: ClusterView) throws(CommandError) -> ClusterNode {
        let id = try nodeID(at: position)
        guard let node = view.state.nodes[id] else { throw unknownNode(at: position) }
        return node
    }

    /// Writes a request of any client as an array. Its arguments are keys and values, so a user
    /// that may not read all keys gets only the name.
    func write(commandOfOthers words: [[UInt8]], into reply: inout ReplyWriter) {
        let readsAllKeys = sender.details.withLock { $0.rights.readsAllKeys }
        reply.array(words.count)
        for (position, word) in words.enumerated() {
            if position == 0 || readsAllKeys {
                word.withUnsafeBytes { reply.bulk($0) }
            } else {
                reply.bulk(text: redactedText)
            }
        }
    }

    func unknownNode(at position: Int) -> CommandError {
        .quoting("ERR Unknown node ", Array(frame[position]))
    }
}

/// The error reply of a handler that has written nothing.
enum CommandError: Error {
    /// The line without its leading `-`.
    case line(String)
    /// A text, and behind it bytes of the request, which need not be UTF-8.
    case quoting(StaticString, [UInt8])

    static let syntax = line("ERR syntax error")

    func write(into reply: inout ReplyWriter) {
        switch self {
        case .line(let text): reply.error(text: text)
        case .quoting(let text, let bytes): bytes.withUnsafeBytes { reply.error(text, $0) }
        }
    }
}

extension ReplyWriter {
    /// One pair of a map, with a bulk string as its value.
    mutating func field(_ name: StaticString, _ value: String) {
        bulk(name)
        bulk(text: value)
    }

    /// One pair of a map, with an integer as its value.
    mutating func field(_ name: StaticString, _ value: some BinaryInteger) {
        bulk(name)
        integer(Int64(value))
    }
}
