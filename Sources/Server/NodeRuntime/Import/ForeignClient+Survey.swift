// The dry run asks each primary of a source for what the import will need, and scans its keys.

import EmberCluster
import HostSystem
import KeyImport
import RDBFormat

extension ForeignClient {
    /// The source answers others between the steps of a scan.
    private static let scanTime = Duration.seconds(5)

    /// - Parameter databaseCount: Of this cluster; nil in the keyspace `slots`.
    func survey(
        _ seeds: SourceTopology, merges: Bool, databaseCount: Int?
    ) async throws(ImportError) -> ImportSurvey {
        var topology = seeds
        let primaries = try await findPrimaries(in: &topology, followsReplica: false)
        let feed = try await chooseFeed(for: primaries, merges: merges)
        let end = NodeClock.now().advanced(by: Self.scanTime)
        let tasks = primaries.map { primary in
            Task { await survey(primary, feed, databaseCount, until: end) }
        }
        var whole = ImportSurvey(sources: [])
        for task in tasks { whole.merge(await task.value) }
        return whole
    }

    private func survey(
        _ primary: SourceReport, _ feed: ChangeFeedKind, _ databaseCount: Int?, until end: Instant
    ) async -> ImportSurvey {
        var survey = ImportSurvey(sources: ["\(primary.address)"])
        survey.isOfCluster = primary.isCluster
        let numbers = primary.databases.map(\.number)
        let count = primary.importedDatabaseCount(of: databaseCount)
        // Only some are noted, and the highest one says how far to raise the setting.
        for number in databaseCount == nil ? numbers : numbers.reversed() where number >= count {
            survey.leftOut.note(LeftOut(.database(number)))
        }
        let databases: [Database?] =
            databaseCount == nil ? [nil] : numbers.filter { $0 < count }.map { Database($0) }
        survey.hasSeveralDatabases = databases.count > 1
        do throws(ImportError) {
            (survey.abilities, survey.blockers) = try await check(
                primary, feed, databaseCount: databaseCount)
            try await talk(to: primary.address) { (conversation) throws(ImportError) in
                // The source may refuse it.
                _ = try await conversation.replies(to: [noTouchRequest])
                try await Self.checkExtensions(conversation, &survey)
                var seen = 0
                for database in databases {
                    if try await Self.scan(database, conversation, &survey, &seen, until: end) {
                        continue
                    }
                    let total = primary.keyCount(for: databaseCount)
                    return survey.extrapolate(from: seen, to: total, in: primary.slots)
                }
            }
        } catch {
            survey.blockers.append(error)
        }
        return survey
    }

    /// A snapshot has the functions, so such an import needs none of these commands.
    private static func checkExtensions(
        _ conversation: Conversation, _ survey: inout ImportSurvey
    ) async throws(ImportError) {
        let replies = try await conversation.replies(to: [
            request("FUNCTION", "DUMP"), request("MODULE", "LIST"),
        ])
        if case .bulk(let payload?) = replies[0] { survey.noteFunctions(payload) }
        if case .error(let text) = replies[0], survey.abilities?.feed != .replication,
            let thing = LeftOut.functions(refusedWith: text)
        {
            survey.leftOut.note(thing)
        }
        survey.noteModules(replies[1])
        // Managed services refuse `MODULE LIST`, so this does not depend on its reply.
        let indexes = try await conversation.replies(to: [LeftOut.searchIndexRequest])
        if let thing = LeftOut.searchIndexes(in: indexes[0]) { survey.leftOut.note(thing) }
    }

    /// Adds the keys that it sees to `seen`.
    ///
    /// - Returns: Whether these were all keys of the database.
    private static func scan(
        _ database: Database?, _ conversation: Conversation, _ survey: inout ImportSurvey,
        _ seen: inout Int, until end: Instant
    ) async throws(ImportError) -> Bool {
        if let database, database != .zero {
            let reply = try await conversation.replies(to: [request("SELECT", "\(database)")])
            guard reply == [.status("OK")] else { return false }
        }
        var cursor = "0"
        repeat {
            let step = try await conversation.replies(to: [request("SCAN", cursor, "COUNT", "1000")]
            )
            guard let (next, names) = step[0].scanned else { return false }
            var others: [[UInt8]] = []
            for (name, reply) in zip(names, try await conversation.ask("STRLEN", forEach: names)) {
                if case .integer(let count) = reply {
                    survey.count(name, in: database, valueByteCount: Int(count))
                } else {
                    others.append(name)
                }
            }
            let types = try await conversation.ask("TYPE", forEach: others)
            let usages = try await conversation.ask("MEMORY USAGE", forEach: others)
            for (name, (type, usage)) in zip(others, zip(types, usages)) {
                survey.note(name, in: database, ofType: type.text, usage: usage)
            }
            cursor = next
            seen += names.count
        } while cursor != "0" && NodeClock.now() < end
        return cursor == "0"
    }
}
