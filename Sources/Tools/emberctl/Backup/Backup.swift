import APIDocuments
import ArgumentParser
import Glibc
import HostSystem

struct Backup: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Saves the keys, users and settings of the whole cluster in a directory.",
        usage: "emberctl backup <directory>\nemberctl backup verify <directory>",
        subcommands: [Create.self, Verify.self], defaultSubcommand: Create.self)

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Makes a backup. The word 'create' may be left out.",
            discussion: """
                Each shard gives one RDB file, from a replica where one is in sync. Slots may move \
                and nodes may fail meanwhile. The manifest is written last: without it, a \
                directory is no backup. It needs the role admin.
                """)

        @Argument(
            help: "It is made if need be, and must not hold a backup.", completion: .directory)
        var directory: String

        @Option(help: ArgumentHelp("How many shards are read at a time.", valueName: "count"))
        var parallel = 8

        @Option(
            help: ArgumentHelp(
                "Gives up when no node has sent the missing slots for so long.",
                valueName: "duration"))
        var stallTimeout = TimeSpan(.seconds(60))

        @Flag(help: "Makes the backup although some slots have no owner.")
        var allowUnassigned = false

        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard (1...256).contains(parallel) else {
                throw ValidationError("--parallel must be from 1 to 256.")
            }
            guard !directory.isEmpty else { throw ValidationError("The directory needs a name.") }
        }

        func run() throws {
            let client = try options.client()
            // A limit on the size of files is then an error like a full disk.
            signal(SIGXFSZ, SIG_IGN)
            let manifest = try Interrupt.catching {
                let writer = try BackupWriter(path: directory)
                do {
                    return try write(with: writer, from: client)
                } catch {
                    writer.discard()
                    guard Interrupt.isPending else { throw error }
                    throw CommandError("interrupted, so there is no backup", status: .interrupted)
                }
            }
            try BackupSummary(manifest, in: directory).show(as: options.output, "Backed up")
        }

        private func write(with writer: BackupWriter, from client: APIClient) throws
            -> BackupManifest
        {
            let start = RFC3339.string(milliseconds: NodeClock.wallMilliseconds())
            try client.topology()
            let fresh = ["consistency": "linearizable"]
            let snapshot = try snapshot(from: client, query: fresh)
            let settings: ClusterConfigDocument = try client.get("/v1/cluster/config", query: fresh)
            let users = try client.list("/v1/users", \UserListDocument.users, query: fresh)
            let topology: TopologyDocument = try client.get("/v1/topology", query: fresh)
            try requireOwners(in: topology)
            var collector = KeyCollector(
                topology, client: client, writer: writer, parallel: parallel,
                timeout: stallTimeout.duration)
            let files = try collector.run()
            let manifest = BackupManifest(
                cluster_id: topology.cluster_id, revision: topology.revision, started_at: start,
                finished_at: RFC3339.string(milliseconds: NodeClock.wallMilliseconds()),
                key_count: files.reduce(0) { $0 + $1.key_count },
                byte_count: files.reduce(0) { $0 + $1.byte_count }, files: files,
                unassigned_slots: topology.unassigned_slots, settings: settings,
                users: users.filter { $0.revision > 0 }.map(\.name),
                was_closed: users.contains {
                    $0.name == "default" && (!$0.is_enabled || $0.needs_password)
                }, snapshot: snapshot)
            try writer.commit(manifest)
            return manifest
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
                    "the cluster serves no slots",
                    hint: "check that --endpoints names a node of the cluster that you mean")
            }
            guard topology.unassigned_slots.isEmpty || allowUnassigned else {
                throw CommandError(
                    "the slots \(Format.slots(topology.unassigned_slots)) have no owner",
                    hint: "assign them, or add --allow-unassigned to back up the others")
            }
        }
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Checks that a backup is whole. It needs no cluster.")

        @Argument(help: "The directory of the backup.", completion: .directory)
        var directory: String

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let backup = try BackupDirectory(opening: directory)
            try backup.verify()
            try BackupSummary(backup.manifest, in: directory).show(as: options.output, "Verified")
        }
    }
}

/// The manifest without the snapshot, whose hashes must not get into logs.
private struct BackupSummary: Encodable {
    let directory: String
    let cluster_id: String
    let revision: UInt64
    let started_at: String
    let finished_at: String
    let key_count: Int
    let byte_count: Int
    let files: [BackupManifest.File]
    let unassigned_slots: [SlotRangeDocument]
    let users: [String]

    init(_ manifest: BackupManifest, in directory: String) {
        self.directory = directory
        (cluster_id, revision) = (manifest.cluster_id, manifest.revision)
        (started_at, finished_at) = (manifest.started_at, manifest.finished_at)
        (key_count, byte_count) = (manifest.key_count, manifest.byte_count)
        (files, unassigned_slots) = (manifest.files, manifest.unassigned_slots)
        users = manifest.users
    }

    func show(as output: OutputFormat, _ verb: String) throws {
        var table = Table(["SHARD", "SLOTS", "KEYS", "SIZE"], rightAligned: ["KEYS", "SIZE"])
        for file in files.sorted(by: { $0.slots.first?.start ?? 0 < $1.slots.first?.start ?? 0 }) {
            table.add(plain: [
                Format.id(file.shard_id), Format.slots(file.slots), Format.count(file.key_count),
                Format.bytes(file.byte_count),
            ])
        }
        let content = "\(Format.count(key_count, "key")) (\(Format.bytes(byte_count)))"
        var lines = table.lines
        lines.append("")
        lines.append(
            "\(verb, .green) \(content), \(Format.count(users.count, "user")) and the settings.")
        lines.append(
            "\(directory) has cluster \(Format.id(cluster_id)) as of \(started_at).")
        if !unassigned_slots.isEmpty {
            lines.append(
                "\("warning:", .yellow) the slots \(Format.slots(unassigned_slots)) had no owner")
        }
        try output.print(self) { lines }
    }
}
