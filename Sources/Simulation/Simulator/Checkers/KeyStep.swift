// What a correct store answers, one key at a time. It shares no code with the store.

/// What is known about one key.
enum KeyContent: Equatable {
    /// Nobody knows what the primary had when it began.
    case unknown
    case nothing
    /// The expiry is in Unix milliseconds.
    case text([UInt8], expiry: Int64? = nil)
    /// A collection; see KeyStep+Collections.swift. It is not empty.
    case items([String], expiry: Int64? = nil)

    var expiry: Int64? {
        switch self {
        case .unknown, .nothing: nil
        case .text(_, let expiry), .items(_, let expiry): expiry
        }
    }
}

/// A command, or the part of one that is about one key, with its reply.
struct KeyStep {
    let name: String
    /// Nil for commands on all keys.
    let key: [UInt8]?
    let arguments: [[UInt8]]
    let reply: [UInt8]
    /// The key whose value this one gets.
    var source: [UInt8]?
    /// A blocking pop names its key before its element.
    var skippedTextCount = 0

    /// The steps of a single command or of a transaction; nil if the reply does not fit.
    static func steps(of commands: [[[UInt8]]], _ reply: [UInt8]) -> [KeyStep]? {
        guard let replies = commands.count > 1 ? elements(of: reply) : [reply],
            replies.count == commands.count
        else { return nil }
        var steps: [KeyStep] = []
        for (command, reply) in zip(commands, replies) where reply.first != UInt8(ascii: "-") {
            let name = String(decoding: command[0], as: UTF8.self)
            let words = Array(command[1...])
            switch name {
            case "MSET":
                steps += stride(from: 0, to: words.count, by: 2).map {
                    KeyStep(name: "SET", key: words[$0], arguments: [words[$0 + 1]], reply: reply)
                }
            case "MGET":
                guard let values = elements(of: reply), values.count == words.count else {
                    return nil
                }
                steps += zip(words, values).map {
                    KeyStep(name: "GET", key: $0, arguments: [], reply: $1)
                }
            default:
                let whole = KeyStep(
                    name: name, key: words.first, arguments: Array(words.dropFirst()), reply: reply)
                steps += collectionSteps(name, words, reply) ?? [whole]
            }
        }
        return steps
    }

    var isRead: Bool {
        ["GET", "PTTL", "DBSIZE", "EXISTS"].contains(name) || Self.wholeReads.contains(name)
    }

    /// Changes the content as the step does.
    ///
    /// - Parameters:
    ///   - now: The wall clock of the node, in Unix milliseconds.
    ///   - latest: No wall clock has shown a later time. A primary whose clock was ahead may have
    ///     removed a key that has not expired here.
    /// - Returns: The reply of a correct store, if the step has got another one.
    func check(on content: inout KeyContent, now: Int64, latest: Int64) -> [UInt8]? {
        guard content != .unknown else {
            content = learned(now: now)
            return nil
        }
        var cases = [content]
        if let expiry = content.expiry, latest > expiry {
            cases = now > expiry ? [.nothing] : [content, .nothing]
        }
        let outcomes = cases.map { outcome(on: $0, now: now) }
        let possible = outcomes.filter { $0.reply == reply }.map(\.content)
        guard let first = possible.first else { return outcomes[0].reply }
        // A replica hides an expired key, and keeps it.
        if !isRead { content = possible.allSatisfy { $0 == first } ? first : .unknown }
        return nil
    }

