import ClusterService
import EmberCluster
import HostSystem
import KeyImport
import Keyspace
import NIOCore

/// A primary of the source, for what is asked beside the copy.
struct SourceDoor: Sendable {
    let address: ImportAddress
    let credentials: SourceCredentials?
    let loop: any EventLoop

    private func talk<Value: Sendable>(
        _ body: (Conversation) async throws(ImportError) -> Value
    ) async throws(ImportError) -> Value {
        let conversation = try await Conversation.open(address, credentials, on: loop)
        defer { conversation.close() }
        return try await body(conversation)
    }

    /// The primaries of the cluster that this node belongs to, or the node itself.
    func primaries() async throws(ImportError) -> [SourceDoor] {
        try await talk { (conversation) throws(ImportError) in
            let info = try await conversation.ask("INFO").text ?? ""
            try check(info)
            guard SourceReport.field("cluster_enabled", in: info) == "1" else {
                guard SourceReport.field("role", in: info) == "master" else {
                    throw .refused("\(address) is a replica; name its primary")
                }
                return [self]
            }
            let nodes = try await conversation.ask("CLUSTER", "NODES").text ?? ""
            return try SourceReport.primaries(in: nodes, from: address).map {
                SourceDoor(address: $0, credentials: credentials, loop: loop)
            }
        }
    }

    func keyCount() async throws(ImportError) -> Int {
        try await talk { (conversation) throws(ImportError) in
            guard case .integer(let count) = try await conversation.ask("DBSIZE"),
                (0...1 << 40).contains(count)
            else {
                throw .protocolBroken
            }
            return Int(count)
        }
    }

    /// Writers cannot be held back before Redis 6.2.
    private func check(_ info: String) throws(ImportError) {
        let version = SourceReport.field("redis_version", in: info) ?? ""
        let numbers = version.split(separator: ".").compactMap { Int($0) }
        guard numbers.count >= 2 else { throw .protocolBroken }
        guard numbers[0] > 6 || numbers[0] == 6 && numbers[1] >= 2 else {
            throw .refused("version \(version) is older than 6.2; import an RDB file of it")
        }
    }

    // MARK: Cutting over

    /// Holds writers back for so long, unless they are let go before.
    func pauseWriters(for time: Duration) async throws(ImportError) {
        try await talk { (conversation) throws(ImportError) in
            try await conversation.ask("CLIENT", "PAUSE", "\(time.wholeMilliseconds)", "WRITE")
            return
        }
    }

    /// Does nothing if they are not held back. No source waits for another one that is silent.
    static func resumeWriters(of sources: [SourceDoor]) async {
        await withTaskGroup { group in
            for source in sources {
                group.addTask {
                    _ = try? await source.talk { (conversation) throws(ImportError) in
                        try await conversation.ask("CLIENT", "UNPAUSE")
                    }
                }
            }
        }
    }

    /// The end of the commands that the source has executed.
    func offset() async throws(ImportError) -> Int64 {
        try await talk { (conversation) throws(ImportError) in
            let info = try await conversation.ask("INFO", "replication").text ?? ""
            guard let text = SourceReport.field("master_repl_offset", in: info),
                let offset = Int64(text)
            else { throw .protocolBroken }
            return offset
        }
    }

    // MARK: Survey

    /// The source answers others between the steps of a scan.
    private static let scanTime = Duration.seconds(5)

    func survey() async throws(ImportError) -> ImportSurvey {
        let doors = try await primaries()
        let end = NodeClock.now().advanced(by: Self.scanTime)
        var survey = ImportSurvey(sources: doors.map { "\($0.address)" })
        for door in doors { try await door.add(to: &survey, until: end) }
        return survey
    }

    private func add(
        to survey: inout ImportSurvey, until end: Instant
    ) async throws(ImportError) {
        let (found, isComplete) = try await talk { (conversation) throws(ImportError) in
            var found: [LeftOut] = []
            let info = try await conversation.ask("INFO", "keyspace").text ?? ""
            found += SourceReport.otherDatabases(in: info).map { LeftOut(.database($0)) }
            // Redis 6.2 has no functions.
            if case .list(let functions)? = try? await conversation.ask("FUNCTION", "LIST"),
                !functions.isEmpty
            {
                found.append(LeftOut(.functions))
            }
            for type in LeftOut.types where NodeClock.now() < end {
                if let key = try await Self.key(of: type, conversation, until: end) {
                    found.append(LeftOut(.type(type), example: key))
                }
            }
            return (found, NodeClock.now() < end)
        }
        for thing in found where !survey.leftOut.contains(where: { $0.kind == thing.kind }) {
            survey.leftOut.append(thing)
        }
        survey.isIncomplete = survey.isIncomplete || !isComplete
    }

    private static func key(
        of type: ValueType, _ conversation: Conversation, until end: Instant
    ) async throws(ImportError) -> [UInt8]? {
        var cursor = "0"
        repeat {
            let reply = try await conversation.ask(
                "SCAN", cursor, "COUNT", "5000", "TYPE", "\(type.name)")
            guard case .list(let parts) = reply, parts.count == 2, let next = parts[0].text,
                case .list(let keys) = parts[1]
            else { throw .protocolBroken }
            if case .bulk(let key?)? = keys.first { return key }
            cursor = next
        } while cursor != "0" && NodeClock.now() < end
        return nil
    }
}
