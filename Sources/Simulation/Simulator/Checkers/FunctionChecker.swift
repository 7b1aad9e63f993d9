import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import RaftConsensus

/// Every node has the libraries that the log has up to its applied entry, also a new node and one
/// that has installed a snapshot. Its I/O threads get the same ones. No entry replaces a library
/// unless it says so, and no two libraries have a function with the same name.
final class FunctionChecker: Checker {
    /// The code of each library, by name.
    private typealias Libraries = [String: [UInt8]]

    /// For each cluster, the libraries after each entry that has changed them, ascending.
    private var histories: [ClusterID: [(index: LogIndex, libraries: Libraries)]] = [:]
    /// For each node, the applied entry and the view that were checked last.
    private var checked: [Int: (applied: LogIndex, view: UInt64)] = [:]

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard let (command, index) = action.change,
            case .changeFunctions(let change) = command.action,
            let cluster = node.process?.identity.cluster
        else { return }
        let last = histories[cluster]?.last
        guard index > last?.index ?? .zero else { return }
        var libraries = last?.libraries ?? [:]
        switch change {
        case .delete(let name): libraries[name] = nil
        case .load(let loaded, let policy):
            if policy == .flush { libraries = [:] }
            for library in loaded {
                let former = libraries.updateValue(library.code, forKey: library.name)
                if policy == .append, former ?? library.code != library.code {
                    world.fail(
                        .functionLibrariesWrong,
                        "entry \(index) replaces the library \(library.name)")
                }
            }
        }
        histories[cluster, default: []].append((index, libraries))
    }

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.clients.functions > 0, let process = node.process else { return }
        let engine = process.engine
        let published = process.published
        let progress = (engine.applied, published.viewGeneration)
        if let last = checked.updateValue(progress, forKey: node.index), last == progress { return }
        let table = engine.state.functions
        let expected = histories[engine.state.id]?.last { $0.index <= engine.applied }
        if Self.libraries(in: table) != expected?.libraries ?? [:] {
            world.fail(
                .functionLibrariesWrong, "n\(node.index) has other libraries at \(engine.applied)")
        }
        let names = table.libraries.flatMap(\.functions).map { $0.name.lowercased() }
        if Set(names).count < names.count {
            world.fail(
                .functionLibrariesWrong, "n\(node.index) has two functions with one name: \(names)")
        }
        if published.serving.functions.table != published.view.functions {
            world.fail(
                .functionLibrariesWrong, "the I/O threads of n\(node.index) have old libraries")
        }
    }

    func finished(in world: World) {
        guard let cluster = world.cluster, let last = histories[cluster]?.last else { return }
        for node in world.nodes {
            guard let published = node.process?.published, published.view.state.id == cluster,
                Self.libraries(in: published.serving.functions.table) != last.libraries
            else { continue }
            world.fail(
                .functionLibrariesWrong,
                "n\(node.index) never got the libraries of entry \(last.index)")
        }
    }

    private static func libraries(in table: FunctionTable) -> Libraries {
        Dictionary(uniqueKeysWithValues: table.libraries.map { ($0.name, $0.code) })
    }
}
