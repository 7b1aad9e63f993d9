import EmberCluster

extension Draw {
    /// A job for each kind of purpose.
    mutating func purposefulJobs() -> [ClusterCommand] {
        let purposes: [Job.Purpose] = [
            .drain(node()),
            .migration(.move(fewSlots(), from: optional { $0.shardID() }, to: shardID())),
            .migration(
                .balance(
                    weights: [ShardID(high: 1, middle: 0, low: 0): 3, shardID(): 0],
                    measure: bool() ? .memory : nil, excluded: [shardID(), shardID()],
                    tolerance: int(0...100))),
            .migration(.reviewed([shardID(): fewSlots()], basedOn: counter())),
        ]
        return purposes.map { purpose in
            var job = job()
            job.purpose = purpose
            return .createJob(job)
        }
    }
}
