@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing

/// Function libraries in the log: no join loses them, and they do not fill the log.
@Suite struct FunctionTests {
    private func load(_ name: String, code: [UInt8] = []) -> EngineCall {
        let library = FunctionLibrary(
            name: name, code: Array(name.utf8) + code, functions: [.init(name: name)])
        return .propose(.changeFunctions(.load([library], .replace)))
    }

    @Test func `a node with libraries joins only a cluster with the same ones`() {
        let cluster = VirtualCluster(nodes: 4, seed: 3)
        cluster.run(for: .milliseconds(200))
        for (node, name) in [(0, "a"), (2, "b"), (3, "a")] { _ = cluster.answer(node, load(name)) }
        // Of two single nodes, the one without libraries joins, whichever asks.
        #expect(cluster.meet(0, 1) == .success(.met(cluster.id(1))))
        #expect(cluster.state(1)?.functions.libraries["a"] != nil)
        #expect(cluster.meet(0, 2) == .failure(.joinRefused(.discardsFunctions)))
        #expect(cluster.meet(2, 0) == .failure(.joinRefused(.discardsFunctions)))
        #expect(cluster.meet(0, 3) == .success(.met(cluster.id(3))))
    }

    @Test func `a library that is committed just before the seal is not lost`() {
        let cluster = VirtualCluster(nodes: 2, seed: 5)
        cluster.run(for: .milliseconds(200))
        // The disk is slow, so the node confirms the join before it has applied the library.
        cluster.nodes[1].diskFreeAt = cluster.now.advanced(by: .milliseconds(50))
        _ = cluster.call(1, load("a"))
        let address = cluster.nodes[1].address
        let target = JoinTarget(
            host: address.host, respPort: address.respPort, busPort: address.busPort)
        let answer = cluster.answer(0, .meet(target, .invite))
        #expect(answer == .failure(.joinRefused(.discardsFunctions)))
        cluster.run(for: .seconds(1))
        #expect(cluster.state(1)?.functions.libraries["a"] != nil && cluster.state(1)?.seal == nil)
    }

    @Test func `large entries cause a snapshot, and leave the log`() throws {
        var settings = EngineSettings.brisk
        settings.snapshotByteThreshold = 10_000
        let cluster = VirtualCluster(nodes: 1, seed: 1, settings: settings)
        cluster.run(for: .milliseconds(200))
        for version: UInt8 in 0..<20 {
            _ = cluster.answer(0, load("a", code: Array(repeating: version, count: 4_000)))
        }
        let engine = try #require(cluster.nodes[0].engine)
        let kept = engine.logEntries(from: .zero, through: engine.applied)
        #expect(kept.reduce(0) { $0 + $1.byteCount } < 10_000)
    }
}
