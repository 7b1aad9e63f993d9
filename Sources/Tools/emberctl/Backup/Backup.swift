import APIDocuments
import ArgumentParser
import EmberCluster
import Glibc
import HostSystem
import KeyArchive

struct Backup: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Creates and manages backups, in a directory or in the archive.",
        subcommands: [
            Create.self, List.self, Show.self, Verify.self, Delete.self, Export.self,
            ScheduleCommand.self,
        ])

    /// The parser would print the help and succeed, which a script would take for a backup.
    func run() throws {
        throw CommandError(
            "'emberctl backup' needs a subcommand",
            hint: "'emberctl backup create' creates a backup; see 'emberctl backup --help'",
            status: .usage)
    }

    /// Whether an argument stands for a backup of the archive, and not for a directory.
    static func isID(_ word: String) -> Bool {
        word.count >= 4 && word.allSatisfy { $0.isHexDigit || $0 == "-" } && access(word, F_OK) != 0
    }

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Creates a backup of the whole cluster.",
            discussion: """
                With a directory, emberctl downloads the keys, preferring replicas that are in \
                sync. Without a directory, the nodes write the backup to the archive. The backup \
                tolerates slot migrations and node failures. Requires the admin role.
                """)

        @Argument(
            help: """
                (beta) The output directory. It is created if missing, and must not contain a \
                backup.
                """,
            completion: .directory)
        var directory: String?

        @Option(
            help: ArgumentHelp(
                "(beta) The number of shards to read in parallel.", valueName: "count"))
        var parallel = 8

        @Option(
            help: ArgumentHelp(
                "(beta) Fails the backup if it makes no progress for this duration.",
                valueName: "duration"))
        var stallTimeout = TimeSpan(.seconds(60))

        @Flag(help: "Creates the backup even if some slots are unassigned or closed.")
        var allowUnassigned = false

        @OptionGroup var keys: KeyFileOption
        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard (1...256).contains(parallel) else {
                throw ValidationError("--parallel must be from 1 to 256.")
            }
            guard directory != nil || keys.archiveKeyFile == nil else {
                throw ValidationError(
                    """
                    --archive-key-file requires a directory. For a backup to the archive, the \
                    nodes use their own key file.
                    """)
            }
            guard directory == nil || !change.dryRun && !follow.noWait && follow.timeout == nil
            else {
                throw ValidationError(
                    "--dry-run, --no-wait and --timeout are not available for a backup to a local "
                        + "directory. Remove the option, or back up to the archive.")
            }
        }

        func run() throws {
            let client = try options.client()
            guard let directory else { return try startInArchive(with: client) }
            let location = try keys.location(of: directory)
            let backup = try BackupWriter.write(to: directory) {
                let (index, level) = try collect(from: client, into: location)
                let backup = try PartsBackup(
                    index, of: BackupFolder(), in: location, named: directory)
                try Interrupt.check()
                _ = try blocking {
                    try await location.writing(at: level).write(index, to: BackupFolder())
                }
                return backup
            }
            try BackupSummary(backup.manifest, in: directory).show(as: options.output, "Backed up")
            if let path = keys.path, keys.archiveKeyFile == nil {
                Terminal.note(
                    """
                    The backup was encrypted using the key file \(path) (from \
                    EMBER_ARCHIVE_KEY_FILE).
                    """)
            }
        }

        private func startInArchive(with client: APIClient) throws {
            let body = BackupRequestDocument(allow_unassigned: allowUnassigned ? true : nil)
            let request = try APIRequest("POST", "/v1/backups", json: body)
            try Change(inArchive: request, "back up all shards to the archive")
                .start(with: client, change, follow, output: options.output)
        }

        /// - Returns: The backup's index, and the feature level whose format its files have.
        private func collect(from client: APIClient, into location: ArchiveLocation) throws
            -> (index: BackupIndex, level: FeatureLevel)
        {
            let start = NodeClock.wallMilliseconds()
            try client.topology()
            let fresh = ["consistency": "linearizable"]
            let snapshot = try snapshot(from: client, query: fresh)
            let anybody: UserDocument = try client.get("/v1/users/default", query: fresh)
            let saved = snapshot.saved(wasClosed: !anybody.is_enabled || anybody.needs_password)
            var random = SystemRandomNumberGenerator()
            let state = try saved.decoded()
            var index = BackupIndex(JobID(at: start, using: &random), of: state.id, state: saved)
            let topology: TopologyDocument = try client.get("/v1/topology", query: fresh)
            try requireOwners(in: topology)
            var collector = KeyCollector(
                topology, of: state.settings.keyspace, client: client,
                location: location.writing(at: state.featureLevel), parallel: parallel,
                timeout: stallTimeout.duration)
            index.parts = try collector.run()
            index.startedAt = start
            index.finishedAt = NodeClock.wallMilliseconds()
            return (index, state.featureLevel)
        }

        /// The first read that needs the role and a leader.
        private func snapshot(
            from client: APIClient, query: [String: String]
        ) throws -> SnapshotDocument {
            var request = APIRequest("GET", "/v1/raft/snapshot", query: query)
            // A node waits some seconds for a leader before it refuses.
            request.timeout = .seconds(15)
            do {
                return try client.send(request).decode()
            } catch var error as CommandError where error.code == .noQuorum {
                error.hint =
                    "a backup needs a Raft leader; without one, 'redis-cli --rdb FILE' still "
                    + "saves the keys of a single node"
                throw error
            }
        }

        private func requireOwners(in topology: TopologyDocument) throws {
            guard topology.slots_assigned > 0 else {
                throw CommandError(
                    "there is nothing to back up, because the cluster serves no slots",
                    hint: "check that --endpoints points to the right cluster")
            }
            if let closed = topology.closed_slots, !allowUnassigned {
                throw CommandError(
                    "the slots \(Format.slots(closed)) are closed, so their keys may be incomplete",
                    hint: """
                        'emberctl findings' shows how to restore them; add --allow-unassigned to \
                        back up only the other slots
                        """)
            }
            guard topology.unassigned_slots.isEmpty || allowUnassigned else {
                throw CommandError(
                    "the slots \(Format.slots(topology.unassigned_slots)) have no owner",
                    hint: """
                        assign the slots to a shard, or add --allow-unassigned to back up only \
                        the assigned slots
                        """)
            }
        }
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract:
                "(beta) Checks that a backup is intact, or that a point in time can be restored.",
            discussion:
                "A directory is verified locally. An archived backup is verified by the nodes.")

        @Argument(
            help: "The ID of an archived backup, or a backup directory.", completion: .directory)
        var backup: String?

        @Option(
            help: ArgumentHelp(
                "The point in time to verify, as in 'restore --at'. No keys are written.",
                valueName: "time"),
            transform: { try ArchiveRestore.Moment($0, now: NodeClock.wallMilliseconds()) })
        var at: ArchiveRestore.Moment?

        @Option(help: ArgumentHelp("The name of the restore point to verify.", valueName: "name"))
        var point: String?

        @OptionGroup var keys: KeyFileOption
        @OptionGroup var source: SourceCluster
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard [backup, at?.text, point].count(where: { $0 != nil }) == 1 else {
                throw ValidationError("Specify exactly one of a backup, --at or --point.")
            }
        }

        func run() throws {
            guard let backup, !Backup.isID(backup) else { return try verifyInArchive() }
            let saved = try keys.backup(in: backup)
            try saved.verify()
            try BackupSummary(saved.manifest, in: backup).show(as: options.output, "Verified")
        }

        private func request(with client: APIClient) throws -> APIRequest {
            guard let backup else {
                let body = VerificationRequestDocument(
                    at: at?.text, point: point, cluster_id: try source.id(with: client))
                return try APIRequest("POST", "/v1/archive/verify", json: body)
            }
            let id = try source.backup(named: backup, with: client).id
            return APIRequest(
                "POST", "/v1/backups/\(id)/verify", query: try source.query(with: client))
        }

        /// It changes no key, so it does not ask.
        private func verifyInArchive() throws {
            let client = try options.client()
            try client.topology()
            var request = try request(with: client)
            request.timeout = APIClient.archiveTimeout
            let operation: OperationDocument = try client.send(request).decode()
            let follower = OperationFollower(
                client: client, output: options.output, timeout: follow.timeout?.duration)
            try follower.report(follow.noWait ? operation : follower.follow(operation))
        }
    }
}

