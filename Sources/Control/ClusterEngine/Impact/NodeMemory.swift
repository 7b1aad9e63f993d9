/// The memory that the keys of one node take, and may take. Sizes are in bytes.
package struct NodeMemory: Hashable, Sendable {
    /// Redis' `maxmemory` and `maxmemory-policy`.
    package struct Limit: Hashable, Sendable {
        /// 0 means no limit.
        package var byteCount: Int
        package var policy: String

        /// The names of the two parameters.
        package static let parameters = (byteCount: "maxmemory", policy: "maxmemory-policy")

        package init(byteCount: Int = 0, policy: String = "noeviction") {
            self.byteCount = byteCount
            self.policy = policy
        }
    }

    /// The memory in use that counts against the limit.
    package var byteCount: Int
    /// The part of ``byteCount`` that even an empty store takes.
    package var fixedByteCount = 0
    /// The estimated part of ``byteCount`` that keys with an expiry time take.
    package var volatileByteCount = 0
    /// The estimated size of the further keys that fit on the disk; nil if keys are in memory only.
    package var diskRoom: Int?
    /// The limit in force.
    package var limit: Limit
    /// The limit from the node's own start options. It applies while the cluster's settings have
    /// none.
    package var ownLimit: Limit

    /// A store is full above this part of its limit, because the next write may not fit.
    package static let fullPercent = 98

    package init(byteCount: Int, limit: Limit) {
        self.byteCount = byteCount
        self.limit = limit
        ownLimit = limit
    }

    /// Whether the node evicts keys at its limit.
    package var isCache: Bool { limit.policy != "noeviction" }

    /// The limit in force, and `Int.max` without one.
    var capacity: Int { limit.byteCount > 0 ? limit.byteCount : .max }

    /// The bytes above the limit; 0 if the keys fit.
    package var excess: Int { limit.byteCount > 0 ? max(0, byteCount - limit.byteCount) : 0 }

    /// The bytes that writes can take if the node evicts all that it may. Negative if that is not
    /// enough to reach the limit, and `Int.max` without one.
    package var room: Int { limit.byteCount > 0 ? limit.byteCount - unevictableByteCount : .max }

    /// Whether writes get `-OOM`, or will at once.
    package var isFull: Bool {
        limit.byteCount > 0 && unevictableByteCount > limit.byteCount / 100 * Self.fullPercent
    }

    private var unevictableByteCount: Int {
        if limit.policy.hasPrefix("allkeys-") { return fixedByteCount }
        return limit.policy.hasPrefix("volatile-") ? byteCount - volatileByteCount : byteCount
    }

    /// Applies those parameters of the cluster that have changed, as the node does.
    package mutating func follow(_ new: [String: String], after old: [String: String]) {
        let names = Limit.parameters
        if new[names.byteCount] != old[names.byteCount] {
            limit.byteCount = new[names.byteCount].flatMap { Int($0) } ?? ownLimit.byteCount
        }
        if new[names.policy] != old[names.policy] {
            limit.policy = new[names.policy] ?? ownLimit.policy
        }
    }
}
