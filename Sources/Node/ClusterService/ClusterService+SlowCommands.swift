// Merges the slow command logs of all nodes. Nothing here waits for an I/O thread or for a lock of
// the store, so a node answers even while the slow command still blocks it.

package import ClusterEngine
import DataPath
package import EmberCluster
package import Keyspace

/// An entry of a node's ``CommandLog``, or a slow script that still runs there.
package struct SlowCommand: Equatable, Sendable {
    package let command: LoggedCommand
    package let kinds: [CommandLog.Kind]
    /// Whether this is a script that is still running. If so, its duration and end time are as of
    /// the moment when the node was asked.
    package let isRunning: Bool

    package init(_ command: LoggedCommand, kinds: [CommandLog.Kind], isRunning: Bool) {
        self.command = command
        self.kinds = kinds
        self.isRunning = isRunning
    }
}

/// Selects entries of the command logs. Each node applies the query to its own log, and the node
/// that has the client's request applies it again to the merged answers.
package struct SlowCommandQuery: Hashable, Sendable {
    package enum Order: String, CaseIterable, Sendable {
        case newest, slowest
    }

    /// The maximum ``count``. That many commands of the largest size fit into one node's answer.
    package static let countLimit = 200

    /// Nil for all kinds.
    package let kind: CommandLog.Kind?
    package let order: Order
    package let count: Int

    package init(kind: CommandLog.Kind?, order: Order, count: Int) {
        self.kind = kind
        self.order = order
        self.count = count
    }

    /// The first ``count`` items in the query's order. Ties keep their order in `items`.
    fileprivate func select<Item>(from items: [Item], _ command: (Item) -> SlowCommand) -> [Item] {
        let ranks = items.map { rank(of: command($0)) }
        return items.indices.sorted { ranks[$0] > ranks[$1] }.prefix(count).map { items[$0] }
    }

    private func rank(of one: SlowCommand) -> Int64 {
        switch order {
        case .slowest: one.command.duration.wholeNanoseconds
        case .newest: one.isRunning ? .max : one.command.endedAt
        }
    }
}

extension ClusterService {
    /// Merges the command logs of these nodes. The result contains keys and arguments; see
    /// ``mayReadKeys``.
    ///
    /// - Returns: The commands, and the nodes that have not answered, in ascending order.
    package func slowCommands(
        _ query: SlowCommandQuery, of nodes: [NodeID], in view: ClusterView
    ) async -> (commands: [(node: NodeID, command: SlowCommand)], unreported: [NodeID]) {
        let answers = await survey(.slowCommands(query), of: nodes, in: view)
        var all: [(node: NodeID, command: SlowCommand)] = []
        var unreported: [NodeID] = []
        for node in nodes.sorted() {
            if case .slowCommands(let commands) = answers[node] {
                all += commands.map { (node, $0) }
            } else {
                unreported.append(node)
            }
        }
        return (query.select(from: all, \.command), unreported)
    }

    func ownSlowCommands(_ query: SlowCommandQuery) -> [SlowCommand] {
        let kinds = query.kind.map { [$0] } ?? CommandLog.Kind.allCases
        var seen: Set<ObjectIdentifier> = []
        let entries = kinds.flatMap { published.commandLog.latest(of: $0) }.map(\.entry)
        let ended = entries.filter { seen.insert(ObjectIdentifier($0)).inserted }
            .sorted { $0.endedAt > $1.endedAt }
            .map { SlowCommand($0.command, kinds: $0.kinds, isRunning: false) }
        let running = runningScripts().filter { $0.kinds.contains(where: kinds.contains) }
        return query.select(from: running + ended, \.self)
    }

    /// The scripts that run now, with the thresholds that they have reached so far.
    private func runningScripts() -> [SlowCommand] {
        published.serving.scripts.slow.all.compactMap { script in
            guard var command = script.logged else { return nil }
            command.duration = max(.zero, script.startedAt.duration(to: now()))
            command.endedAt = wallMilliseconds()
            let kinds = published.commandLog.kinds(
                for: command.duration, request: command.requestByteCount, reply: 0)
            return SlowCommand(command, kinds: kinds, isRunning: true)
        }
    }
}
