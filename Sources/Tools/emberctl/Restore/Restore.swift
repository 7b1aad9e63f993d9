import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem
import KeyArchive

struct Restore: ParsableCommand {
    /// What a backup has beside its keys.
    enum Part: String, CaseIterable, ExpressibleByArgument {
        case users, settings, functions
    }

    static let configuration = CommandConfiguration(
        abstract: "Loads a backup, or the keys of any moment, into a cluster of any shape.",
        usage: """
            emberctl restore <directory> [<options>]
            emberctl restore --backup <id> | --at <time> | --point <name> [<options>]
            """,
        discussion: """
            With a directory it verifies the files, takes over the users, tokens, settings and \
            functions of the backup, and then sends the keys. If it is interrupted, run the same \
            command again. From the archive the nodes read the keys themselves, and take only \
            what --with names beside them. It never removes or evicts a key of the cluster, but \
            --merge and '--on-conflict replace' overwrite keys of the same name.
            """)

    @Argument(help: "The directory of a backup.", completion: .directory)
    var directory: String?

    @Option(
        help: ArgumentHelp(
            "Restores only the keys of these slots, as in 0-99,200, and nothing else.",
            valueName: "ranges"), transform: SlotSet.parse)
    var slots: SlotSet?

    @Option(
        help: ArgumentHelp(
            """
            Restores only this database. A sharded cluster gets its keys, and the keys of a \
            sharded cluster go into it; there it is 0 by default.
            """, valueName: "number"),
        transform: {
            guard let number = Int($0), number < 1_024, let database = Database(number) else {
                throw ValidationError("a database is a number from 0 to 1023")
            }
            return database
        })
    var database: Database?

    @Flag(
        help: """
            Lets the cluster have keys already. Those of the same name are overwritten. \
            Its users, settings and functions stay as they are.
            """)
    var merge = false

    @Option(
        name: .customLong("with"),
        help: ArgumentHelp(
            "With --merge or from the archive, also takes this over. May be repeated.",
            valueName: "part"))
    var additions: [Part] = []

    @Flag(help: "Lets an empty cache evict the keys of the backup that do not fit.")
    var allowEviction = false

    @Flag(help: "Leaves the users and tokens of the backup out.")
    var skipUsers = false

    @Flag(help: "Leaves the settings of the backup out.")
    var skipSettings = false

    @Flag(help: "Leaves the function libraries of the backup out.")
    var skipFunctions = false

