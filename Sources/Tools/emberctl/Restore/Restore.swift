import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem

struct Restore: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Loads a backup into an empty cluster of any shape.",
        discussion: """
            It verifies the files, takes over the users, tokens, settings and functions of the \
            backup, and then sends the keys. If it is interrupted, run the same command again. \
            It never removes a key.
            """)

    @Argument(help: "What 'emberctl backup' has written.", completion: .directory)
    var directory: String

    @Option(
        help: ArgumentHelp(
            "Restores only the keys of these slots, as in 0-99,200, and nothing else.",
            valueName: "ranges"), transform: SlotSet.parse)
    var slots: SlotSet?

    @Flag(help: "Lets the cluster have keys already. Those of the same name are overwritten.")
    var merge = false

    @Flag(help: "Leaves the users and tokens of the backup out.")
    var skipUsers = false

    @Flag(help: "Leaves the settings of the backup out.")
    var skipSettings = false

    @Flag(help: "Leaves the function libraries of the backup out.")
    var skipFunctions = false

    @OptionGroup var change: ChangeOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let backup = try BackupDirectory(opening: directory)
        let client = try options.client()
        // A wrong address or token shows before the files are read.
        try client.topology()
        let upload = try BackupUpload(verifying: backup, slots: slots ?? .all)
        var plan = try RestorePlan(upload, merges: merge, client: client)
        if slots == nil {
            if !skipFunctions { try plan.addFunctions(of: backup.manifest) }
            if !skipSettings { try plan.addSettings(of: backup.manifest) }
            try plan.addUsers(of: backup.manifest, areSkipped: skipUsers)
        }
        guard try plan.review(change, options.output) else { return }
        let sender = UploadSender(
            upload, startedBy: try plan.apply(reason: change.reason), client: client)
        let operation = try sender.send()
        if operation.state == OperationState.succeeded.rawValue {
            try checkKeyCounts(against: upload.tally, with: client)
        }
        try report(operation)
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
        guard !merge, !evicts else { return Terminal.note("\("warning:", .yellow) \(message)") }
        throw CommandError(
            message, hint: "if they were not deleted or evicted, run the command again with --merge"
        )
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
            hint: "the cluster may lack keys; run the same command again to finish")
    }
}
