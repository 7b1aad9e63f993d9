import EmberCluster

extension Draw {
    mutating func keyJobRequest() -> KeyJobRequest {
        let actions: [KeyJobRequest.Action] = [
            .count, .delete, .analyze(AnalysisOptions(depth: int(1...8))),
            .expire(milliseconds: Int64(int(1...1 << 40)), bool() ? .ifNone : .always),
        ]
        return KeyJobRequest(
            actions[int(0...3)], matching: bytes(0...9), type: bool() ? "zset" : nil,
            rateLimit: UInt64(int(0...1_000_000)))
    }

    mutating func keyJobPreview() -> KeyJobPreview {
        var result = KeyJobResult()
        result.visitedCount = counter() >> 2
        result.matchedCount = counter() >> 2
        result.changedCount = counter() >> 2
        result.memoryBytes = counter() >> 2
        result.samples = list(0...2) { $0.bytes(0...9) }
        if bool() { result.analysis = KeyAnalysis(AnalysisOptions()) }
        return KeyJobPreview(SlotSet(slot()), result)
    }

    mutating func keyJobCommands() -> [ClusterCommand] {
        let found = keyJobPreview()
        let steps: [KeyJobStep] = [
            .report(KeyJobReport(by: shardID(), since: counter(), found.slots, found.result)),
            .limit(keysPerSecond: UInt64(int(0...1_000_000))), .pause(bool()),
        ]
        let keyJob = Job(
            id: jobID(), kind: .keyJob(keyJobRequest()), createdAt: 1, createdBy: "test")
        return steps.map { .steerKeyJob(keyJob.id, $0) } + [.createJob(keyJob)]
    }

    mutating func keyJobRecord() -> KeyJobRecord {
        var record = KeyJobRecord(of: jobID(), rateLimit: UInt64(int(0...1_000_000)))
        let found = keyJobPreview()
        record.pending = found.slots
        record.result = found.result
        record.isPaused = bool()
        record.keepsNames = bool()
        return record
    }
}
