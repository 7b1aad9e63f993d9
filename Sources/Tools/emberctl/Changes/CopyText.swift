// Imports and exports for people.

import APIDocuments
import EmberCluster
import HostSystem

extension OperationText where Self: CopyDetails {
    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {
        progress.fraction = percent.map { $0 / 100 }
        progress.details = [Format.count(keys_copied, "key")]
        if let rate = keys_per_second { progress.details.append("\(Format.count(rate)) keys/s") }
        progress.add(eta: eta_ms)
    }

    fileprivate var copyFields: [OperationText.Field] {
        var fields: [OperationText.Field] = []
        if let comparison { fields.append(("Compared", "\(comparison.summary)")) }
        if is_closed_to_writes == true { fields.append(("Slots", "closed to writes")) }
        return fields
    }

    fileprivate var comparisonLines: [StyledText] {
        comparison.map { ["The cut-over has compared \($0.summary)."] } ?? []
    }
}

extension ValueComparisonDocument {
    fileprivate var summary: String {
        let result = differences == 0 ? "no differences" : Format.count(differences, "difference")
        return "\(Format.count(keys, "key")), with \(result)"
    }
}

extension ExportDocument: OperationText {
    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        let writes = Format.count(keys_copied, "write")
        let hasSucceeded = operation.state == OperationState.succeeded.rawValue
        return "made \(hasSucceeded ? "" : "at least ")\(writes) on the target"
    }

    func awaitsCutOver(_ operation: OperationDocument) -> Bool { operation.phase == "following" }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        guard operation.isRunning, let keys_behind else { return copyFields }
        return [("Behind", "\(Format.count(keys_behind, "key"))")] + copyFields
    }

    func advice(after operation: OperationDocument) -> [StyledText] {
        guard is_closed_to_writes == true else { return comparisonLines }
        return comparisonLines + [
            "Switch the clients to the target now.",
            "This cluster stays closed to writes until you run 'emberctl slots open'.",
        ]
    }
}

extension ImportDocument: OperationText {
    /// The keys of a restore come by an import of uploaded files.
    func title(of operation: OperationDocument) -> String? {
        operation.request?.import?.upload?.origin == nil ? nil : "import (restore)"
    }

    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        let hasSucceeded = operation.state == OperationState.succeeded.rawValue
        let keys = Format.count(keys_copied, "key")
        let request = operation.request?.import
        if request?.merge == true, request?.upload?.keep_existing == true {
            return hasSucceeded ? "created or kept \(keys)" : "created or kept at least \(keys)"
        }
        return hasSucceeded
            ? "copied \(keys)" : "made at least \(Format.count(keys_copied, "write"))"
    }

    func awaitsCutOver(_ operation: OperationDocument) -> Bool {
        operation.phase == "following" && operation.request?.import?.file == nil
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        var fields: [Field] = feed.map { [("Feed", "\($0)")] } ?? []
        if operation.isRunning, operation.needsStoppedWriters {
            fields.append(("Cut-over", "requires --writers-stopped"))
        }
        return fields + copyFields + (left_out ?? []).map { ("Left out", "\($0)") }
    }

    func advice(after operation: OperationDocument) -> [StyledText] {
        let lines: [StyledText] = (left_out ?? []).map { "  Left out: \($0)" }
        return lines + comparisonLines
            + operation.adviceAfterCutOver(now: NodeClock.wallMilliseconds())
    }
}

extension OperationDocument {
    /// How to finish a cancelled restore from the archive, as a clause; nil for other operations.
    /// A failed restore has such advice in its error.
    var adviceOnCancelledRestore: String? {
        guard state == "cancelled", let restore = request?.restore else { return nil }
        let isTime = restore.at != nil && restore.at != "latest-per-shard"
        let option = isTime ? ", with the time \(restore.at ?? "")" : ""
        return (restore.close_slots == true ? "the slots stay closed" : "keys may be missing")
            + "; to finish the restore, run the same command again\(option)"
    }

    /// What to do about the slots that an import has left closed, as a clause; nil if it has not.
    var adviceOnClosedSlots: String? {
        guard !isRunning, self.import?.is_closed_to_writes == true else { return nil }
        let again =
            request?.import?.file == nil
            ? "import again to continue, or run 'emberctl slots open'" : "run 'emberctl slots open'"
        return "\(again) to use or delete the keys that were copied"
    }

    /// Tells the operator how long the source of a successful import stays paused. Returns no lines
    /// if the source was a file.
    ///
    /// Part of the pause may be over, because the result can be recorded or read much later.
    ///
    /// - Parameter now: In milliseconds since 1970.
    func adviceAfterCutOver(now: Int64) -> [StyledText] {
        guard let request = request?.import, request.source != nil || request.sentinel != nil,
            let end = ended_at.flatMap(RFC3339.milliseconds)
        else { return [] }
        guard self.import?.writers_stopped != true else {
            return ["The source is not paused. Start the writers again only against this cluster."]
        }
        let expiry = end + ImportRequest.finalPause.wholeMilliseconds
        let time = RFC3339.string(milliseconds: expiry)
        guard now < expiry else {
            return [
                "The write pause on the source \("expired", .yellow) at \(time).",
                "Any writes that the source has accepted since then are not in this cluster.",
                "If no client has switched yet, delete the imported keys and import again.",
            ]
        }
        let left = Format.duration(.milliseconds(expiry - now))
        let servers = request.sentinel == nil ? "the source" : "the sentinels and then the source"
        return [
            "The write pause on the source expires in \(left), at \(time).",
            "Before then, switch the clients to this cluster, and stop \(servers).",
        ]
    }
}
