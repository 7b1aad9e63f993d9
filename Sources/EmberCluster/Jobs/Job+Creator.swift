extension Job {
    /// The initiator of a job. The log and the API have it as the text ``Job/createdBy``, so the
    /// text of an existing case must not change. A job whose creator is not on record has another
    /// text, such as `unknown`.
    package enum Creator {
        /// The port on which a client's request has arrived.
        package enum Port: String, CaseIterable {
            case rest
            case resp
        }

        /// A client: `rest:10.0.0.9`, or `rest:ann@10.0.0.9` if it has logged in.
        case client(Port, user: String, address: String)
        /// The cluster itself, for an automatic failover.
        case cluster
        /// The autopilot, for a step towards the spec.
        case autopilot
        /// The archive, for a backup that point-in-time recovery needs.
        case archive
        /// The backup schedule with this name.
        case schedule(String)
        /// A maintenance window that moves a primary away.
        case maintenance(JobID)
        /// A primary that hands its shard over because it is stopping.
        case shutdown(NodeID)
        /// A primary that hands its shard over because its disk is full.
        case fullDisk(NodeID)
        /// A recovery of lost shards, for one of its steps.
        case shardRecovery(JobID)

        /// The value of ``Job/createdBy``.
        package var text: String {
            switch self {
            case .client(let port, User.defaultName, let address): "\(port.rawValue):\(address)"
            case .client(let port, let user, let address): "\(port.rawValue):\(user)@\(address)"
            case .cluster: "cluster"
            case .autopilot: "autopilot"
            case .archive: "archive"
            case .schedule(let name): "schedule:\(name)"
            case .maintenance(let window): "maintenance:\(window)"
            case .shutdown(let node): Job.shutdownPrefix + "\(node)"
            case .fullDisk(let node): "disk-full:\(node)"
            case .shardRecovery(let recovery): Job.recoveryPrefix + "\(recovery)"
            }
        }
    }

    private static let shutdownPrefix = "shutdown:"
    private static let recoveryPrefix = "shard-recovery:"

    package func isCreated(by creator: Creator) -> Bool { createdBy == creator.text }

    /// Whether a client has asked for the job, as opposed to a node starting it by itself.
    package var isOfClient: Bool {
        Creator.Port.allCases.contains { createdBy.hasPrefix($0.rawValue + ":") }
    }

    /// Whether the job is the handover of a primary that is stopping.
    var isOfShutdown: Bool { createdBy.hasPrefix(Self.shutdownPrefix) }

    /// Whether a recovery of lost shards has started the job.
    package var isStepOfRecovery: Bool { createdBy.hasPrefix(Self.recoveryPrefix) }
}
