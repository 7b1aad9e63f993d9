import ClusterEngine
import ClusterService
import EmberCluster

/// Judges what the ``SurveyClient`` hears.
///
/// Q1: the rate of a hot key is the sum of its rates on the members that are not named as
/// unreported. Q2: a usage or a memory is that of the node that it is given for, and not older than
/// the question. Q3: all members answer when the cluster is healed.
///
/// Confined to the thread that runs the world.
final class SurveyChecker: Checker, @unchecked Sendable {
    /// No client writes it.
    static let key = Array("surveyed".utf8)
    /// On each node.
    static let readsPerSecond = 100

    var isOwedAllAnswers = false

    /// - Parameter steady: So many of the nodes have executed all reads. The others may lack any.
    func received(_ rates: KeyRates, of nodeCount: Int, steady: Int, in world: World) {
        let rate = rates.keys.first { $0.name.bytes == Self.key }?.reads ?? 0
        let share = rate / Double(Self.readsPerSecond)
        // Each node may see one read more or less, and its clock drifts.
        guard share < Double(steady) - 0.25 || share > Double(nodeCount) + 0.25 else { return }
        world.fail(
            "Q1", "\(nodeCount) nodes, \(steady) of them steady, report \(rate) reads a second")
    }

    /// ``World/openQuestions(at:)`` says what the nodes report.
    func received(
        _ usage: [NodeID: NodeUsage], _ memory: [NodeID: NodeMemory], since begin: Int64,
        in world: World
    ) {
        for node in world.nodes {
            guard let id = node.identity?.node else { continue }
            let authors = [usage[id]?.memory.byteCount, memory[id]?.byteCount].compactMap(\.self)
            if authors.contains(where: { $0 != node.index }) {
                return world.fail("Q2", "the answers of n\(node.index) are by \(authors)")
            }
            if let time = usage[id]?.commandCount, time < begin {
                return world.fail("Q2", "the usage of n\(node.index) is older than its question")
            }
        }
    }

    func finished(in world: World) {
        if isOwedAllAnswers { world.fail("Q3", "no survey has the answers of all members") }
    }
}
