// The commands about the connection itself, and about the server as a whole.

import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import Keyspace
import RESPCodec
import Synchronization

extension RESPConnection {
    /// `PING [message]`
    func ping(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        switch frame.count {
        case 1: reply.simple("PONG")
        case 2: reply.bulk(frame[1])
        default: CommandTable.standard.wrongArgumentCount(CommandID(.ping), into: &reply)
        }
    }

    /// `QUIT`: the connection closes when all replies are written.
    func quit(into reply: inout ReplyWriter) {
        reply.ok()
        state.pointee.phase = .closing
    }

    /// Puts the connection back to how it began.
    func reset(into reply: inout ReplyWriter) {
        endSession()
        state.pointee.replyMode = .on
        state.pointee.readsCopies = false
        setVersion(.two, reply: &reply)
        info.details.withLock { $0.name = "" }
        reply.simple("RESET")
    }

    /// `SELECT index`. A cluster has one database, as in Redis.
    func select(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard let index = integer(frame[1], into: &reply) else { return }
        if index == 0 {
            reply.ok()
        } else {
            reply.error("ERR SELECT is not allowed in cluster mode")
        }
    }

    /// `TIME`: seconds since 1970, and microseconds of the second.
    func time(into reply: inout ReplyWriter) {
        // A time before 1970 comes from a wrong clock. It becomes 0, because the reply is unsigned.
        let now = UInt64(clamping: NodeClock.wallMicroseconds())
        reply.array(2)
        reply.bulk(decimal: now / 1_000_000)
        reply.bulk(decimal: now % 1_000_000)
    }

    /// `ROLE`: what this node is in its shard.
    func role(into reply: inout ReplyWriter) {
        ReplicationPicture(server.published.view, server.service.replicas.status)
            .writeRole(into: &reply)
    }

    // MARK: HELLO

    /// `HELLO [protover [AUTH username password] [SETNAME clientname]]`
    func hello(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        guard let (version, name) = helloOptions(frame, into: &reply) else { return }
        if let name { info.details.withLock { $0.name = name } }
        setVersion(version ?? state.pointee.version, reply: &reply)
        writeGreeting(into: &reply)
    }

    func protocolVersion(setBy hello: CommandFrame) -> RESPVersion? {
        var unused = ReplyWriter(capacity: 128)
        return helloOptions(hello, into: &unused)?.version
    }

    /// Writes the error and returns nil if the arguments are wrong.
    private func helloOptions(
        _ frame: CommandFrame, into reply: inout ReplyWriter
    ) -> (version: RESPVersion?, name: String?)? {
        guard frame.count > 1 else { return (nil, nil) }
        guard admitsSize(of: frame, into: &reply) else { return nil }
        guard let number = parseDecimal(frame[1]) else {
            reply.error("ERR Protocol version is not an integer or out of range")
            return nil
        }
        guard let version = RESPVersion(rawValue: Int(number)) else {
            reply.error("NOPROTO unsupported protocol version")
            return nil
        }
        var name: String?
        for position in stride(from: 2, to: frame.count, by: 2) {
            let left = frame.count - position - 1
            if equalsIgnoringCase(frame[position], "auth"), left >= 2 {
                refusePassword(into: &reply)
                return nil
            }
            guard equalsIgnoringCase(frame[position], "setname"), left >= 1 else {
                reply.error(text: "ERR Syntax error in HELLO option '\(text(frame[position]))'")
                return nil
            }
            name = clientText(frame[position + 1], into: &reply)
            guard name != nil else { return nil }
        }
        return (version, name)
    }

    private func setVersion(_ version: RESPVersion, reply: inout ReplyWriter) {
        state.pointee.version = version
        reply.version = version
        info.details.withLock { $0.version = version.rawValue }
    }

    private func writeGreeting(into reply: inout ReplyWriter) {
        let view = server.published.view
        reply.map(7)
        reply.bulk("server")
        reply.bulk("redis")
        reply.bulk("version")
        reply.bulk(text: ServerContext.redisVersion)
        reply.bulk("proto")
        reply.integer(state.pointee.version.rawValue)
        reply.bulk("id")
        reply.integer(Int64(info.id))
        reply.bulk("mode")
        reply.bulk("cluster")
        reply.bulk("role")
        reply.bulk(view.state.role(of: view.selfID) == .replica ? "replica" : "master")
        reply.bulk("modules")
        reply.array(0)
    }

    /// There are no passwords yet, so giving one is a mistake of the client's configuration.
    func refusePassword(into reply: inout ReplyWriter) {
        reply.error(
            """
            ERR AUTH <password> called without any password configured for the default user. \
            Are you sure your configuration is correct?
            """)
    }

    /// Text that `CLIENT LIST` can show as it is. Otherwise writes the error and returns nil.
    ///
    /// - Parameter subject: What the error calls the text.
    func clientText(
        _ bytes: UnsafeRawBufferPointer, as subject: String = "Client names",
        into reply: inout ReplyWriter
    ) -> String? {
        // `CLIENT LIST` composes the texts of all clients.
        let byteLimit = 1_024
        guard bytes.count <= byteLimit else {
            reply.error(text: "ERR \(subject) cannot be longer than \(byteLimit) bytes.")
            return nil
        }
        guard bytes.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            reply.error(
                text: "ERR \(subject) cannot contain spaces, newlines or special characters.")
            return nil
        }
        return text(bytes)
    }
}
