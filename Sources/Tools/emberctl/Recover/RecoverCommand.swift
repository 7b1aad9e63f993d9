import ArgumentParser

struct RecoverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "(beta) Recovers from the loss of the quorum, a shard or the whole cluster.",
        subcommands: [RecoverQuorum.self, RecoverShard.self, RecoverCluster.self])
}
