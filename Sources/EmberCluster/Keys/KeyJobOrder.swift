/// A job that visits all keys of the cluster, and acts on those that match (DESIGN D25).
public struct KeyJobOrder: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// Counts the keys, and changes nothing.
        case count
        /// Finds the largest keys and the memory by prefix, and changes nothing.
        case analyze(AnalysisOptions)
        case delete
        /// Gives each key this time to live, from the moment at which the job visits the key.
        case expire(milliseconds: Int64, ExpiryCondition)
    }

    /// The keys whose expiry the job sets. The raw values are in the log.
    package enum ExpiryCondition: UInt8, Hashable, Sendable, CaseIterable {
        /// Keys that would live longer, as with `EXPIRE … LT`.
        case ifSooner
        /// Keys without an expiry, as with `EXPIRE … NX`.
        case ifNone
        case always
    }

    package var action: Action
    /// A glob, as in `SCAN MATCH`.
    package var pattern: [UInt8]
    /// One of ``types``; nil for any.
    package var type: String?
    /// Keys that each primary visits per second; 0 for no limit. ``KeyJobRecord/rateLimit``
    /// replaces it.
    package var rateLimit: UInt64

    /// At this rate a deletion takes about a tenth of one core.
    package static let defaultRateLimit: UInt64 = 100_000
    /// No primary visits more keys in a second.
    package static let rateLimitMax: UInt64 = 1_000_000_000
    /// The log and the audit keep the pattern.
    package static let patternByteLimit = 1_024
    /// A hundred years in milliseconds. Its sum with any time of day cannot overflow.
    package static let timeToLiveMax: Int64 = 100 * 365 * 86_400_000
    /// The replies to `TYPE`.
    package static let types = ["string", "list", "set", "zset", "hash", "stream"]

    package init(
        _ action: Action, matching pattern: [UInt8], type: String? = nil,
        rateLimit: UInt64 = defaultRateLimit
    ) {
        self.action = action
        self.pattern = pattern
        self.type = type
        self.rateLimit = rateLimit
    }

    package var changesKeys: Bool {
        switch action {
        case .count, .analyze: false
        case .delete, .expire: true
        }
    }

    /// Whether the pattern has nothing but wildcards, as `*` and `?*` have.
    package var matchesAnyName: Bool {
        var rest = pattern[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "*") || byte == UInt8(ascii: "?") { continue }
            // A negated class counts as a wildcard. It ends where it does for the matcher.
            guard byte == UInt8(ascii: "["), rest.popFirst() == UInt8(ascii: "^") else {
                return false
            }
            while let member = rest.popFirst(), member != UInt8(ascii: "]") {
                if member == UInt8(ascii: "\\") {
                    rest = rest.dropFirst()
                } else if rest.count >= 2, rest.first == UInt8(ascii: "-") {
                    rest = rest.dropFirst(2)
                }
            }
        }
        return true
    }
}

extension KeyJobOrder.Action {
    package var name: String {
        switch self {
        case .count: "count"
        case .analyze: "analyze"
        case .delete: "delete"
        case .expire: "expire"
        }
    }
}

extension Job.Kind {
    /// Nil unless this is a key job.
    package var keyJobOrder: KeyJobOrder? {
        if case .keyJob(let order) = self { order } else { nil }
    }
}
