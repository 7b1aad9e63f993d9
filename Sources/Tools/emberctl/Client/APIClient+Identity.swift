import APIDocuments
import Glibc
import HostSystem
import Synchronization

extension APIClient {
    /// Asks all endpoints at once which cluster they are of.
    ///
    /// A node that is alone and has no slots does not count: it is new, or was removed, and gets
    /// another id when it joins.
    ///
    /// - Returns: Nil if no node of a cluster answers.
    /// - Throws: If the endpoints are of several clusters.
    func identifyCluster() throws -> String? {
        if let id = try identifyCluster(within: .seconds(1)) { return id }
        // The members may only be slow, and a removed node must not get their requests.
        return endpoints.count > 1 ? try identifyCluster(within: .seconds(4)) : nil
    }

    /// One attempt of ``identifyCluster()``.
    func identifyCluster(within timeout: Duration) throws -> String? {
        let members = summaries(at: endpoints, within: timeout)
        prefer(members)
        var clusters: [String: [String]] = [:]
        for (endpoint, cluster) in members { clusters[cluster.id, default: []].append(endpoint) }
        guard clusters.count > 1 else { return clusters.keys.first }
        throw CommandError(
            "the endpoints belong to \(clusters.count) different clusters",
            details: clusters.map { id, members in
                "\(members.sorted().joined(separator: ", ")): cluster \(Format.id(id))"
            }.sorted(), hint: "list only nodes of the same cluster in --endpoints", status: .usage)
    }

    /// Turns to another endpoint of the cluster if the present one knows no leader. A node that is
    /// cut off answers reads, but takes all others for dead.
    func preferEndpointWithLeader() {
        guard let clusterID, endpoints.count > 1 else { return }
        func members(among asked: [Endpoint]) -> [String: ClusterDocument] {
            summaries(at: asked, within: .seconds(1)).filter { $0.value.id == clusterID }
        }
        guard members(among: [endpoint]).values.first?.leader_id == nil else { return }
        prefer(members(among: endpoints))
    }

    /// Puts the members that know a leader first, and then the other members. Each silent endpoint
    /// before them would delay the next request by a whole timeout.
    private func prefer(_ members: [String: ClusterDocument]) {
        for endpoint in endpoints where members["\(endpoint)"]?.leader_id == nil {
            demote(endpoint)
        }
        for endpoint in endpoints where members["\(endpoint)"] == nil { demote(endpoint) }
    }

    /// The replies of those that are members of a cluster, by endpoint. All are asked at once.
    private func summaries(
        at asked: [Endpoint], within timeout: Duration
    ) -> [String: ClusterDocument] {
        let found = Mutex<[String: ClusterDocument]>([:])
        let threads = asked.map { endpoint in
            startThread { [credentials] in
                var request = APIRequest("GET", "/v1/cluster")
                request.timeout = timeout
                let reply = try? Transport().perform(
                    request, at: endpoint, as: credentials, download: nil)
                guard let cluster = try? reply?.decode(ClusterDocument.self),
                    cluster.node_count > 1 || cluster.slots_assigned > 0
                else { return }
                found.withLock { $0["\(endpoint)"] = cluster }
            }
        }
        for thread in threads { pthread_join(thread, nil) }
        return found.withLock { $0 }
    }
}