/// The manifest without the snapshot, whose hashes must not get into logs.
struct BackupSummary: Encodable {
    struct Shard: Encodable {
        let shard_id: String
        let slots: [SlotRangeDocument]
        let key_count: Int
        let byte_count: Int
    }

    let directory: String
    let cluster_id: String
    /// Missing for `slots`.
    let keyspace: String?
    let revision: UInt64
    let started_at: String
    let ended_at: String
    let key_count: Int
    let byte_count: Int
    let shards: [Shard]
    let unassigned_slots: [SlotRangeDocument]
    let users: [String]
    /// Why other servers may not load exported files. Missing if there is no such reason.
    var warnings: [String]?

    init(_ manifest: BackupManifest, in directory: String) {
        self.directory = directory
        keyspace = manifest.keyspace
        cluster_id = manifest.cluster_id
        revision = manifest.revision
        started_at = manifest.started_at
        ended_at = manifest.ended_at
        key_count = manifest.key_count
        byte_count = manifest.byte_count
        users = manifest.users
        unassigned_slots = manifest.unassigned_slots
        shards = manifest.files.map {
            Shard(
                shard_id: $0.shard_id, slots: $0.slots, key_count: $0.key_count,
                byte_count: $0.byte_count)
        }
    }

    func show(as output: OutputFormat, _ verb: String) throws {
        let hasDatabases = keyspace == KeyspaceArgument.databases.rawValue
        let title = hasDatabases ? "DATABASES" : "SLOTS"
        var table = Table(["SHARD", title, "KEYS", "SIZE"], rightAligned: ["KEYS", "SIZE"])
        for shard in shards.sorted(by: { $0.slots.first?.start ?? 0 < $1.slots.first?.start ?? 0 })
        {
            table.add(plain: [
                Format.id(shard.shard_id), Format.share(shard.slots, hasDatabases: hasDatabases),
                Format.count(shard.key_count),
                Format.bytes(shard.byte_count),
            ])
        }
        let content = "\(Format.count(key_count, "key")) (\(Format.bytes(byte_count)))"
        var lines = table.lines
        lines.append("")
        lines.append(
            "\(verb, .green) \(content), \(Format.count(users.count, "user")) and the settings.")
        lines.append(
            "\(directory) contains cluster \(Format.id(cluster_id)) as of \(started_at).")
        if let keyspace { lines.append("Its keyspace is \(keyspace).") }
        if !unassigned_slots.isEmpty {
            lines.append(
                """
                \("warning:", .yellow) the backup does not contain the slots \
                \(Format.slots(unassigned_slots)), which were closed or had no owner
                """)
        }
        for warning in warnings ?? [] { lines.append("\("warning:", .yellow) \(warning)") }
        try output.print(self) { lines }
    }
}
