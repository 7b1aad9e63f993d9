import ClusterEngine
import EmberCluster

extension VirtualCluster {
    /// Calls, and runs until the answer is there.
    func answer(
        _ node: Int, _ call: EngineCall, within limit: Duration = .seconds(20)
    ) -> Result<EngineAnswer, ClusterError>? {
        let id = self.call(node, call)
        _ = run(for: limit) { self.answers[id] != nil }
        return answers[id]
    }

    func meet(_ node: Int, _ other: Int) -> Result<EngineAnswer, ClusterError>? {
        let address = nodes[other].address
        let target = JoinTarget(
            host: address.host, respPort: address.respPort, busPort: address.busPort)
        return answer(node, .meet(target, .meet))
    }
}
