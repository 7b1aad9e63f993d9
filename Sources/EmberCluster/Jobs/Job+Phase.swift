extension Job {
    /// The step that a job has reached.
    ///
    /// This is not an enum, because a few phases name a node or a count, and a node must accept the
    /// phases of a newer version. The log stores the raw value, so an existing one must not change.
    public struct Phase: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
        /// The phase in lower-case words, such as `cutting over`.
        public let rawValue: String

        /// Takes any text.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The phase as the API and the events write it, such as `cutting_over`.
        public var description: String {
            String(rawValue.map { $0 == " " || $0 == "-" ? "_" : $0 })
        }
    }
}

extension Job.Phase {
    /// The job has not begun.
    public static let queued = Self(rawValue: "queued")
    /// A new replica, a migration, a backup, an import or an export is copying keys.
    public static let copying = Self(rawValue: "copying")
    /// A migration has copied its keys, and waits for an operator to allow the cutover.
    public static let ready = Self(rawValue: "ready")
    /// A migration is copying its slots, and hands them over without waiting for an operator.
    public static let moving = Self(rawValue: "moving")
    /// The job has succeeded.
    public static let done = Self(rawValue: "done")

    // Bootstraps and joins.
    package static let assigningSlots = Self(rawValue: "assigning slots")
    package static let attachingReplicas = Self(rawValue: "attaching replicas")

    package static func joining(_ missingCount: Int, of count: Int) -> Self {
        Self(rawValue: "joining \(missingCount) of \(count) nodes")
    }

    package static func waitingToServe(_ node: NodeID) -> Self {
        Self(rawValue: "waiting for node \(node.short) to start serving")
    }

    // Migrations of a single slot, key by key.
    package static let open = Self(rawValue: "open")
    package static let returning = Self(rawValue: "returning")

    // Failovers, and recoveries of a lost quorum.
    package static let skipped = Self(rawValue: "skipped")
    package static let failingOver = Self(rawValue: "failing over")

    // Exports. It is no `CopyPhase`, so no step of the export itself can leave it.
    package static let halted = Self(rawValue: "halted")

    // Jobs that visit all keys.
    package static let scanning = Self(rawValue: "scanning")

    // Maintenance windows.
    package static let waiting = Self(rawValue: "waiting")
    package static let granted = Self(rawValue: "granted")

    // Verifications and restores.
    package static let verifying = Self(rawValue: "verifying")
    package static let writing = Self(rawValue: "writing")

    // Recoveries of lost shards.
    package static let fencing = Self(rawValue: "fencing")
    package static let awaitingUpload = Self(rawValue: "awaiting upload")
    package static let restoring = Self(rawValue: "restoring")

    /// The phase of an import or an export.
    package init(_ phase: CopyPhase) { self.init(rawValue: phase.rawValue) }
}
