// The dry run asks each primary of a source for what the import will need, and scans its keys.

import EmberCluster
import HostSystem
import KeyImport
import RDBFormat

extension SourceClient {
    /// The source answers others between the steps of a scan.
    private static let scanTime = Duration.seconds(5)

    func survey(_ seed: ImportAddress) async throws(ImportError) -> ImportSurvey {
        var topology = SourceTopology(seeds: [seed])
        let primaries = try await findPrimaries(in: &topology, followsReplica: false)
        let end = NodeClock.now().advanced(by: Self.scanTime)
        let tasks = primaries.map { primary in Task { await survey(primary, until: end) } }
        var whole = ImportSurvey(sources: [])
        for task in tasks { whole.merge(await task.value) }
        return whole
    }

    private func survey(_ primary: SourceReport, until end: Instant) async -> ImportSurvey {
        var survey = ImportSurvey(sources: ["\(primary.address)"])
        for number in primary.otherDatabases { survey.leftOut.note(LeftOut(.database(number))) }
        do throws(ImportError) {
            survey.blockers = try await missingPermissions(at: primary)
            try await talk(to: primary.address) { (conversation) throws(ImportError) in
                try await Self.checkExtensions(conversation, &survey)
                if let seen = try await Self.scan(conversation, &survey, until: end) {
                    survey.extrapolate(from: seen, to: primary.keyCount, in: primary.slots)
                }
            }
        } catch {
            survey.blockers.append(error)
        }
        return survey
    }

    /// The import itself needs none of these commands, and Redis 6.2 has no functions.
    private static func checkExtensions(
        _ conversation: Conversation, _ survey: inout ImportSurvey
    ) async throws(ImportError) {
        let replies = try await conversation.replies(to: [
            request("FUNCTION", "DUMP"), request("MODULE", "LIST"),
        ])
        if case .bulk(let payload?) = replies[0] { survey.noteFunctions(payload) }
        survey.noteModules(replies[1])
    }

    /// - Returns: The number of keys that it has seen, if these were not all.
    private static func scan(
        _ conversation: Conversation, _ survey: inout ImportSurvey, until end: Instant
    ) async throws(ImportError) -> Int? {
        func ask(_ command: String, _ names: [[UInt8]]) async throws(ImportError) -> [Reply] {
            let words = command.split(separator: " ").map { Array($0.utf8) }
            return try await conversation.replies(
                to: names.map { name in
                    var bytes: [UInt8] = []
                    appendRequest(words + [name], to: &bytes)
                    return bytes
                })
        }
        var (cursor, seen) = ("0", 0)
        repeat {
            let step = try await conversation.replies(to: [request("SCAN", cursor, "COUNT", "1000")]
            )
            guard case .list(let parts) = step[0], parts.count == 2, let next = parts[0].text,
                let names = parts[1].strings
            else { return seen }
            var others: [[UInt8]] = []
            for (name, reply) in zip(names, try await ask("STRLEN", names)) {
                if case .integer(let count) = reply {
                    survey.count(name, valueByteCount: Int(count))
                } else {
                    others.append(name)
                }
            }
            let types = try await ask("TYPE", others)
            let usages = try await ask("MEMORY USAGE", others)
            for (name, (type, usage)) in zip(others, zip(types, usages)) {
                survey.note(name, ofType: type.text, usage: usage)
            }
            (cursor, seen) = (next, seen + names.count)
        } while cursor != "0" && NodeClock.now() < end
        return cursor == "0" ? nil : seen
    }
}
