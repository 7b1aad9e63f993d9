import Foundation
import TestKit
import Testing

/// Makes `metrics.md` from the calls of `MetricsText` in the sources. A scrape would not do: it
/// leaves out every family that has no sample at the moment.
struct MetricsReferenceTests {
    private struct Family: Hashable {
        var name: String
        var type: String
        var help: String
        var labels: [String] = []

        mutating func add(labels more: [String]) {
            for label in more where !labels.contains(label) { labels.append(label) }
        }
    }

    private static let sources = Result {
        try FileManager.default.subpathsOfDirectory(
            atPath: Repository.url("Sources/Server").path
        ).filter { $0.hasSuffix(".swift") }
            .map { try Repository.text(of: "Sources/Server/\($0)") }
            .filter { $0.contains("MetricsText") }
    }

    private static let families = Result {
        try sources.get().flatMap(declared).sorted { $0.name < $1.name }
    }

    /// The labels of a family are the keys of the literals between its call and the next one.
    ///
    /// A local function may declare `"ember_x_\(name)"`. Each later call of it is then a family
    /// with that type and those labels.
    private static func declared(in source: String) -> [Family] {
        let call =
            #/
            (page\.)?(family|gauge|counter|stateSet)\(\s*
            "([a-z_]+)(\\\(name\))?",\s*
            (?:\.(\w+),\s*)?
            ((?:"[^"]*"[\s+]*)*)
            /#
        let calls = source.matches(of: call)
        let ends = calls.dropFirst().map(\.range.lowerBound) + [source.endIndex]
        var template: Family?
        return zip(calls, ends).compactMap { match, end in
            let (_, page, function, name, placeholder, type, literals) = match.output
            let help = literals.matches(of: /"([^"]*)"/).map { String($0.1) }.joined()
            guard page != nil else {
                return template.map {
                    Family(name: $0.name + name, type: $0.type, help: help, labels: $0.labels)
                }
            }
            var family = Family(
                name: String(name),
                type: String(type ?? (function == "counter" ? function : "gauge")),
                help: help)
            let keys = source[match.range.upperBound..<end].matches(of: /"(\w+)": |label: "(\w+)"/)
            family.add(labels: keys.map { String($0.1 ?? $0.2 ?? "") })
            guard placeholder != nil else { return family }
            template = family
            return nil
        }
    }

    private static func scraped(_ page: String) -> [Family] {
        var found: [Family] = []
        for line in page.split(separator: "\n") {
            let fields = line.split(separator: " ", maxSplits: 3).map(String.init)
            if line.hasPrefix("# HELP") {
                found.append(Family(name: fields[2], type: "", help: fields[3]))
            } else if line.hasPrefix("# TYPE") {
                found[found.count - 1].type = fields[3]
            } else if !fields[0].contains("_bucket{") {
                found[found.count - 1].add(
                    labels: line.matches(of: /[{,](\w+)="/).map { String($0.1) })
            }
        }
        return found
    }

    @Test func `the reference of the metrics is current`() throws {
        let rows = try Self.families.get().map { family -> [String] in
            let labels = family.labels.map { "`\($0)`" }.joined(separator: ", ")
            return ["`\(family.name)`", family.type, labels, family.help]
        }
        try ReferencePage(name: "metrics.md").expect(
            """
            # Metrics

            <!-- Made from the code by MetricsReferenceTests. Do not edit. -->

            Each node serves these at `GET /metrics`, in the text format of Prometheus. Alert
            rules for them are in [`alerts.yml`](../../prometheus/alerts.yml).

            - A metric without a sample is left out. For example, only the leader has
              `ember_raft_peer_*`.
            - All nodes report what the Raft log holds, such as the counts of failovers and
              operations. Combine those with `max`, not with `sum`.
            - Raft's voters and standbys report every shard. Any other node reports only its own
              shard, with that shard's members and migrations. Combine those with `max` too.
            - A gauge that says "whether" is 1 or 0.
            - A histogram has the series `_bucket`, `_sum` and `_count`.
            - An *effect* is a write in the form in which replicas get it.

            \(ReferencePage.table([["name", "type", "labels", "meaning"]] + rows))

            """)
    }

    @Test func `every name of a metric in the sources has one row, with a meaning`() throws {
        let families = try Self.families.get()
        let names = try Self.sources.get().flatMap { source in
            source.matches(of: /"((?:ember|process)_[a-z0-9_]+)"/).map { String($0.1) }
        }
        #expect(names.count > 80)
        #expect(Set(names).subtracting(families.map(\.name)) == [])
        #expect(Set(families.map(\.name)).count == families.count)
        #expect(families.filter(\.help.isEmpty) == [])
    }

    @Test func `a scrape has the types, labels and meanings of the reference`() async throws {
        try await RunningAPI.run { api in
            let found = Self.scraped(try await api.send(.get("/metrics")).text)
            #expect(found.count > 50)
            #expect(try Set(found).subtracting(Self.families.get()) == [])
        }
    }
}
