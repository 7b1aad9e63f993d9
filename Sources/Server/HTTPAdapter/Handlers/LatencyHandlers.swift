// `/v1/latency`: how long requests wait at each node, and why (see
// "Health is what clients experience" in RESPAdapter/DESIGN.md).

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func getLatency(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let reader = try caller(of: request).principal
        let reading = localReading
        let state = reading.view.state
        let latencies = await service.latency(of: state.nodes.map(\.id), in: reading.view)
        let nodes = state.nodes.compactMap { node in
            latencies[node.id].map { NodeLatencyDocument($0, of: node, for: reader) }
        }
        let document = LatencyDocument(
            window_ms: Int(NodeLatency.window.wholeMilliseconds),
            threshold_ms: Int(state.settings.slowLatency.wholeMilliseconds),
            nodes: nodes.sorted { $0.p99_us > $1.p99_us },
            unreported_node_ids: state.nodes.filter { latencies[$0.id] == nil }.map(
                \.id.description)
        )
        return try reply(document, from: reading)
    }
}

extension NodeLatencyDocument {
    fileprivate init(_ latency: NodeLatency, of node: ClusterNode, for reader: Principal) {
        func microseconds(_ time: Duration) -> Int { Int(time / .microseconds(1)) }
        self.init(
            node_id: node.id.description, address: node.address.respAuthority,
            p50_us: microseconds(latency.median), p99_us: microseconds(latency.p99),
            max_us: microseconds(latency.longest), is_slow: latency.isSlow,
            threads: latency.threads.map { ThreadLoadDocument(name: $0.name, busy: $0.busy) },
            commands: latency.commands.map {
                CommandLoadDocument(
                    name: $0.name, calls_per_second: $0.callsPerSecond, time_share: $0.timeShare)
            },
            causes: (latency.slowness?.causes ?? []).map {
                LatencyCauseDocument(
                    kind: "\($0.kind)", name: $0.name(for: reader), time_share: $0.share,
                    description: $0.description(for: reader))
            })
    }
}
