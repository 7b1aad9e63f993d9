import ClusterService
import HostSystem
import KeyImport
import Keyspace
import RESPCodec
import Synchronization

/// The subcommands of `CLIENT`.
enum ClientCommands {

    static func getName(_ request: Request, into reply: inout ReplyWriter) {
        let name = request.sender.details.withLock { $0.name }
        name.isEmpty ? reply.null() : reply.bulk(text: name)
    }

    static func setName(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let name = try request.clientText(at: 2)
        client.options.isImport = name == TargetFence.name && client.mayImport
        client.options.tracker.isExport = name == exportConnectionName && client.mayImport
        request.sender.details.withLock { $0.name = name }
        reply.ok()
    }

    /// `CLIENT SETINFO LIB-NAME|LIB-VER value`, as of Redis 7.2.
    static func setInfo(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let isName = request.has("lib-name", at: 2)
        guard isName || request.has("lib-ver", at: 2) else {
            throw .line("ERR Unrecognized option '\(request.text(at: 2))'")
        }
        let value = try request.clientText(at: 3, as: isName ? "lib-name" : "lib-ver")
        request.sender.details.withLock { details in
            if isName { details.libraryName = value } else { details.libraryVersion = value }
        }
        reply.ok()
    }

    static func info(_ request: Request, into reply: inout ReplyWriter) {
        request.sender.touch(request.id, at: NodeClock.now())
        reply.verbatim(request.sender.line(at: NodeClock.now()) + "\n")
    }

    /// `CLIENT LIST [TYPE type] [ID id ...]`
    static func list(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let now = NodeClock.now()
        request.sender.touch(request.id, at: now)
        var clients = request.server.registry.clients.sorted { $0.id < $1.id }
        if request.count == 4, request.has("type", at: 2) {
            clients = clients.filter(try request.clientType(at: 3))
        } else if request.count > 3, request.has("id", at: 2) {
            let ids = Set((3..<request.count).map { parseDigits(request.frame[$0]) })
            guard !ids.contains(nil) else { throw .line("ERR Invalid client ID") }
            clients = clients.filter { ids.contains($0.id) }
        } else if request.count != 2 {
            throw .syntax
        }
        reply.verbatim(clients.map { $0.line(at: now) + "\n" }.joined())
    }

    /// `CLIENT NO-EVICT ON|OFF`
    static func protect(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let isOn = request.has("on", at: 2)
        guard isOn || request.has("off", at: 2) else { throw .syntax }
        request.sender.pushes.isProtected = isOn
        reply.ok()
    }

    /// `CLIENT NO-TOUCH ON|OFF`
    static func setNoTouch(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.has("on", at: 2) || request.has("off", at: 2) else { throw .syntax }
        client.options.tracker.touchesKeys = request.has("off", at: 2)
        reply.ok()
    }

    /// `CLIENT REPLY ON|OFF|SKIP`
    static func setReplyMode(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        if request.has("on", at: 2) {
            client.options.replyMode = .on
            reply.ok()
        } else if request.has("off", at: 2) {
            client.options.replyMode = .off
        } else if request.has("skip", at: 2) {
            if client.options.replyMode != .off { client.options.replyMode = .skipNext }
        } else {
            throw .syntax
        }
    }

    /// `MONITOR`. As in Redis, a second one gets no reply.
    static func monitor(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard !client.isInExec else {
            throw .line("ERR MONITOR isn't allowed for DENY BLOCKING client")
        }
        guard request.server.monitors.set(request.sender, isMonitor: true) else { return }
        client.recordChange("monitor_commands")
        reply.ok()
    }
}

extension Request {
    /// Reads a type of client. No client has the type of a primary or of a replica.
    ///
    /// - Returns: Whether a client has this type.
    func clientType(at position: Int) throws(CommandError) -> (ClientInfo) -> Bool {
        let type = text(at: position)
        guard ["normal", "master", "replica", "slave", "pubsub"].contains(type.lowercased()) else {
            throw .line("ERR Unknown client type '\(type)'")
        }
        if has("pubsub", at: position) { return { $0.isSubscriber } }
        let isNormal = has("normal", at: position)
        return { isNormal && !$0.isSubscriber }
    }

    /// An argument that `CLIENT LIST` can show as it is.
    ///
    /// - Parameter subject: What an error calls the text.
    func clientText(
        at position: Int, as subject: String = "Client names"
    ) throws(CommandError) -> String {
        // `CLIENT LIST` composes the texts of all clients.
        let byteLimit = ClientFilter.textByteLimit
        guard frame[position].count <= byteLimit else {
            throw .line("ERR \(subject) cannot be longer than \(byteLimit) bytes.")
        }
        guard frame[position].allSatisfy({ (0x21...0x7E).contains($0) }) else {
            throw .line("ERR \(subject) cannot contain spaces, newlines or special characters.")
        }
        return text(at: position)
    }
}

let clientHelp = [
    "CACHING (YES|NO)",
    "    Turns tracking on or off for the next command, in OPTIN or OPTOUT mode.",
    "GETNAME", "    Returns the name of this connection.",
    "GETREDIR",
    "    Returns the client ID that gets invalidations (0: this client, -1: tracking is off).",
    "ID", "    Returns the ID of this connection.",
    "INFO", "    Describes this connection in the format of CLIENT LIST.",
    "KILL ip:port", "    Closes the connection from this address.",
    "KILL filter value [filter value ...]",
    "    Closes the connections that match all filters: ID, ADDR, LADDR, USER, TYPE, NAME, MAXAGE",
    "    in seconds, and SKIPME (YES|NO). By default, this connection is skipped.",
    "LIST [TYPE type] [ID id ...]", "    Lists the client connections, one per line.",
    "NO-EVICT (ON|OFF)",
    "    Keeps this connection open when clients exceed --max-memory-clients.",
    "NO-TOUCH (ON|OFF)",
    "    Stops this client's commands from updating the LRU and LFU data of keys.",
    "PAUSE milliseconds [WRITE|ALL]", "    Delays writes, or all commands, for the given time.",
    "REPLY (ON|OFF|SKIP)", "    Turns replies on or off, or skips the next reply.",
    "SETINFO (LIB-NAME|LIB-VER) value", "    Records the name or version of the client library.",
    "SETNAME name", "    Sets the name of this connection.",
    "TRACKING (ON|OFF) [REDIRECT id] [BCAST] [PREFIX prefix ...] [OPTIN] [OPTOUT] [NOLOOP]",
    "    Sends invalidations for keys that this client may have cached.",
    "TRACKINGINFO", "    Shows the tracking options of this connection.",
    "UNBLOCK id [TIMEOUT|ERROR]", "    Interrupts the blocking command of another connection.",
    "UNPAUSE", "    Ends a CLIENT PAUSE early.",
]
