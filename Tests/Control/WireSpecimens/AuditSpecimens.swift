import EmberCluster

extension Draw {
    mutating func auditRecord() -> AuditRecord {
        var record = AuditRecord(
            bool() ? .change : .refusal, at: time(), on: node(), user: text(), address: "h:1",
            action: "", reason: "r", subject: "", detail: "d")
        record.id = counter()
        record.revision = counter()
        record.count = counter()
        return record
    }

    mutating func origin() -> ChangeOrigin {
        let subjects: [Precondition.Subject] = [.topology, .shard(shardID()), .job(jobID())]
        let condition = Precondition(
            cluster: clusterID(), subject: subjects[int(0...2)], revisions: [counter()])
        return ChangeOrigin(
            auditRecord(), key: optional { $0.key() }, condition: bool() ? condition : nil)
    }

    mutating func receipt() -> Receipt {
        Receipt(
            id: counter(), key: key(), outcome: bool() ? .changed : .job(jobID()), subject: text())
    }

    private mutating func key() -> IdempotencyKey {
        IdempotencyKey("key-\(int(0...9))", fingerprint: generator.next())
    }
}
