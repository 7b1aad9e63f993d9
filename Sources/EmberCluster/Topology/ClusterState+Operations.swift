// An operation of the API is either a job in the log or an automatic failover.

extension ClusterState {
    /// All operations that the API lists, in no particular order: the jobs, plus a synthetic ended
    /// job for each recorded failover without one.
    package var operations: [Job] { Array(jobs) + failoversWithoutJob }

    /// The element of ``operations`` with this id; nil if there is none.
    package func operation(_ id: JobID) -> Job? {
        jobs[id] ?? failoversWithoutJob.first { $0.id == id }
    }

    /// The key under which this operation's result is stored in ``failovers`` or
    /// ``skippedFailovers``; nil if it has none.
    package func failoverRevision(of id: JobID) -> Revision? {
        failovers.first { $0.operationID == id }?.id
            ?? skippedFailovers.first { $0.operationID == id }?.id
    }

    private var failoversWithoutJob: [Job] {
        failovers.filter { jobs[$0.operationID] == nil }.map(\.job) + skippedFailovers.map(\.job)
    }
}

extension JobID {
    /// A UUIDv7 that every node derives alike from a record of the log.
    fileprivate init(at milliseconds: Int64, revision: Revision) {
        self.init(
            high: UInt64(clamping: milliseconds) << 16 | 0x7000,
            low: 1 << 63 | revision & (1 << 62 - 1))
    }
}

extension FailoverRecord {
    package var operationID: JobID { account.job ?? JobID(at: account.beganAt, revision: id) }

    /// The record as an operation that has ended.
    package var job: Job {
        let time = account.fencingMilliseconds &+ account.collectingMilliseconds
        return Job(
            id: operationID, kind: .failover(FailoverRequest(shard: shard, mode: account.mode)),
            status: .succeeded, phase: .done, createdAt: account.beganAt,
            endedAt: account.beganAt &+ Int64(clamping: time),
            // The log may have forgotten the job of a requested failover.
            createdBy: account.job == nil ? Job.Creator.cluster.text : "unknown", revision: id)
    }
}

extension SkippedFailover {
    fileprivate var operationID: JobID { JobID(at: at, revision: id) }

    /// The record as an operation that has ended.
    package var job: Job {
        Job(
            id: operationID, kind: .failover(FailoverRequest(shard: shard, mode: .forced)),
            status: .failed(error), phase: .skipped, createdAt: at, endedAt: at,
            createdBy: Job.Creator.cluster.text, revision: id)
    }

    private var error: ClusterError {
        switch reason {
        case .turnedOff: .unsupported("automatic failovers are turned off")
        case .paused: .unsupported("automatic failovers are paused")
        case .blocked:
            .unsupported(
                """
                automatic failovers are blocked, because the shard has had too many failovers; \
                wait a minute, or unblock them with 'emberctl operation acknowledge \
                \(operationID)' (POST /v1/failovers/\(operationID)/acknowledge)
                """)
        case .noCandidate:
            .blocked([
                Blocker(
                    code: .noCandidate, subject: "shard:\(shard)",
                    message: "no replica can take over as the shard's primary")
            ])
        }
    }
}