    private func outcome(
        on content: KeyContent, now: Int64
    ) -> (reply: [UInt8], content: KeyContent) {
        var text: [UInt8]?
        var expiry: Int64?
        if case .text(let bytes, let time) = content {
            text = bytes
            expiry = time
        }
        switch name {
        case "SET":
            let expiry = arguments.count > 1 ? now + Self.number(arguments[2]) : nil
            return (Array("+OK\r\n".utf8), .text(arguments[0], expiry: expiry))
        case "DEL": return (Self.integer(text == nil ? 0 : 1), .nothing)
        case "INCR":
            let next = (text.map(Self.number) ?? 0) + 1
            return (Self.integer(next), .text(Array("\(next)".utf8), expiry: expiry))
        case "APPEND":
            let next = (text ?? []) + arguments[0]
            return (Self.integer(Int64(next.count)), .text(next, expiry: expiry))
        case "PEXPIRE":
            if case .items(let items, _) = content {
                return (Self.integer(1), .items(items, expiry: now + Self.number(arguments[0])))
            }
            guard let text else { return (Self.integer(0), .nothing) }
            return (Self.integer(1), .text(text, expiry: now + Self.number(arguments[0])))
        case "PERSIST":
            return (Self.integer(expiry == nil ? 0 : 1), text.map { .text($0) } ?? .nothing)
        case "PTTL":
            return (Self.integer(text == nil ? -2 : expiry.map { $0 - now } ?? -1), content)
        case "GET":
            guard let text else { return (Array("$-1\r\n".utf8), content) }
            return (Array("$\(text.count)\r\n".utf8) + text + Array("\r\n".utf8), content)
        case "TAKE": return (reply, content)
        case "GONE": return (reply, .nothing)
        default:
            var items: [String] = []
            if case .items(let known, _) = content { items = known }
            let before = Array("that for [\(items.joined(separator: ", "))]".utf8)
            guard change(&items) else { return (before, content) }
            return (reply, items.isEmpty ? .nothing : .items(items, expiry: content.expiry))
        }
    }

    /// What the step reveals about a key of which nothing was known.
    private func learned(now: Int64) -> KeyContent {
        switch name {
        case "SET", "DEL", "GONE": return outcome(on: .nothing, now: now).content
        case "INCR": return .text(Array(reply.dropFirst().dropLast(2)))
        // The reply does not show whether the key has a time of expiry, or is hidden.
        case "GET" where !DataClient.mayExpire(key ?? []):
            guard reply != Array("$-1\r\n".utf8), let end = reply.firstIndex(of: 10) else {
                return .nothing
            }
            return .text(Array(reply[(end + 1)...].dropLast(2)))
        case _ where Self.wholeReads.contains(name) && !DataClient.mayExpire(key ?? []):
            return shownItems.isEmpty ? .nothing : .items(shownItems)
        default: return .unknown
        }
    }

    // MARK: RESP

    private static func integer(_ number: Int64) -> [UInt8] { Array(":\(number)\r\n".utf8) }

    private static func number(_ bytes: [UInt8]) -> Int64 {
        Int64(String(decoding: bytes, as: UTF8.self)) ?? 0
    }

    /// The elements of an array; nil for another reply.
    private static func elements(of reply: [UInt8]) -> [[UInt8]]? {
        guard reply.first == UInt8(ascii: "*"), let line = reply.firstIndex(of: 10) else {
            return nil
        }
        var elements: [[UInt8]] = []
        var start = line + 1
        while start < reply.count {
            guard let end = end(ofValueAt: start, in: reply) else { return nil }
            elements.append(Array(reply[start..<end]))
            start = end
        }
        return elements
    }

    private static func end(ofValueAt start: Int, in reply: [UInt8]) -> Int? {
        guard let line = reply[start...].firstIndex(of: 10) else { return nil }
        let size = Int(number(Array(reply[start..<line].dropFirst().dropLast())))
        var end: Int? = line + 1
        if reply[start] == UInt8(ascii: "$"), size >= 0 { end = line + 1 + size + 2 }
        for _ in 0..<(reply[start] == UInt8(ascii: "*") ? max(0, size) : 0) {
            end = end.flatMap { $0 < reply.count ? Self.end(ofValueAt: $0, in: reply) : nil }
        }
        return end.flatMap { $0 <= reply.count ? $0 : nil }
    }
}
