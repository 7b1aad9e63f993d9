import ClusterEngine
import Testing

@Suite struct StuckThreadTests {
    @Test(arguments: WatchedThread.allCases)
    func `the probes report a stuck thread`(thread: WatchedThread) async throws {
        let contract = try Contract.load()
        try await RunningAPI.run { api in
            for stuck in [thread, nil] {
                api.cluster.publish { view in
                    var view = view
                    view.condition.stuckThread = stuck
                    return view
                }
                for id in ["getLiveness", "getReadiness", "getPrimaryRole"] {
                    let operation = try #require(contract.operation(id))
                    let reply = try await api.send(.get(operation.path))
                    #expect(reply.status == (stuck == nil ? 200 : 503), "\(id): \(reply.text)")
                    #expect(stuck == nil || reply.text.contains("\(thread.rawValue) is stuck"))
                    #expect(contract.issues(reply, to: operation) == [])
                }
            }
        }
    }
}
