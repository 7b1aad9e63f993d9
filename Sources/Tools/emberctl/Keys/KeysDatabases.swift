import APIDocuments
import ArgumentParser

struct KeysDatabases: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "databases",
        abstract: "(beta) Lists the databases with their keys, memory and traffic.")

    @Flag(help: "Also lists empty databases.") var all = false
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let databases = try options.client().list("/v1/databases", \DatabaseListDocument.databases)
        guard !databases.isEmpty else {
            throw CommandError(
                "this cluster is sharded (keyspace slots), so it has no databases",
                hint: "to see the slots with the most data, run 'emberctl slots top'")
        }
        let shown = databases.filter { all || $0.key_count > 0 }
        let titles = ["DATABASE", "KEYS", "EXPIRING", "MEMORY", "TRAFFIC"]
        var table = Table(titles, rightAligned: Set(titles))
        for one in shown {
            table.add(plain: [
                "\(one.database)", Format.count(one.key_count),
                Format.count(one.expiring_key_count), Format.bytes(one.memory_bytes),
                Format.bytes(one.bytes_per_second) + "/s",
            ])
        }
        try options.output.print(shown) { shown.isEmpty ? ["No database has keys."] : table.lines }
    }
}

extension APIClient {
    /// Whether the cluster has the keyspace `databases`, in which slot n is database n.
    func hasDatabases() throws -> Bool {
        let cluster: ClusterDocument = try get("/v1/cluster")
        return cluster.keyspace == KeyspaceArgument.databases.rawValue
    }
}
