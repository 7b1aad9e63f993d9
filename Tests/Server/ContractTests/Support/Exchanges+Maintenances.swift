import ClusterEngine
import EmberCluster

extension Exchanges {
    /// The request that ``askForMaintenance(_:)`` stands for.
    static let replicaMaintenance = #"{"nodes":["127.0.0.1:7004"],"owner":"ann"}"#

    static let maintenances: [Exchange] = {
        let path = "/v1/maintenances"
        let body = "{\"nodes\":[\"\(node)\"]}"
        let own = "\(path)/\(job)"
        let cached = ["If-None-Match": "*"]
        let without: [(String, Int, Request)] = [
            ("startMaintenance", 202, .post(path, body)),
            ("startMaintenance", 200, .post(path + "?dry_run", body)),
            ("startMaintenance", 404, .post(path, "{\"nodes\":[\"\(unknown)\"]}")),
            ("startMaintenance", 422, .post(path, "{\"nodes\":[\"\(servingNode)\"]}")),
            ("getMaintenance", 404, .get(own)), ("endMaintenance", 404, .delete(own)),
            ("renewMaintenance", 404, .post(own + "/renew", "")),
        ]
        let longer = replicaMaintenance.replacing("}", with: #","ttl_ms":5000}"#)
        let granted: [(String, Int, Request)] = [
            ("startMaintenance", 201, .post(path, replicaMaintenance)),
            ("startMaintenance", 409, .post(path, longer)),
            ("listMaintenances", 200, .get(path)), ("listMaintenances", 304, .get(path, cached)),
            ("getMaintenance", 200, .get(own)), ("getMaintenance", 304, .get(own, cached)),
            ("renewMaintenance", 200, .post(own + "/renew", "")),
            ("endMaintenance", 200, .delete(own)),
            ("getOperation", 200, .get("/v1/operations/\(job)")),
            ("getNode", 200, .get("/v1/nodes/\(emptyNode)")),
        ]
        let raced: [(String, Int, Request)] = [
            ("renewMaintenance", 409, .post(own + "/renew", "")),
            ("endMaintenance", 409, .delete(own)),
        ]
        let grant: @Sendable (StubCluster) -> Void = { cluster in
            _ = Provocation(cluster)
            grantMaintenance(cluster)
        }
        return without.map { Exchange($0, $1, $2) { _ = Provocation($0) } }
            + granted.map { Exchange($0, $1, $2, setUp: grant) }
            + raced.map { operation, status, request in
                Exchange(operation, status, request) { cluster in
                    grant(cluster)
                    cluster.follow { $0.refusal = .jobEnded(job) }
                }
            }
    }()

    /// A maintenance of the last node waits.
    static func askForMaintenance(_ cluster: StubCluster) {
        var order = MaintenanceOrder(.nodes([StubCluster.nodeIDs[3]]))
        order.owner = "ann"
        order.isOfAdmin = true
        start(.maintenance(order), cluster)
    }

    /// The same, granted a second later.
    static func grantMaintenance(_ cluster: StubCluster) {
        askForMaintenance(cluster)
        let process = InSyncMember(node: StubCluster.nodeIDs[3], boot: 2)
        let grant = MaintenanceUpdate.grant([process], at: StubCluster.created + 1_000)
        cluster.apply(.updateJob(job, .maintenance(grant)))
    }
}
