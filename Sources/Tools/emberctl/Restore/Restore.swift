import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem
import JSONCoding
import KeyArchive

extension RestoredPart: ExpressibleByArgument {}

extension Database {
    @Sendable static func parse(_ text: String) throws -> Database {
        guard let number = Int(text), number < 1_024, let database = Database(number) else {
            throw ValidationError("the database must be a number from 0 to 1023")
        }
        return database
    }
}

struct Restore: ParsableCommand {
    enum Conflict: String, CaseIterable, ExpressibleByArgument {
        case keep, replace
    }

    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: """
            (beta) Restores a backup or a point in time, into a cluster with any number of shards.
            """,
        usage: """
            emberctl restore <directory> [<options>]
            emberctl restore --backup <id> | --at <time> | --point <name> [<options>]
            """,
        discussion: """
            Verifies the data, shows the plan, and asks for confirmation. A full restore of \
            another cluster into an empty cluster includes users, functions and settings. \
            Otherwise these are left unchanged. A restore never removes a key, but '--on-conflict \
            replace' overwrites keys of the same name. Without --on-conflict, the slots must be \
            empty, and are closed to clients until the restore has succeeded. If the restore is \
            interrupted, run the same command again.
            """)

    @Argument(help: "The directory of a backup.", completion: .directory)
    var directory: String?

    @Option(
        help: ArgumentHelp(
            "Restores only the keys of these slots, as in 0-99,200.",
            valueName: "ranges"), transform: SlotSet.parse)
    var slots: SlotSet?

    @Option(
        help: ArgumentHelp(
            """
            Restores only this database. When restoring numbered databases into a sharded \
            cluster, it selects the source database, and is required. When restoring a sharded \
            backup into numbered databases, it selects the target, and defaults to 0.
            """,
            valueName: "number"),
        transform: Database.parse)
    var database: Database?

    @Option(
        help: ArgumentHelp(
            "Restores only the keys that match this glob, as in SCAN MATCH.", valueName: "pattern"))
    var match: String?

    @Option(
        name: .customLong("key"),
        help: ArgumentHelp(
            "Restores only the key with exactly this name. May be repeated.", valueName: "name"))
    var keyNames: [String] = []

    @Option(
        name: .customLong("key-base64"),
        help: ArgumentHelp("Like --key, for a binary name in Base64.", valueName: "name"))
    var encodedKeyNames: [String] = []

    @Option(
        help: ArgumentHelp(
            """
            Allows restoring into a cluster that contains keys, and sets how to handle keys that \
            already exist.
            """,
            valueName: "rule"))
    var onConflict: Conflict?

    @Option(
        name: .customLong("with"),
        help: ArgumentHelp(
            "Also restores this part of the backup in addition to the keys. May be repeated.",
            valueName: "part"))
    var additions: [RestoredPart] = []

    @Option(
        help: ArgumentHelp(
            "Does not restore this part of the backup. May be repeated.", valueName: "part"))
    var skip: [RestoredPart] = []

    @Flag(help: "Allows an empty cluster with an eviction policy to evict keys that do not fit.")
    var allowEviction = false

    @Flag(
        inversion: .prefixedNo,
        help: """
            Closes the restored slots to clients until the restore has succeeded, and takes over \
            slots that an earlier operation has left closed. By default, only a restore without \
            --on-conflict closes its slots.
            """)
    var closeSlots: Bool?

    @OptionGroup var credentials: CredentialOptions
    @OptionGroup var keys: KeyFileOption
    @OptionGroup(title: "From the archive") var archive: ArchiveRestore
    @OptionGroup var change: ChangeOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard archive.momentCount == (directory == nil ? 1 : 0) else {
            throw ValidationError("Specify exactly one of a directory, --backup, --at or --point.")
        }
        guard match != "" else { throw ValidationError("--match needs a pattern.") }
        guard try exactKeys() == nil || match == nil && slots == nil else {
            throw ValidationError("--key cannot be combined with --match or --slots.")
        }
        guard directory != nil else {
            guard keys.archiveKeyFile != nil else { return }
            throw ValidationError(
                "--archive-key-file is only for a directory. The nodes read the archive with their "
                    + "own key file.")
        }
        guard !archive.hasDetails else {
            throw ValidationError(
                "--from-cluster, --no-wait and --timeout are not available for a directory.")
        }
        // Settings that stop writes would also stop those of the restore.
        guard change.overrides.isEmpty else {
            throw ValidationError(
                """
                --override is not available for a restore. If the restore is blocked, its error \
                message names the option to use.
                """)
        }
    }

    /// Nil without `--key` and `--key-base64`.
    private func exactKeys() throws -> ExactKeys? {
        let names =
            try keyNames.map { Array($0.utf8) }
            + encodedKeyNames.map { text in
                guard let name = Base64.bytes(text) else {
                    throw ValidationError("--key-base64 needs a name in Base64.")
                }
                return name
            }
        guard !names.isEmpty else { return nil }
        do throws(ClusterError) { return try ExactKeys(names) } catch {
            guard case .invalidArgument(_, let message) = error else { throw error }
            throw ValidationError("--key \(message).")
        }
    }

    private func policy() throws -> RestorePolicy {
        var policy = RestorePolicy()
        policy.keys = try exactKeys()
        policy.pattern = match.map { Array($0.utf8) }
        policy.slots = slots ?? .all
        policy.database = database
        if let onConflict { policy.onConflict = onConflict == .keep ? .keep : .replace }
        policy.allowsEviction = allowEviction
        policy.closesSlots = closeSlots
        policy.added = additions
        policy.revivesCredentials = credentials.reviveCredentials
        policy.skipped = RestoredPart.allCases.filter { skip.contains($0) }
        return policy
    }

    /// Whether the cluster may have keys, and so clients.
    private var merges: Bool { onConflict != nil }

    private var closes: Bool { closeSlots ?? !merges }

    func run() throws {
        guard let directory else { return try archive.run(policy(), change, options) }
        if let operation = try load(directory) { try report(operation) }
    }

    /// Plans the restore of a directory, asks, and uploads the keys.
    ///
    /// - Returns: The import when it has ended; nil after a dry run.
    func load(_ directory: String) throws -> OperationDocument? {
        let policy = try policy()
        let backup = try keys.backup(in: directory)
        let client = try options.client()
        // A wrong address or token shows before the files are read.
        let isForeign = try client.topology().cluster_id != backup.manifest.cluster_id
        let config: ClusterConfigDocument = try client.get("/v1/cluster/config")
        let mapping = try mapping(from: backup.manifest.keyspaceKind, to: config)
        let upload = try BackupUpload(
            verifying: backup, slots: policy.slots(by: mapping), matching: policy.pattern,
            keys: policy.keys, by: mapping)
        let count = config.values["databases"].flatMap { Int("\($0)") } ?? 1
        if let refusal = mapping.refusal(of: upload.usedSlots, byDatabaseCount: count) {
            throw CommandError(refusal)
        }
        let parts = policy.parts(by: mapping, isForeign: isForeign, isEmpty: try isEmpty(client))
        var request = ImportRequestDocument(upload: upload.document, merge: merges)
        request.upload?.keep_existing = onConflict != .replace
        request.upload?.close_slots = closeSlots
        request.allow_eviction = allowEviction ? true : nil
        var plan = try RestorePlan(request, client: client)
        if parts.contains(.users) {
            try plan.addUsers(of: backup.manifest, reviving: credentials.reviveCredentials)
        } else if isForeign, backup.manifest.wasProtected {
            try plan.checkAccess(skipsUsers: skip.contains(.users))
        }
        if parts.contains(.settings) { try plan.addSettings(of: backup.manifest) }
        if parts.contains(.functions) { try plan.addFunctions(of: backup.manifest) }
        try plan.addKeys(upload)
        plan.noteKept(beside: parts)
        guard try plan.review(change, options.output) else { return nil }
        let sender = UploadSender(
            upload: upload, start: try plan.apply(reason: change.reason), client: client)
        let operation = try sender.send()
        if operation.state == OperationState.succeeded.rawValue {
            try checkKeyCounts(against: upload.tally, with: client)
        }
        return operation
    }

    /// Without `--on-conflict`, the node refuses the restore if a silent primary has keys.
    private func isEmpty(_ client: APIClient) throws -> Bool {
        let counts: SlotWeightsDocument = try client.get(
            "/v1/slots/weights", query: ["measure": "keys"])
        return counts.weights.allSatisfy { $0 == 0 } && (counts.unreported_slots.isEmpty || !merges)
    }

    private func mapping(
        from source: KeyspaceKind, to config: ClusterConfigDocument
    ) throws -> KeyMapping {
        let hasDatabases = config.values["keyspace"].map { "\($0)" } == "databases"
        let policy = try policy()
        do throws(ClusterError) {
            return try policy.mapping(from: source, to: hasDatabases ? .databases : .slots)
        } catch {
            guard case .invalidArgument(let pointer, let message) = error else { throw error }
            throw CommandError("--\(pointer.dropFirst()): \(message)", status: .usage)
        }
    }

    /// Compares the number of keys in each slot with the backup's. An open slot has keys on two
    /// nodes, so it is left out.
    private func checkKeyCounts(against tally: KeyTally, with client: APIClient) throws {
        let counts: SlotWeightsDocument? = try? client.get(
            "/v1/slots/weights", query: ["measure": "keys"])
        guard let counts, counts.weights.count == HashSlot.count,
            let topology = try? client.topology()
        else {
            return Terminal.note(
                """
                \("warning:", .yellow) could not count the cluster's keys to verify that the \
                restore is complete
                """)
        }
        var checked = (slots ?? .all).subtracting(SlotSet(documents: counts.unreported_slots))
        for slot in (topology.open_slots ?? []).compactMap({ HashSlot($0.slot) }) {
            checked = checked.subtracting(SlotSet(slot))
        }
        let shortage = tally.shortage(
            of: checked, found: counts.weights, at: NodeClock.wallMilliseconds())
        guard shortage.keyCount > 0 else { return }
        let message = """
            the restore wrote all keys, but a final count shows that the slots \
            \(Format.slots(shortage.slots.documents)) are now missing \
            \(Format.count(shortage.keyCount, "key"))
            """
        let settings: ClusterConfigDocument? = try? client.get("/v1/cluster/config")
        let evicts = (settings?.parameters?["maxmemory-policy"] ?? "noeviction") != "noeviction"
        // Clients may have deleted keys since the slots have opened. Before that, the node has made
        // its own count, which fails the restore. A cache evicts some keys.
        let hasClients = merges || closes
        guard !hasClients, !evicts, !allowEviction else {
            let isEvicted = !merges && (evicts || allowEviction)
            let cause =
                isEvicted
                ? "the missing keys were evicted to stay below maxmemory"
                : """
                unless clients have deleted them, run the command again with --on-conflict keep
                """
            return Terminal.note("\("warning:", .yellow) \(message); \(cause)")
        }
        throw CommandError(
            message,
            hint: """
                a client deleted the keys, or a node reached --max-memory and evicted them; fix \
                the cause, and run the command again with --on-conflict keep
                """)
    }

    func report(_ operation: OperationDocument) throws {
        let keys = operation.import
        let expired = keys?.keys_expired ?? 0
        let time = Format.duration(from: operation.created_at, to: operation.ended_at)
        let result =
            Format.count(keys?.keys_copied ?? 0, "key")
            + (onConflict == .keep ? " created or kept" : "")
            + (expired > 0 ? "; \(Format.count(expired)) more had expired" : "")
        let hasSucceeded = operation.state == OperationState.succeeded.rawValue
        try options.output.print(operation) {
            hasSucceeded ? ["The restore has \("succeeded", .green) in \(time): \(result)."] : []
        }
        guard !hasSucceeded else { return }
        // The error of a failed restore says how to go on.
        if let error = operation.error {
            throw CommandError("the restore has failed: \(error.detail)")
        }
        throw CommandError(
            "the restore was cancelled",
            hint: (closes ? "the slots stay closed" : "the cluster may be missing keys")
                + "; to finish the restore, run the same command again")
    }
}

extension BackupManifest {
    /// Users that this release cannot read count as protection.
    fileprivate var wasProtected: Bool {
        (try? snapshot.saved(wasClosed: was_closed).wasProtected()) ?? true
    }
}
