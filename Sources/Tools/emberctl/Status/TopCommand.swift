import APIDocuments
import ArgumentParser

struct TopCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "(beta) Shows why the cluster is slow: its busiest nodes, clients and keys.",
        discussion: """
            Latency is the time from a request's arrival at a node to its reply. TIME is execution \
            time, where 100% keeps one thread busy. Keys are sampled for two seconds. Clients, \
            slow commands and keys require the operator role, and only admins see the names of \
            keys. Nodes that do not respond in time are named, and left out.
            """)

    @Option(help: ArgumentHelp("Only this node, by its ID or address.", valueName: "node"))
    var node: String?
    @Option(help: ArgumentHelp("The number of rows in each list, up to 100.", valueName: "number"))
    var top = 3
    @OptionGroup var scope: DatabaseOption
    @OptionGroup var watching: WatchOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard (1...100).contains(top) else { throw ValidationError("--top must be from 1 to 100.") }
    }

    func run() throws {
        let client = try options.client()
        let nodeID = try node.map { try client.node(named: $0).id }
        try watching.show(as: options.output) { width in
            let topology = try client.topology()
            let load = try ClusterLoad(asking: client, node: nodeID, keyQuery: scope.query)
            let screen = TopScreen(load, name: topology.name(ofNode:), rowLimit: top)
            return (load, screen.lines(width: width))
        }
    }
}
