// Before an export, each primary of its target is asked what it can store and what it has.

import EmberCluster
import HostSystem
import KeyImport
import RDBFormat

extension ForeignClient {
    /// A dry run visits keys for so long, and estimates the rest.
    private static let countTime = Duration.seconds(20)

    /// Finds the primaries of a target. The survey has no counts of single keys yet.
    func inspectTarget(
        _ topology: inout SourceTopology, beside own: OwnPrimaries, _ state: ClusterState
    ) async throws(ImportError) -> (ExportTarget, ExportSurvey) {
        let primaries = try await findPrimaries(in: &topology, followsReplica: false)
        var survey = ExportSurvey()
        var databaseCount: Int?
        for primary in primaries {
            if let refusal = ExportTarget.refusal(of: primary, in: state) { throw refusal }
            survey.targets.append("\(primary.address)")
            try await talk(to: primary.address) { (conversation) throws(ImportError) in
                try await Self.countLibraries(conversation, in: &survey)
                guard !primary.isCluster, let count = own.routes().databaseCount else { return }
                let replies = try await conversation.replies(
                    to: (0..<count).map { request("SELECT", "\($0)") })
                databaseCount = max(1, replies.prefix { $0 == .status("OK") }.count)
            }
            survey.blockers += try await checkWrites(
                at: primary, needsFunctions: !state.functions.libraries.isEmpty)
        }
        let target = ExportTarget(primaries, databaseCount: databaseCount)
        survey.targetKeyCount = target.keyCount
        survey.compare(try await own.reports(), with: target, primaries)
        return (target, survey)
    }

    private static func countLibraries(
        _ conversation: Conversation, in survey: inout ExportSurvey
    ) async throws(ImportError) {
        let reply = try await conversation.replies(to: [request("FUNCTION", "LIST")])[0]
        guard case .list(let libraries) = reply else { return }
        survey.targetLibraryCount = max(survey.targetLibraryCount, libraries.count)
    }

    /// A server that has just answered, and does not answer writes, has paused them.
    private func checkWrites(
        at node: SourceReport, needsFunctions: Bool
    ) async throws(ImportError) -> [ImportError] {
        try await talk(to: node.address, timeout: Self.pollTimeout) {
            (conversation) throws(ImportError) in
            do throws(ImportError) {
                return try await ExportTarget.checkPermissions(
                    at: node, needsFunctions: needsFunctions, ask: conversation.replies)
            } catch {
                guard case .notReached = error, conversation.isOpen else { throw error }
                return [.targetPaused(node.address)]
            }
        }
    }

    /// Visits the keys of the target, and asks this cluster for each name.
    func countKeys(
        of topology: SourceTopology, _ target: ExportTarget, _ own: OwnPrimaries,
        in survey: inout ExportSurvey
    ) async throws(ImportError) {
        let end = NodeClock.now().advanced(by: Self.countTime)
        var finder = KeyFinder(own)
        defer { finder.close() }
        for primary in topology.primaryReports ?? [] {
            let numbers = primary.databases.map(\.number).filter { $0 < target.databaseCount ?? 1 }
            for number in numbers {
                let isWhole = try await talk(to: primary.address) {
                    (conversation) throws(ImportError) in
                    if number > 0 { try await conversation.ask("SELECT", "\(number)") }
                    return try await Self.count(number, conversation, &finder, &survey, until: end)
                }
                guard isWhole else { return survey.extrapolate() }
            }
        }
    }

    /// - Returns: Whether these were all keys of the database.
    private static func count(
        _ database: Int, _ conversation: Conversation, _ finder: inout KeyFinder,
        _ survey: inout ExportSurvey, until end: Instant
    ) async throws(ImportError) -> Bool {
        var cursor = "0"
        repeat {
            guard
                let (next, names) = try await conversation.ask("SCAN", cursor, "COUNT", "1000")
                    .scanned
            else { throw .protocolBroken }
            let types = try await conversation.ask("TYPE", forEach: names)
            let shared = try await finder.find(names, in: database)
            for case (let name, let type?) in zip(names, types.map(\.text)) where type != "none" {
                let isStored = RDBType.Kind(rawValue: type)?.isStored == true
                switch (isStored, shared.contains(name)) {
                case (true, true): survey.replacedKeyCount += 1
                case (true, false): survey.deletedKeyCount += 1
                case (false, false): survey.keptKeyCount += 1
                case (false, true):
                    let blocker = ImportError.cannotHold(.nameInUse(type: "\(type.prefix(64))"))
                    if !survey.blockers.contains(blocker) { survey.blockers.append(blocker) }
                }
            }
            cursor = next
        } while cursor != "0" && NodeClock.now() < end
        return cursor == "0"
    }
}

/// Asks the primaries of this cluster which names they have, on connections that it keeps.
private struct KeyFinder {
    private let own: OwnPrimaries
    private let routes: ImportRoutes
    private var conversations: [ImportAddress: Conversation] = [:]

    init(_ own: OwnPrimaries) {
        self.own = own
        routes = own.routes()
    }

    mutating func find(_ names: [[UInt8]], in number: Int) async throws(ImportError) -> Set<[UInt8]>
    {
        let database = routes.databaseCount == nil ? nil : Database(number)
        var found: Set<[UInt8]> = []
        for case (let address?, let part) in Dictionary(
            grouping: names, by: { routes.address(of: $0, in: database) })
        {
            let conversation =
                if let known = conversations[address] { known } else { try await own.open(address) }
            conversations[address] = conversation
            if let database { try await conversation.ask("SELECT", "\(database)") }
            for (name, reply) in zip(part, try await conversation.ask("EXISTS", forEach: part)) {
                guard case .integer(let count) = reply else {
                    throw .interrupted("the cluster is moving slots or failing over; try again")
                }
                if count > 0 { found.insert(name) }
            }
        }
        return found
    }

    func close() {
        for conversation in conversations.values { conversation.close() }
    }
}
