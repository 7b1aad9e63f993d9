import EmberCluster

extension Draw {
    /// One of each update of an import or an export.
    mutating func copyCommands() -> [ClusterCommand] {
        let phase = CopyPhase.allCases[int(0...CopyPhase.allCases.count - 1)]
        let blocker = optional { JobBlocker(address: "old:6379", reason: .notReady($0.text())) }
        let updates: [CopyUpdate] = [
            .count(Int(counter() >> 2)), .describeSource(sourceAbilities()),
            .advance(to: phase, blocker: blocker), .cutOver(cutoverOptions()),
            .compared(valueComparison()), .succeed(at: time()),
        ]
        let actions: [RunnerStep.Action] = [
            .advance(Job.Phase(phase)), .end(.cancelled, at: time()), .move(to: node(), boot()),
        ]
        let steps = actions.map { RunnerStep($0, by: node(), boot: boot()) }
        return updates.map { .updateCopy(jobID(), $0) }
            + steps.map { .updateJob(jobID(), .runnerStep($0)) }
    }

    mutating func copyRecord() -> CopyRecord {
        var record = CopyRecord(id: jobID())
        record.keyCount = int(0...1 << 40)
        record.mayHaveKeys = bool()
        record.mayHavePaused = bool()
        record.cutover = cutoverOptions()
        record.abilities = optional { $0.sourceAbilities() }
        record.comparison = optional { $0.valueComparison() }
        return record
    }

    private mutating func sourceAbilities() -> SourceAbilities {
        let feeds = ChangeFeedKind.allCases
        return SourceAbilities(feed: feeds[int(0...feeds.count - 1)], allowsPause: bool())
    }

    private mutating func cutoverOptions() -> CutoverOptions {
        CutoverOptions(areWritersStopped: bool(), verifies: bool())
    }

    private mutating func valueComparison() -> ValueComparison {
        ValueComparison(keyCount: int(0...1 << 40), differenceCount: int(0...1 << 20))
    }

    mutating func exportRequest() -> ExportRequest {
        ExportRequest(
            toHost: text(), port: UInt16.random(in: .min ... .max, using: &generator), by: node(),
            boot: boot(), overwrites: bool(), usesTLS: bool())
    }

    mutating func importRequest() -> ImportRequest {
        let port = UInt16.random(in: .min ... .max, using: &generator)
        let origin = ImportUpload.Origin(
            cluster: clusterID(), time: Int64(int(0...1 << 41)), completeSlots: slots())
        let upload = ImportUpload(
            name: text(), byteCount: int(1...1 << 40), keyCount: int(0...1 << 30), slots: slots(),
            keepsExisting: bool(), origin: bool() ? origin : nil)
        let files: ImportRequest.Source = bool() ? .file(text()) : .upload(upload)
        var request = ImportRequest(
            from: bool() ? .server(host: text(), port: port) : files, by: node(),
            boot: boot(), merges: bool(), isPartial: bool(), usesTLS: bool())
        request.closesSlots = bool()
        return request
    }
}
