import APIDocuments
import Glibc
import HostSystem
import Synchronization

/// Collects what the nodes know into an archive. It is made for a cluster in trouble: it needs no
/// leader, repeats no request, and notes what it could not get.
///
/// It asks only for the paths that are listed here. None of them shows a password, a token, a hash
/// or a key, so `/v1/raft/snapshot` and the keys of slots must never be among them. Texts in which
/// a client may have named a key are redacted.
final class DebugBundle: Sendable {
    struct Report: Encodable {
        struct Gap: Encodable {
            var name: String
            var reason: String
        }

        var path: String
        var node_count = 0
        var answered_node_count = 0
        /// Files and nodes that the archive lacks.
        var missing: [Gap] = []
    }

    /// A silent node takes seconds, so several are asked at once.
    private static let threadLimit = 16
    private static let page = "page_size=1000"

    private static let clusterFiles = [
        ("topology", "/v1/topology"), ("nodes", "/v1/nodes?\(page)"),
        ("findings", "/v1/cluster/findings?\(page)"), ("config", "/v1/cluster/config"),
        ("feature-level", "/v1/cluster/feature_level"),
        ("raft-members", "/v1/raft/members?\(page)"),
        ("operations", "/v1/operations?\(page)"), ("audit", "/v1/audit?\(page)"),
    ]

    private static func files(of node: TopologyNodeDocument) -> [(String, String)] {
        let own = "/v1/nodes/\(node.id)"
        let asked = "node_id=\(node.id)"
        let shard = [("replication", "/v1/shards/\(node.shard_id)/replication")]
        return [
            ("health", "\(own)/health"), ("cluster", "/v1/cluster?\(asked)"),
            ("raft", "/v1/raft?\(asked)"), ("gossip", "/v1/gossip/members?\(asked)&\(page)"),
            ("set-aside", "/v1/set_aside?\(asked)&\(page)"),
        ] + (node.role == "primary" ? shard : [])
    }

    private struct State {
        var report: Report
        var waiting: [TopologyNodeDocument] = []
        /// The archive could not be written.
        var failure: (any Error)?
    }

    private let client: APIClient
    /// It is used under the lock of `state`.
    private let archive: TarArchive
    private let state: Mutex<State>

    init(at path: String, from client: APIClient) throws {
        self.client = client
        archive = try TarArchive(creating: path)
        state = Mutex(State(report: Report(path: path)))
    }

    func collect() throws -> Report {
        let nodes = try client.topology().nodes
        state.withLock {
            $0.waiting = nodes
            $0.report.node_count = nodes.count
        }
        let threads = (0..<min(nodes.count, Self.threadLimit)).map { _ in
            startThread { self.collectNodes() }
        }
        let entry = singleAttempt(at: client.endpoint)
        for (name, path) in Self.clusterFiles {
            save("cluster/\(name).json") { try Self.json(entry.send(APIRequest("GET", path))) }
        }
        for thread in threads { pthread_join(thread, nil) }
        try Interrupt.check()
        if let failure = state.withLock({ $0.failure }) { throw failure }
        var report = state.withLock { $0.report }
        report.missing.sort { $0.name < $1.name }
        let gaps = report.missing.map { "\($0.name): \($0.reason)\n" }
        try archive.add("ember-debug/missing.txt", gaps.joined())
        try archive.finish()
        return report
    }

    private func collectNodes() {
        while !Interrupt.isPending, let node = state.withLock({ $0.waiting.popLast() }) {
            collect(node)
            let (left, all) = state.withLock { ($0.waiting.count, $0.report.node_count) }
            Terminal.showTransientLine("Collecting: \(all - left) of \(all) nodes")
        }
    }

    private func collect(_ node: TopologyNodeDocument) {
        // The nodes choose their names, so a name must not lead out of the folder.
        let host = String(node.host.prefix(48).map { $0.isASCII && $0 != "/" ? $0 : "_" })
        let folder = "nodes/\(host)_\(node.resp_port)_\(Format.id(node.id))"
        let source: APIClient
        do {
            source = try reach(node, savingIn: folder)
        } catch {
            return note(folder, error)
        }
        state.withLock { $0.report.answered_node_count += 1 }
        for (name, path) in Self.files(of: node) {
            save("\(folder)/\(name).json") { try Self.json(source.send(APIRequest("GET", path))) }
        }
        save("\(folder)/metrics.txt") {
            let reply = try source.send(APIRequest("GET", "/v1/nodes/\(node.id)/metrics"))
            return String(decoding: reply.body, as: UTF8.self)
        }
        save("\(folder)/log.txt") {
            try source.list("/v1/nodes/\(node.id)/logs", \LogLineListDocument.lines)
                .reversed().map { $0.text + "\n" }.joined()
        }
    }

    /// A client that gets answers of the node. The node that we talk to forwards our requests, and
    /// that works also behind a load balancer. If the bus is cut, the node itself may still answer.
    private func reach(_ node: TopologyNodeDocument, savingIn folder: String) throws -> APIClient {
        let request = APIRequest("GET", "/v1/nodes/\(node.id)/version")
        var source = singleAttempt(at: client.endpoint)
        var reply = try? source.send(request)
        if reply == nil {
            source = singleAttempt(at: client.endpoint(of: node))
            reply = try source.send(request)
        }
        if let reply { save("\(folder)/version.json") { Self.json(reply) } }
        return source
    }

    private func singleAttempt(at endpoint: Endpoint) -> APIClient {
        APIClient(endpoints: [endpoint], credentials: client.credentials, retryTimeout: .zero)
    }

    private static func json(_ reply: APIResponse) -> String {
        JSONText.indented(reply.body) + "\n"
    }

    private func save(_ name: String, _ read: () throws -> String) {
        let text: String
        do { text = Self.redacted(try read()) } catch { return note(name, error) }
        state.withLock { state in
            do { try archive.add("ember-debug/\(name)", text) } catch {
                state.failure = error
                state.waiting = []
            }
        }
    }

    private func note(_ name: String, _ error: any Error) {
        state.withLock {
            $0.report.missing.append(Report.Gap(name: name, reason: "\(error)"))
        }
    }
}

extension DebugBundle {
    /// What follows these, up to the end of its string, is the pattern of a key operation: in an
    /// operation, and in the audit or its log line. After the last one a finding names a key.
    private static let patternMarks = [#""pattern": ""#, " pattern=", "commands on the key "]
    /// The rest of such a log line is the script's own text.
    private static let scriptMark = "script log message"

    /// Indented JSON or a log, without patterns and without the messages of scripts.
    static func redacted(_ text: String) -> String {
        text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            .map { String(decoding: redacted(line: Array($0)), as: UTF8.self) }
            .joined(separator: "\n")
    }

    private static func redacted(line: [UInt8]) -> [UInt8] {
        func end(of mark: String) -> Int? { line.firstRange(of: Array(mark.utf8))?.upperBound }
        if let start = end(of: scriptMark), line.first != UInt8(ascii: " ") {
            return Array(line[..<start]) + Array(" (redacted)".utf8)
        }
        guard let start = patternMarks.compactMap(end).min() else { return line }
        var next = start
        while next < line.count, line[next] != UInt8(ascii: "\"") {
            next += line[next] == UInt8(ascii: "\\") ? 2 : 1
        }
        return Array(line[..<start]) + Array("(redacted)".utf8) + Array(line.dropFirst(next))
    }
}
