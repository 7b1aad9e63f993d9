// The rules for what Redis clients experience (see "Health is what clients experience" in
// RESPAdapter/DESIGN.md). The log says which members are affected, so the findings agree with the
// cluster's health even if a member sends no details.

import ClusterEngine
import EmberCluster

extension FindingRules {
    /// A message that names the nodes which refuse new client connections; nil if none does. It is
    /// built from the cluster state, because the health check of `/v1/cluster` does not wait for
    /// the node reports from which the corresponding findings come.
    package var lockout: String? {
        let nodes = state.nodes(with: .lockedOut)
        guard !nodes.isEmpty else { return nil }
        return """
            new clients cannot connect to \(names(nodes)); the findings say what keeps them out
            """
    }

    var clientAddressShared: [Finding] {
        guard let (address, nodes) = summary.sharedClientAddresses.min(by: { $0.key < $1.key })
        else { return [] }
        return [
            Finding(
                .clientAddressShared, of: "cluster:\(state.id)",
                """
                \(names(nodes)) all announce \(address) to Redis clients, so clients are sent to \
                the wrong node
                """,
                remedy: """
                    restart each of these nodes with its own --announce-client-host, \
                    --announce-client-port or --announce-client-tls-port
                    """,
                .only(.listNodes))
        ]
    }

    func nodeSlow(_ node: NodeID) -> Finding {
        let threshold = state.settings.slowLatency.wholeMilliseconds
        var evidence = """
            more than 1 % of the requests to \(name(node)) wait longer than slow_latency_ms \
            (\(threshold) ms)
            """
        if let slowness = latencies[node]?.slowness {
            let waited = "the 99th percentile has reached \(slowness.p99.wholeMilliseconds) ms"
            // Quote the latest 99th percentile only if it exceeds the threshold. Latency may have
            // improved since the node was judged to be slow.
            let measured = slowness.p99 > state.settings.slowLatency ? [waited] : []
            let causes = slowness.causes.map { $0.description(for: reader) }
            evidence = ([evidence] + measured + causes).joined(separator: "; ")
        }
        let advice = (latencies[node]?.slowness?.causes.first?.kind ?? .command).remedy
        return Finding(
            .nodeSlow, of: "node:\(node)", evidence,
            remedy: "\(advice); if such waits are acceptable, raise slow_latency_ms",
            .only(.showLatency))
    }
}

extension LatencyCause.Kind {
    /// The remedy to suggest when this is the main cause of a node's latency.
    fileprivate var remedy: String {
        switch self {
        case .command, .script, .key, .client, .pipelines, .network:
            "find the busiest clients, commands and keys with 'emberctl top', and reduce their load"
        case .background: "wait until the background work ends, or slow it down"
        case .cpu: "raise the node's CPU limit, or move other processes off its machine"
        case .disk: "check the node's disk, or fail over to a replica with a faster one"
        case .replica: "check the shard's replicas and the network between them"
        case .lease: "check the other findings, running migrations and the node's free memory"
        case .pause: "send CLIENT UNPAUSE to the node"
        case .login: "find the client with the wrong password in ACL LOG, and correct or stop it"
        }
    }
}
