import Keyspace

/// Reads the present values of keys that have changed at the source, each as `DUMP` and the time at
/// which it expires.
///
/// A value may be newer than the command that named its key. The stream then names the key again.
package struct ValueReader: Sendable {
    package enum Answer: Hashable, Sendable {
        case key(ImportedKey)
        /// The source at this address, `host:port`, has the key now.
        case moved([UInt8], to: String)
        /// The key is on its way to another node of the source, or the source is busy.
        case later([UInt8])
    }

    /// Names in the order in which they were told; ``waiting`` has those of them that still count.
    private var names = Line<[UInt8]>()
    private var waiting: Set<[UInt8]> = []
    private var asked = Line<[UInt8]>()
    private var replies = ReplyReader()
    /// The first reply of a pair.
    private var payload: Reply?
    private var loginReplies = 0
    /// Servers before Redis 7 tell only how long a key lives from now on.
    private var knowsExpiryTime = true

    /// About what the latest values took. It begins high, so that large ones do not come at once.
    private var usualByteCount = 512 << 10

    /// Maximum number of requests that are under way at a time, and of the bytes that they ask for.
    private static let requestLimit = 1_024
    private static let requestedByteLimit = 8 << 20

    package init() {}

    package var isIdle: Bool { waiting.isEmpty && asked.isEmpty }
    /// Keys whose present value was not read yet.
    package var backlog: Int { waiting.count + asked.count }

    package mutating func add(_ name: [UInt8]) {
        if waiting.insert(name).inserted { names.append(name) }
    }

    /// Returns the first bytes for a new connection. They repeat questions without an answer.
    package mutating func greeting(_ credentials: SourceCredentials?) -> [UInt8] {
        while let name = asked.popFirst() { add(name) }
        replies = ReplyReader()
        payload = nil
        loginReplies = credentials == nil ? 0 : 1
        return credentials?.request ?? []
    }

    package mutating func takeRequests() -> [UInt8] {
        var bytes: [UInt8] = []
        let limit = min(Self.requestLimit, max(1, Self.requestedByteLimit / usualByteCount))
        while asked.count < limit, let name = names.popFirst() {
            waiting.remove(name)
            asked.append(name)
            appendRequest([Array("DUMP".utf8), name], to: &bytes)
            let command = knowsExpiryTime ? "PEXPIRETIME" : "PTTL"
            appendRequest([Array(command.utf8), name], to: &bytes)
        }
        return bytes
    }

    package mutating func receive(_ bytes: [UInt8]) { replies.append(bytes) }

    /// Returns the next answer, or nil when more bytes are needed.
    ///
    /// - Parameter now: Unix milliseconds.
    package mutating func next(at now: Int64) throws(ImportError) -> Answer? {
        while let reply = try replies.next() {
            if loginReplies > 0 {
                loginReplies -= 1
                if case .error(let reason) = reply { throw ImportError(reason, isOfLogin: true) }
                continue
            }
            guard let payload else {
                payload = reply
                continue
            }
            self.payload = nil
            guard let name = asked.popFirst() else { throw .protocolBroken }
            if let answer = try answer(name, payload, expiry: reply, at: now) { return answer }
        }
        return nil
    }

    /// Nil when the key must be read again.
    private mutating func answer(
        _ name: [UInt8], _ payload: Reply, expiry: Reply, at now: Int64
    ) throws(ImportError) -> Answer? {
        switch (payload, expiry) {
        case (.error(let reason), _):
            let error = ImportError(reason)
            if reason.hasPrefix("ASK ") || error.mayPass { return .later(name) }
            guard reason.hasPrefix("MOVED "), let address = reason.split(separator: " ").last else {
                throw error
            }
            return .moved(name, to: String(address))
        case (.bulk(nil), _), (.bulk, .integer(-2)):
            usualByteCount = max(usualByteCount * 7 / 8, 1)
            return .key(ImportedKey(name, payload: nil))
        case (.bulk(let value?), .integer(let time)):
            usualByteCount = max(value.count, usualByteCount * 7 / 8, 1)
            let expiry = time < 0 ? 0 : knowsExpiryTime ? max(1, time) : now + min(time, .max - now)
            return .key(ImportedKey(name, payload: value, expiry: expiry))
        case (.bulk, .error(let reason)):
            guard reason.hasPrefix("ERR unknown command") else { throw ImportError(reason) }
            knowsExpiryTime = false
            add(name)
            return nil
        default: throw .protocolBroken
        }
    }
}

extension ImportedKey {
    /// Nil for a key that is not there, or that is of a type which this cluster stores.
    var leftOut: LeftOut? {
        guard let code = payload?.first else { return nil }
        let type = RDBType(rawValue: code)?.valueType ?? .module
        return type.isStored ? nil : LeftOut(.type(type), example: name)
    }
}