    @OptionGroup var keys: KeyFileOption
    @OptionGroup(title: "From the archive") var archive: ArchiveRestore
    @OptionGroup var change: ChangeOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard archive.momentCount == (directory == nil ? 1 : 0) else {
            throw ValidationError("Give one of a directory, --backup, --at and --point.")
        }
        guard directory != nil else {
            let flags = [merge, allowEviction, skipUsers, skipSettings, skipFunctions]
            guard slots != nil || keys.archiveKeyFile != nil || flags.contains(true) else { return }
            throw ValidationError(
                "This option needs a directory. The archive has --match, --on-conflict and --with.")
        }
        guard !archive.hasDetails else {
            throw ValidationError(
                "This option is for the archive. A directory has --slots and --merge.")
        }
        guard additions.isEmpty || merge && slots == nil else {
            throw ValidationError("--with goes only with --merge, and not with --slots.")
        }
        // Settings that stop writes would also stop those of the restore.
        guard change.overrides.isEmpty else {
            throw ValidationError(
                "A restore takes no --override. Use the option that its plan names.")
        }
    }

    /// A cluster that takes a merge is in use, so it keeps what it has unless the operator asks.
    private func takes(_ part: Part) -> Bool {
        let isSkipped = [Part.users: skipUsers, .settings: skipSettings, .functions: skipFunctions]
        return isSkipped[part] == false && (!merge || additions.contains(part))
    }

    func run() throws {
        guard let directory else {
            return try archive.run(of: database, with: additions, change, options)
        }
        let backup = try keys.backup(in: directory)
        let client = try options.client()
        // A wrong address or token shows before the files are read.
        try client.topology()
        let config: ClusterConfigDocument = try client.get("/v1/cluster/config")
        let mapping = try mapping(from: backup.manifest.keyspaceKind, to: config)
        let upload = try BackupUpload(verifying: backup, slots: slots ?? .all, by: mapping)
        let count = config.values["databases"].flatMap { Int("\($0)") } ?? 1
        if let refusal = mapping.refusal(of: upload.usedSlots, byDatabaseCount: count) {
            throw CommandError(refusal)
        }
        // The other slots or databases of the cluster may be in use.
        let isWhole = slots == nil && (database == nil || mapping.target == .slots || merge)
        if isWhole, !merge, mapping.source != mapping.target, mapping.target == .databases {
            try requireEmptyDatabases(client)
        }
        var order = ImportRequestDocument(upload: upload.document, merge: merge)
        order.allow_eviction = allowEviction ? true : nil
        var plan = try RestorePlan(order, client: client)
        if isWhole { try plan.addUsers(of: backup.manifest, areSkipped: !takes(.users)) }
        if isWhole, takes(.settings) { try plan.addSettings(of: backup.manifest) }
        if isWhole, takes(.functions) { try plan.addFunctions(of: backup.manifest) }
        try plan.addKeys(upload)
        if merge, isWhole {
            plan.noteKept(Part.allCases.filter { !takes($0) }.map(\.rawValue))
        }
        guard try plan.review(change, options.output) else { return }
        let sender = UploadSender(
            upload: upload, start: try plan.apply(reason: change.reason), client: client)
        let operation = try sender.send()
        if operation.state == OperationState.succeeded.rawValue {
            try checkKeyCounts(against: upload.tally, with: client)
        }
        try report(operation)
    }

    /// A sharded backup fills database 0 only, but its users replace those of all databases.
    private func requireEmptyDatabases(_ client: APIClient) throws {
        let databases = try client.list("/v1/databases", \DatabaseListDocument.databases)
        guard let used = databases.first(where: { $0.database > 0 && $0.key_count > 0 }) else {
            return
        }
        throw CommandError(
            "database \(used.database) has keys, and a whole restore replaces the users, settings "
                + "and functions of all databases",
            hint: "add '--database 0' to restore only the keys")
    }

    private func mapping(
        from source: KeyspaceKind, to config: ClusterConfigDocument
    ) throws -> KeyMapping {
        let hasDatabases = config.values["keyspace"].map { "\($0)" } == "databases"
        let mapping = KeyMapping(
            from: source, to: hasDatabases ? .databases : .slots, database: database)
        guard !mapping.lacks(database) else {
            throw CommandError(
                "the backup and the cluster have the keyspace slots, with database 0 only",
                hint: "leave --database out", status: .usage)
        }
        guard slots == nil || mapping == .slots else {
            throw CommandError(
                "--slots needs a backup and a cluster of the keyspace slots",
                hint: "--database restores one database", status: .usage)
        }
        return mapping
    }

    /// Compares the number of keys in each slot with the backup's. An open slot has keys on two
    /// nodes, so it is left out.
    private func checkKeyCounts(against tally: KeyTally, with client: APIClient) throws {
        let counts: SlotWeightsDocument? = try? client.get(
            "/v1/slots/weights", query: ["measure": "keys"])
        guard let counts, counts.weights.count == HashSlot.count,
            let topology = try? client.topology()
        else { return Terminal.note("\("warning:", .yellow) the keys could not be counted") }
        var checked = (slots ?? .all).subtracting(SlotSet(documents: counts.unreported_slots))
        for slot in (topology.open_slots ?? []).compactMap({ HashSlot($0.slot) }) {
            checked = checked.subtracting(SlotSet(slot))
        }
        let shortage = tally.shortage(
            of: checked, found: counts.weights, at: NodeClock.wallMilliseconds())
        guard shortage.keyCount > 0 else { return }
        let message =
            "all keys were written, but the slots \(Format.slots(shortage.slots.documents)) lack "
            + "\(Format.count(shortage.keyCount, "key")) now"
        let settings: ClusterConfigDocument? = try? client.get("/v1/cluster/config")
        let evicts = (settings?.parameters?["maxmemory-policy"] ?? "noeviction") != "noeviction"
        // A cluster that takes a merge has clients, which may delete keys. A cache evicts some.
        guard !merge, !evicts, !allowEviction else {
            let cause = merge ? "" : "; they did not fit below maxmemory, and were evicted"
            return Terminal.note("\("warning:", .yellow) \(message)\(cause)")
        }
        throw CommandError(
            message,
            hint: "a client has deleted them, or a node has evicted them at its --max-memory; "
                + "remove the cause, and run the command again with --merge")
    }

    private func report(_ operation: OperationDocument) throws {
        let keys = operation.import
        let expired = keys?.keys_expired ?? 0
        let time = Format.duration(from: operation.created_at, to: operation.ended_at)
        let result =
            Format.count(keys?.keys_copied ?? 0, "key")
            + (expired > 0 ? "; \(Format.count(expired)) more had expired" : "")
        let hasSucceeded = operation.state == OperationState.succeeded.rawValue
        try options.output.print(operation) {
            hasSucceeded ? ["The restore has \("succeeded", .green) in \(time): \(result)."] : []
        }
        guard !hasSucceeded else { return }
        throw CommandError(
            operation.error.map { "the restore has failed: \($0.detail)" }
                ?? "the restore was cancelled",
            hint: "the cluster may lack keys; remove the cause, and run the same command again")
    }
}
