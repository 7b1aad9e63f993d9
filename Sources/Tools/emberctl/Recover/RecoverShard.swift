import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem

struct RecoverShard: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shard",
        abstract: "(beta) Recovers shards whose nodes are all gone.",
        discussion: """
            Gives the slots to a spare node or to shards with free memory, restores their keys \
            from the archive, and removes the lost nodes. The slots stay closed to clients until \
            their keys are back. If the recovery is interrupted or fails, run the same command \
            again.
            """)

    @Argument(
        help: ArgumentHelp(
            "The lost shards, by ID or by the address of one of their nodes.", valueName: "shard"))
    var shards: [String]

    @Option(
        help: ArgumentHelp(
            """
            The point in time to restore: 2026-10-02T09:14:05Z or '10m ago'. By default, each \
            shard is restored to its last restorable time.
            """, valueName: "time"),
        transform: { try ArchiveRestore.Moment($0, now: NodeClock.wallMilliseconds()) })
    var at: ArchiveRestore.Moment?

    @Option(
        name: .customLong("to"),
        help: ArgumentHelp(
            "A shard or spare node that gets the slots. May be repeated.", valueName: "shard"))
    var targets: [String] = []

    @Option(
        help: ArgumentHelp(
            "Restores the keys from this backup directory instead of the archive.",
            valueName: "directory"), completion: .directory)
    var fromBackup: String?

    @Flag(help: "Opens the slots at once, without their keys. This is meant for a cache.")
    var empty = false

    @OptionGroup var keys: KeyFileOption
    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard [at != nil, fromBackup != nil, empty].count(where: \.self) <= 1 else {
            throw ValidationError("Specify at most one of --at, --from-backup and --empty.")
        }
        guard fromBackup == nil || !follow.noWait && follow.timeout == nil else {
            throw ValidationError(
                "--no-wait and --timeout are not available with --from-backup, because this "
                    + "command uploads the keys.")
        }
    }

    func run() throws {
        let client = try options.client()
        guard let directory = fromBackup else {
            return try recovery(from: empty ? .empty : .archive)
                .start(with: client, change, follow, output: options.output)
        }
        // The old owner's keys stay valid until the request, so the backup is checked before it.
        let backup = try keys.backup(in: directory)
        guard try client.topology().cluster_id == backup.manifest.cluster_id else {
            throw CommandError(
                "\(directory) is a backup of another cluster",
                hint: "use a backup of this cluster; 'emberctl status' shows its ID")
        }
        try backup.verify()
        let request = try recovery(from: .upload, backup.manifest)
        guard let reply = try request.apply(with: client, change, output: options.output) else {
            return
        }
        var follower = OperationFollower(client: client, output: options.output)
        follower.finalPhase = "awaiting_upload"
        let fenced = try follower.follow(reply.decode())
        if fenced.isRunning { try upload(directory, for: fenced) }
        follower.finalPhase = nil
        try follower.report(follower.follow(fenced))
    }

    private func recovery(
        from source: ShardRecoveryRequestDocument.Source, _ backup: BackupManifest? = nil
    ) throws -> Change {
        var body = ShardRecoveryRequestDocument(shard_ids: shards, source: source.rawValue)
        if case .time? = at { body.at = at?.text }
        body.target_shard_ids = targets.isEmpty ? nil : targets
        var recovery = Change(
            inArchive: try APIRequest("POST", "/v1/shard_recoveries", json: body), "")
        recovery.whenEmpty = "Nothing to do: the recovery has already succeeded."
        recovery.describe = { plan, topology in
            let shards = plan.shard_recovery?.shards ?? []
            let missing = SlotSet(documents: backup?.unassigned_slots ?? [])
                .intersection(SlotSet(documents: shards.flatMap(\.slots)))
            guard missing.isEmpty else {
                throw CommandError(
                    "the backup lacks slots \(Format.slots(missing.documents))",
                    hint: "use a backup that was created while the shard was running")
            }
            return shards.flatMap { $0.lines(from: source, backup?.started_at, in: topology) }
        }
        return recovery
    }

    /// Restores the slots that are still closed. The restore takes them over, and opens them.
    private func upload(_ directory: String, for operation: OperationDocument) throws {
        let slots = SlotSet(documents: operation.shard_recovery?.closed_slots ?? [])
        guard !slots.isEmpty else { return }
        var restore = try Restore.parse(["--on-conflict", "keep", "--close-slots", "--", directory])
        restore.slots = slots
        restore.keys = keys
        restore.options = options
        restore.change.yes = true
        restore.change.reason = change.reason
        guard let result = try restore.load(directory) else { return }
        if result.state != OperationState.succeeded.rawValue { try restore.report(result) }
    }
}

extension RecoveredShardDocument {
    /// The steps of its plan.
    fileprivate func lines(
        from source: ShardRecoveryRequestDocument.Source, _ backupTime: String?,
        in topology: TopologyDocument
    ) -> [StyledText] {
        var lines: [StyledText] = []
        for target in targets {
            let name = topology.name(ofShard: target.shard_id)
            lines.append("assign slots \(Format.slots(target.slots)) to \(name)")
            lines += target.replica_ids.map {
                "make \(topology.name(ofSubject: "node:\($0)")) a replica of \(name)"
            }
        }
        let keys = key_count.map { Format.count($0, "key") } ?? "the keys"
        let time = backupTime ?? at ?? "the last restorable time"
        if !slots.isEmpty {
            lines.append(
                source == .empty
                    ? "open the slots without their keys"
                    : "restore \(keys) as of \(time), and then open the slots")
        }
        lines += node_ids.map {
            "remove \(topology.name(ofSubject: "node:\($0)")) from the cluster"
        }
        return ["recover shard \(Format.id(shard_id)):"] + lines.map { "  \($0)" }
    }
}

extension ShardRecoveryDocument: OperationText {
    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        let times = shards.compactMap { shard in
            shard.at.map { "shard \(Format.id(shard.shard_id)) as of \($0)" }
        }
        return times.isEmpty ? nil : "restored " + times.joined(separator: ", ")
    }

    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {
        let count = SlotSet(documents: closed_slots ?? []).count
        if count > 0 { progress.details = ["\(Format.count(count, "slot")) closed"] }
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        let lost = shards.map { shard -> Field in
            let time = shard.at.map { ", as of \($0)" } ?? ""
            return (
                "Lost shard",
                "\(Format.id(shard.shard_id)), slots \(Format.slots(shard.slots))\(time)"
            )
        }
        return [("Source", "\(source)")] + lost
    }
}
