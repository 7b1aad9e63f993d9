// The hottest keys of the whole cluster. All nodes measure at once, because replicas serve reads
// too. A node that does not answer leaves a hole instead of failing the request.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HTTPServer
import Keyspace

extension ControlHandlers {
    /// The name under which nodes offer ``ownHotKeys(_:)`` to each other.
    private static let hotKeyReport = "reportHotKeys"

    func offerHotKeyReport() {
        forwarder.offer(Self.hotKeyReport) { request throws(Problem) in
            let measurement = try HotKeyMeasurement(request)
            return .later { () async throws(Problem) in
                try await reply(ownHotKeys(measurement), from: localReading)
            }
        }
    }

    func getHotKeys(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        if let refusal = service.view.refusalOfKeys { throw problem(refusal) }
        let measurement = try HotKeyMeasurement(request)
        let reading = localReading
        let others = reading.view.state.nodes.map(\.id).filter { $0 != reading.view.selfID }
        async let fetched = fetchHotKeys(of: others, measurement, in: reading.view)
        var document = try await ownHotKeys(measurement)
        for (node, report) in await fetched {
            if let report {
                document.add(report)
            } else {
                document.unreported_node_ids.append(node.description)
            }
        }
        document.keys.sort { $0.commandsPerSecond > $1.commandsPerSecond }
        document.keys = Array(document.keys.prefix(measurement.count))
        document.unreported_node_ids.sort()
        return try reply(document, from: reading)
    }

    private func fetchHotKeys(
        of nodes: [NodeID], _ measurement: HotKeyMeasurement, in view: ClusterView
    ) async -> [(NodeID, HotKeysDocument?)] {
        let query = ["window": Array("\(measurement.milliseconds)ms".utf8)]
        return await withTaskGroup(of: (NodeID, HotKeysDocument?).self) { group in
            for node in nodes {
                group.addTask {
                    guard view.health(of: node).isPresent else { return (node, nil) }
                    let response = await forwarder.ask(
                        node, Self.hotKeyReport, query,
                        within: measurement.window + Forwarder.timeout)
                    return (node, response?.document(HotKeysDocument.self))
                }
            }
            var reports: [(NodeID, HotKeysDocument?)] = []
            for await report in group { reports.append(report) }
            return reports
        }
    }

    /// It has as many keys as a client may ask for, so that sums over replicas lack few parts.
    private func ownHotKeys(
        _ measurement: HotKeyMeasurement
    ) async throws(Problem) -> HotKeysDocument {
        let (hot, duration) = try await result(
            of: await service.measureHotKeys(
                for: measurement.window, limit: HotKeyMeasurement.counts.upperBound))
        let seconds = max(duration, measurement.window) / Duration.seconds(1)
        func rate(_ count: UInt64) -> Double { Double(count) / seconds }
        let keys = hot.keys.map {
            HotKeyDocument(
                name: KeyNameDocument($0.name, limit: HotKeys.nameByteLimit),
                slot: $0.counts.slot.index, reads_per_second: rate($0.counts.reads),
                writes_per_second: rate($0.counts.writes))
        }
        return HotKeysDocument(
            window_ms: measurement.milliseconds, commands_per_second: rate(hot.commandCount),
            keys: keys, unreported_node_ids: [])
    }
}

private struct HotKeyMeasurement: Sendable {
    /// A sampler keeps a few more keys than the most that a client can ask for.
    static let counts = 1...100

    let window: Duration
    let count: Int

    init(_ request: HTTPRequest) throws(Problem) {
        let query = try request.query("window", "top_count")
        window =
            try query.duration("window", in: .milliseconds(10)...ControlHandlers.waitLimit)
            ?? .seconds(2)
        count = try query.integer("top_count", in: Self.counts) ?? 20
    }

    var milliseconds: Int { Int(window / Duration.milliseconds(1)) }
}

extension HotKeysDocument {
    /// Adds the measurement of another node.
    fileprivate mutating func add(_ other: HotKeysDocument) {
        commands_per_second += other.commands_per_second
        for key in other.keys {
            guard let place = keys.firstIndex(where: { $0.slot == key.slot && $0.name == key.name })
            else {
                keys.append(key)
                continue
            }
            keys[place].reads_per_second += key.reads_per_second
            keys[place].writes_per_second += key.writes_per_second
        }
    }
}

extension HotKeyDocument {
    fileprivate var commandsPerSecond: Double { reads_per_second + writes_per_second }
}
