package import EmberCluster

/// The latest refusals of one node, for `ACL LOG`.
package struct AccessLog: Sendable {
    /// A refused request. The raw values are the words of Redis.
    package struct Refusal: Hashable, Sendable {
        package enum Reason: String, Sendable { case auth, command, key, channel }
        package enum Context: String, Sendable { case toplevel, multi, lua }

        package let reason: Reason
        /// The command, key or channel, shortened.
        package let object: [UInt8]
        package let username: String
        package let context: Context

        package init(
            _ reason: Reason, object: some Collection<UInt8>, username: String,
            context: Context
        ) {
            self.reason = reason
            self.object = Array(object.prefix(AccessLog.objectByteLimit))
            self.username = username
            self.context = context
        }
    }

    package struct Entry: Sendable {
        package let refusal: Refusal
        package let count: Int
        /// Counts the entries since the start of the process.
        package let id: Int
        /// Of the first occurrence.
        package let firstTime: Instant
        /// Of the last occurrence.
        package let time: Instant
        /// The client's line of `CLIENT LIST` at the first occurrence.
        package let client: String
    }

    /// The default of Redis' `acllog-max-len`.
    package static let entryLimit = 128
    private static let objectByteLimit = 1_024
    /// As in Redis, a refusal that repeats within this time is counted in its entry.
    private static let groupingTime = Duration.seconds(60)

    /// The oldest first.
    package private(set) var entries: [Entry] = []

    private var nextID = 0

    package init() {}

    /// Ids are not used again.
    package mutating func removeAll() { entries = [] }

    /// - Returns: Whether the refusal got an entry of its own.
    @discardableResult
    package mutating func record(
        _ refusal: Refusal, at now: Instant, client: () -> String
    ) -> Bool {
        let earlier = entries.lastIndex {
            $0.time.duration(to: now) <= Self.groupingTime && $0.refusal == refusal
        }.map { entries.remove(at: $0) }
        if entries.count == Self.entryLimit { entries.removeFirst() }
        entries.append(
            Entry(
                refusal: refusal, count: (earlier?.count ?? 0) + 1, id: earlier?.id ?? nextID,
                firstTime: earlier?.firstTime ?? now, time: now,
                client: earlier?.client ?? client()))
        if earlier == nil { nextID += 1 }
        return earlier == nil
    }
}
