import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// An `async` cluster chooses its durability when it reaches feature level 8.
@Suite struct FeatureLevelTests {
    private func raise(_ api: RunningAPI, choosing durability: String?) async throws -> Reply {
        let choice = durability.map { #","durability":"\#($0)""# } ?? ""
        return try await api.send(.put("/v1/cluster/feature_level", #"{"level":8\#(choice)}"#))
    }

    private func state(of api: RunningAPI) -> ClusterState { api.cluster.published.view.state }

    @Test(arguments: [nil, "fast"] as [String?])
    func `the level stays without a valid choice`(durability: String?) async throws {
        try await RunningAPI.run { api in
            let reply = try await raise(api, choosing: durability)
            #expect(reply.status == 400 && reply.text.contains("/durability"), "\(reply.text)")
            #expect(state(of: api).featureLevel == .seventh)
        }
    }

    @Test func `sync gives the settings of a new cluster`() async throws {
        try await RunningAPI.run { api in
            let reply = try await raise(api, choosing: "sync")
            #expect(reply.status == 200, "\(reply.text)")
            let state = state(of: api)
            #expect(state.featureLevel == .eighth)
            #expect(state.settings.durability == .sync && state.settings.withoutReplicas == .auto)
        }
    }

    @Test func `async keeps the settings, and sync can follow`() async throws {
        try await RunningAPI.run { api in
            let before = state(of: api).settings
            let reply = try await raise(api, choosing: "async")
            #expect(reply.status == 200, "\(reply.text)")
            #expect(state(of: api).featureLevel == .eighth && state(of: api).settings == before)
            #expect(try await raise(api, choosing: nil).status == 200)
            #expect(try await raise(api, choosing: "sync").status == 200)
            #expect(state(of: api).settings.durability == .sync)
        }
    }

    @Test(arguments: [nil, "sync"] as [String?])
    func `a sync cluster keeps its settings`(durability: String?) async throws {
        try await RunningAPI.run { api in
            api.cluster.apply(.configure(SettingsChange(\.durability, .sync)))
            let before = state(of: api).settings
            let lowering = try await raise(api, choosing: "async")
            #expect(lowering.status == 400, "\(lowering.text)")
            #expect(try await raise(api, choosing: durability).status == 200)
            #expect(state(of: api).featureLevel == .eighth && state(of: api).settings == before)
        }
    }
}
