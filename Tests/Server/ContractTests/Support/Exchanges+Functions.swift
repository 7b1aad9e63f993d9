import APIDocuments
import ClusterEngine
import EmberCluster
@testable import HTTPAdapter

extension Exchanges {
    static let functions: [Exchange] = {
        let path = "/v1/function_libraries/queue"
        let stale = ["If-Match": "\"1\""]
        let rows: [(String, Int, Request)] = [
            ("listLibraries", 200, .get("/v1/function_libraries")),
            ("listLibraries", 304, .get("/v1/function_libraries", ["If-None-Match": "*"])),
            ("getLibrary", 200, .get(path)),
            ("getLibrary", 404, .get("/v1/function_libraries/none")),
            ("getLibrary", 304, .get(path, ["If-None-Match": "*"])),
            ("setLibrary", 200, .put(path, library("queue", with: "pop"))),
            ("setLibrary", 201, .put("/v1/function_libraries/new", library("new", with: "pop"))),
            ("setLibrary", 400, .put("/v1/function_libraries/other", library("new", with: "pop"))),
            ("setLibrary", 412, .put(path, library("queue", with: "pop"), stale)),
            ("setLibrary", 422, .put("/v1/function_libraries/new", library("new", with: "PUSH"))),
            ("deleteLibrary", 200, .delete(path)),
            ("deleteLibrary", 404, .delete("/v1/function_libraries/none")),
            ("deleteLibrary", 412, .delete(path, stale)),
            ("restoreFunctions", 200, restoreFunctions),
        ]
        let refused = Exchange("deleteLibrary", 422, .delete(path)) { cluster in
            addLibrary(to: cluster)
            cluster.follow { $0.refusal = .blocked([]) }
        }
        return rows.map { Exchange($0, $1, $2) { addLibrary(to: $0) } } + [refused]
    }()

    private static func code(_ name: String, with function: String) -> String {
        "#!lua name=\(name)\nredis.register_function('\(function)', function() end)"
    }

    private static func library(_ name: String, with function: String) -> String {
        #"{"code":"\#(code(name, with: function).replacing("\n", with: "\\n"))"}"#
    }

    private static func loading(_ name: String, with function: String) -> ClusterCommand {
        let library = FunctionLibrary(
            name: name, code: Array(code(name, with: function).utf8),
            functions: [.init(name: function)])
        return .changeFunctions(.load([library], .append))
    }

    private static func addLibrary(to cluster: StubCluster) {
        cluster.apply(loading("queue", with: "push"))
    }

    private static var restoreFunctions: Request {
        var state = StubCluster.initialState
        _ = state.apply(loading("saved", with: "peek"), at: 8)
        let snapshot = SnapshotDocument(ClusterBackup(state))
        return .post(
            "/v1/cluster/restore_functions",
            """
            {"snapshot":{"cluster_id":"\(snapshot.cluster_id)","revision":\(snapshot.revision),\
            "byte_count":\(snapshot.byte_count),"crc32c":"\(snapshot.crc32c)",\
            "state":"\(snapshot.state)"}}
            """)
    }
}
