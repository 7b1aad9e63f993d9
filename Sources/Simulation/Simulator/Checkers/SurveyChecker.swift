import ClusterEngine
import ClusterService
import EmberCluster
import ShardReplication

/// Judges what the ``SurveyClient`` hears.
///
/// The rate of a hot key is the sum of its rates on the members that are not named as unreported. A
/// usage, a memory or the status of an import is that of the node that it is given for, and not
/// older than the question. Each report is heard when the cluster is healed. A replica begins a
/// backup only with all that its primary had at the request.
///
/// Confined to the thread that runs the world.
final class SurveyChecker: Checker, @unchecked Sendable {
    /// The names label random streams.
    enum Report: Comparable {
        case survey, streamEnd, importStatus
    }

    /// No client writes it.
    static let key = Array("surveyed".utf8)
    /// On each node.
    static let readsPerSecond = 100

    var owed: Set<Report> = []

    /// - Parameter steady: So many of the nodes have executed all reads. The others may lack any.
    func received(_ rates: KeyRates, of nodeCount: Int, steady: Int, in world: World) {
        let rate = rates.keys.first { $0.name.bytes == Self.key }?.reads ?? 0
        let share = rate / Double(Self.readsPerSecond)
        // Each node may see one read more or less, and its clock drifts.
        guard share < Double(steady) - 0.25 || share > Double(nodeCount) + 0.25 else { return }
        world.fail(
            .hotKeyRateWrong,
            "\(nodeCount) nodes, \(steady) of them steady, report \(rate) reads a second")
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
                return world.fail(
                    .surveyAnswerWrong, "the answers of n\(node.index) are by \(authors)")
            }
            if let time = usage[id]?.commandCount, time < begin {
                return world.fail(
                    .surveyAnswerWrong, "the usage of n\(node.index) is older than its question")
            }
        }
    }

    /// ``SimReports`` says what the nodes report.
    func received(_ status: ImportStatus, from node: SimNode, since begin: Int64, in world: World) {
        if status.keysTotal == node.index, status.bytesCopied ?? 0 >= begin { return }
        world.fail(
            .surveyAnswerWrong,
            "the status of an import is not that of n\(node.index) now: \(status)")
    }

    /// No process of the primary has ended since the request, and the shard has had no other one.
    ///
    /// - Parameter end: Of the primary's stream at the request; nil if it had none.
    func exported(
        by node: SimNode, from primary: SimNode, whichWasAt end: HistoryPosition?, in world: World
    ) {
        let own = node.process?.replicator.store.position
        guard let store = primary.process?.replicator.store else {
            return world.fail(
                .replicaBackupTooEarly, "n\(node.index) begins a backup without its primary")
        }
        // A primary that has just started, or taken over, begins a new history.
        guard let end, end.history == store.position?.history else { return }
        if let own, own.history == end.history, own.offset >= end.offset { return }
        world.fail(
            .replicaBackupTooEarly, "n\(node.index) begins a backup before offset \(end.offset)")
    }

    func finished(in world: World) {
        if let report = owed.min() {
            world.fail(.surveyUnanswered, "no \(report) is heard after the faults")
        }
    }
}
