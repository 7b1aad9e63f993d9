import ClusterEngine
import EmberCluster

extension Exchanges {
    /// The request that ``askForMaintenance(_:)`` stands for.
    static let replicaMaintenance = #"{"node_ids":["127.0.0.1:7004"],"owner":"ann"}"#

    static let maintenances: [Exchange] = {
        let path = "/v1/maintenance_windows"
        let body = "{\"node_ids\":[\"\(node)\"]}"
        let own = "\(path)/\(job)"
        let cached = ["If-None-Match": "*"]
        let without: [(String, Int, Request)] = [
            ("startMaintenanceWindow", 202, .post(path, body)),
            ("startMaintenanceWindow", 200, .post(path + "?dry_run", body)),
            ("startMaintenanceWindow", 404, .post(path, "{\"node_ids\":[\"\(unknown)\"]}")),
            ("startMaintenanceWindow", 422, .post(path, "{\"node_ids\":[\"\(servingNode)\"]}")),
            ("getMaintenanceWindow", 404, .get(own)), ("endMaintenanceWindow", 404, .delete(own)),
            ("renewMaintenanceWindow", 404, .post(own + "/renew", "")),
        ]
        let longer = replicaMaintenance.replacing("}", with: #","ttl_ms":5000}"#)
        let granted: [(String, Int, Request)] = [
            ("startMaintenanceWindow", 201, .post(path, replicaMaintenance)),
            ("startMaintenanceWindow", 409, .post(path, longer)),
            ("listMaintenanceWindows", 200, .get(path)),
            ("listMaintenanceWindows", 304, .get(path, cached)),
            ("getMaintenanceWindow", 200, .get(own)),
            ("getMaintenanceWindow", 304, .get(own, cached)),
            ("renewMaintenanceWindow", 200, .post(own + "/renew", "")),
            ("endMaintenanceWindow", 200, .delete(own)),
            ("getOperation", 200, .get("/v1/operations/\(job)")),
            ("getNode", 200, .get("/v1/nodes/\(emptyNode)")),
        ]
        let raced: [(String, Int, Request)] = [
            ("renewMaintenanceWindow", 409, .post(own + "/renew", "")),
            ("endMaintenanceWindow", 409, .delete(own)),
        ]
        let grant: @Sendable (StubCluster) -> Void = { cluster in
            _ = Provocation(cluster)
            grantMaintenance(cluster)
        }
        let waits = [
            Exchange("getMaintenanceWindow", 202, .get(own + "?wait=10ms")) { cluster in
                _ = Provocation(cluster)
                askForMaintenance(cluster)
            },
            Exchange("getMaintenanceWindow", 409, .get(own + "?wait=10ms")) { cluster in
                grant(cluster)
                cluster.apply(.endJob(job, .succeeded, at: StubCluster.created + 2_000))
            },
        ]
        return waits + without.map { Exchange($0, $1, $2) { _ = Provocation($0) } }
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
        var request = MaintenanceRequest(.nodes([StubCluster.nodeIDs[3]]))
        request.owner = "ann"
        request.isOfAdmin = true
        start(.maintenance(request), cluster)
    }

    /// The same, granted a second later.
    static func grantMaintenance(_ cluster: StubCluster) {
        askForMaintenance(cluster)
        let process = InSyncMember(node: StubCluster.nodeIDs[3], boot: 2)
        let grant = MaintenanceUpdate.grant([process], at: StubCluster.created + 1_000)
        cluster.apply(.updateJob(job, .maintenance(grant)))
    }
}
