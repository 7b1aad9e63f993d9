import Foundation
import Glibc
import Synchronization
import TestKit
import Testing

/// A client that follows redirects and repeats nothing. It writes until it is stopped: one counter
/// and new keys in each of some slots.
///
/// Each writer blocks a thread of its own.
final class ClusterWriter: Sendable {
    struct Ledger: Sendable {
        /// Acknowledged increments, by counter.
        var counters: [String: Int] = [:]
        /// Acknowledged keys with their values.
        var values: [String: String] = [:]
        /// Everything that was no acknowledgement and no redirect.
        var errors: [String] = []
        var redirects = 0
    }

    private let ledger = Mutex(Ledger())
    private let thread = RepeatingThread()

    init(number: Int, through ports: [Int]) {
        thread.start { [self] in write(as: number, through: ClusterConnections(ports)) }
    }

    /// The number of keys that were acknowledged so far.
    var keyCount: Int { ledger.withLock { $0.values.count } }

    /// Ends the writer.
    func stop() async -> Ledger {
        await thread.stop()
        return ledger.withLock { $0 }
    }

    private func write(as number: Int, through connections: ClusterConnections) {
        var round = 0
        while !thread.isStopping {
            round += 1
            let tag = "{tag\(round % 12)}"
            let counter = "\(tag)counter"
            let key = "\(tag)\(number)-\(round)"
            let count = connections.ask(["INCR", counter], in: tag)
            let reply = connections.ask(["SET", key, "\(round)"], in: tag)
            ledger.withLock { ledger in
                if count.hasPrefix(":") { ledger.counters[counter, default: 0] += 1 }
                if reply == "+OK" { ledger.values[key] = "\(round)" }
                ledger.errors += [count, reply].filter { !$0.hasPrefix(":") && $0 != "+OK" }
                ledger.redirects = connections.redirects
            }
            usleep(1_000)
        }
    }
}

/// The connections of one client to all nodes, and what it knows about slots.
final class ClusterConnections {
    private let ports: [Int]
    private var sockets: [Int: RawSocket] = [:]
    private var owners: [String: Int] = [:]
    private(set) var redirects = 0

    init(_ ports: [Int]) { self.ports = ports }

    /// The first line of the reply, or what went wrong. For a string, its value.
    func ask(_ words: [String], in tag: String) -> String {
        var port = owners[tag] ?? ports[0]
        var isAsking = false
        for _ in 0..<1_000 {
            guard let socket = connection(to: port) else {
                // The node is down. Another one knows who has its slots.
                port = ports[(ports.firstIndex(of: port)! + 1) % ports.count]
                usleep(2_000)
                continue
            }
            if isAsking { _ = exchange(["ASKING"], socket) }
            guard let reply = exchange(words, socket) else {
                sockets[port] = nil
                return "the connection ended before the reply to \(words)"
            }
            guard reply.hasPrefix("-MOVED ") || reply.hasPrefix("-ASK "),
                let target = reply.split(separator: ":").last
            else {
                if !isAsking { owners[tag] = port }
                return reply
            }
            isAsking = reply.hasPrefix("-ASK ")
            redirects += 1
            port = Int(target)!
        }
        return "too many redirects"
    }

    /// An idle connection that the node has closed is opened anew, as every client does.
    private func connection(to port: Int) -> RawSocket? {
        if sockets[port]?.isIdle != true { sockets[port] = try? RawSocket(to: port) }
        return sockets[port]
    }

    private func exchange(_ words: [String], _ socket: RawSocket) -> String? {
        let line = words.joined(separator: " ") + "\r\n"
        guard socket.send(line.utf8),
            let first = readLine(socket)
        else { return nil }
        return first.hasPrefix("$") && first != "$-1" ? readLine(socket) : first
    }

    /// Byte by byte: replies are short.
    private func readLine(_ socket: RawSocket) -> String? {
        var bytes: [UInt8] = []
        while let byte = try? socket.receive(atMost: 1).first {
            if byte == UInt8(ascii: "\n") {
                return String(decoding: bytes.dropLast(), as: UTF8.self)
            }
            bytes.append(byte)
        }
        return nil
    }
}

extension [ClusterWriter] {
    /// Stops the writers. They must have seen redirects only, and all their writes must be there.
    ///
    /// - Returns: The number of their keys.
    @discardableResult
    func stopAndCheck(through ports: [Int]) async -> Int {
        // A writer that has had little of the processor needs longer than the change under test.
        // If it never gets that far, the checks below fail and show its errors.
        _ = try? await eventually("all have written", holds: { allSatisfy { $0.keyCount > 100 } })
        var ledgers: [ClusterWriter.Ledger] = []
        for writer in self { ledgers.append(await writer.stop()) }
        #expect(ledgers.flatMap(\.errors) == [])
        #expect(ledgers.allSatisfy { $0.redirects > 0 && $0.values.count > 100 })
        let counters = ledgers.reduce(into: [String: Int]()) { sums, ledger in
            sums.merge(ledger.counters, uniquingKeysWith: +)
        }
        let values = ledgers.flatMap(\.values) + counters.mapValues { "\($0)" }
        let reader = ClusterConnections(ports)
        let wrong = values.compactMap { key, value -> String? in
            let found = reader.ask(["GET", key], in: String(key.prefix { $0 != "}" }))
            return found == value ? nil : "\(key) is \(found) instead of \(value)"
        }
        #expect(wrong.isEmpty, "\(wrong.count) keys, such as \(wrong.prefix(3))")
        return values.count
    }
}
