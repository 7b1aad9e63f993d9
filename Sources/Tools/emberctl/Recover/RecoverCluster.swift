import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem
import KeyArchive

struct RecoverCluster: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "(beta) Recovers a lost cluster from its archive into this new cluster.",
        discussion: """
            Finds the lost cluster in the archive location, and restores the newest data of each \
            shard with the users, tokens, functions and settings. Clients cannot use the keys \
            until all are back. From an earlier time or a backup, users come back disabled and \
            without tokens. If the recovery is interrupted, run the same command again.
            """)

    @OptionGroup var source: SourceCluster

    @Option(
        help: ArgumentHelp(
            """
            Restores all shards to this time: 2026-10-02T09:14:05Z, '10m ago', or latest for the \
            last moment that all shards have archived.
            """, valueName: "time"),
        transform: { try ArchiveRestore.Moment($0, now: NodeClock.wallMilliseconds()) })
    var at: ArchiveRestore.Moment?

    @Option(
        help: ArgumentHelp(
            "Restores only this database, as 'emberctl restore' does.", valueName: "number"),
        transform: Database.parse)
    var database: Database?

    @Option(
        help: ArgumentHelp(
            "Sets how to handle keys that clients have already written to this cluster.",
            valueName: "rule"))
    var onConflict: Restore.Conflict?

    @Option(
        help: ArgumentHelp("Does not restore this part. May be repeated.", valueName: "part"))
    var skip: [RestoredPart] = []

    @Flag(help: "Allows a cluster with an eviction policy to evict keys that do not fit.")
    var allowEviction = false

    @OptionGroup var credentials: CredentialOptions
    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let client = try options.client()
        var policy = RestorePolicy()
        policy.database = database
        if let onConflict { policy.onConflict = onConflict == .keep ? .keep : .replace }
        policy.allowsEviction = allowEviction
        policy.revivesCredentials = credentials.reviveCredentials
        policy.skipped = RestoredPart.allCases.filter { skip.contains($0) }
        var request = RestoreRequestDocument(at: at?.text, cluster_id: try source.id(with: client))
        request.recover_cluster = true
        request.add(policy)
        try request.start(from: source, with: client, change, follow, output: options.output)
    }
}
