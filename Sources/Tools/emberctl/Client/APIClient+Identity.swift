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
        let found = Mutex<[String: [String]]>([:])
        let threads = endpoints.map { endpoint in
            startThread { [credentials] in
                var request = APIRequest("GET", "/v1/cluster")
                request.timeout = timeout
                let reply = try? Transport().perform(
                    request, at: endpoint, as: credentials, download: nil)
                guard let cluster = try? reply?.decode(ClusterDocument.self),
                    cluster.node_count > 1 || cluster.slots_assigned > 0
                else { return }
                found.withLock { $0[cluster.id, default: []].append("\(endpoint)") }
            }
        }
        for thread in threads { pthread_join(thread, nil) }
        let clusters = found.withLock { $0 }
        // Otherwise each silent endpoint would delay the first request by a whole timeout.
        let members = Set(clusters.values.joined())
        for endpoint in endpoints where !members.contains("\(endpoint)") { demote(endpoint) }
        guard clusters.count > 1 else { return clusters.keys.first }
        throw CommandError(
            "the endpoints are of \(clusters.count) different clusters",
            details: clusters.map { id, members in
                "\(members.sorted().joined(separator: ", ")): cluster \(Format.id(id))"
            }.sorted(), hint: "name the nodes of one cluster only", status: .usage)
    }
}
