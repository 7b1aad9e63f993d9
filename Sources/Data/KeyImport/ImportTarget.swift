// Whether the keys of an import fit into a primary of this cluster. A plan is blocked if a cache
// would evict. The operator may allow that only for a primary that has no other keys.

package import EmberCluster

/// A primary of this cluster, as a dry run has found it.
package struct ImportTarget: Hashable, Sendable {
    let address: ImportAddress
    let keyCount: Int
    private let usedByteCount: Int
    /// 0: no limit.
    private let limit: Int
    private let policy: String

    package var isCache: Bool { limit > 0 && policy != "noeviction" }

    /// - Parameter info: The primary's reply to `INFO`.
    package init(_ address: ImportAddress, keyCount: Int, info: String) {
        let fields = SourceReport.fields(in: info)
        self.address = address
        self.keyCount = keyCount
        usedByteCount = SourceReport.byteCount(fields["used_memory"]) ?? 0
        limit = SourceReport.byteCount(fields["maxmemory"]) ?? 0
        policy = String(fields["maxmemory_policy"] ?? "noeviction")
    }

    /// Nil if the keys fit.
    ///
    /// - Parameters:
    ///   - slots: Those of this primary.
    ///   - survey: Has the memory of the keys that come.
    ///   - isUpload: Its client has estimated these, and may be a quarter too low.
    ///   - hasDatabases: Whether the keyspace is `databases`, which has one shard for ever.
    func shortage(
        in slots: [HashSlot], of survey: ImportSurvey, isUpload: Bool, hasDatabases: Bool,
        _ terms: ImportTerms
    ) -> MemoryShortage? {
        let limit = SourceReport.byteCount(terms.change["maxmemory"]) ?? limit
        let policy = terms.change["maxmemory-policy"] ?? policy
        let byteCounts = survey.byteCounts
        let need = Int(min(slots.reduce(0) { $0 + byteCounts[$1.index] }, 1e18))
        guard limit > 0, need > 0 || limit != self.limit || policy != self.policy else {
            return nil
        }
        let free = limit - usedByteCount
        // Nobody knows which names are the same, so this is the most that can be overwritten.
        let overwritten = Int(
            slots.reduce(0) { $0 + min(Double(terms.memory[$1]), byteCounts[$1.index]) })
        let holdsOthers =
            terms.otherSlots.map { slots.contains(where: $0.contains) } ?? (keyCount > 0)
        let outcome: MemoryShortage.Outcome
        if policy == "noeviction" {
            guard need > free else { return nil }
            outcome = need > free + overwritten ? .refuses : .mayRefuse
        } else if holdsOthers {
            // The need is an estimate, and an evicted key does not come back.
            let margin = isUpload ? need / 3 : need / 8
            guard need + margin > free + (terms.isRepeat ? overwritten : 0) else { return nil }
            outcome = .evictsOthers
        } else {
            guard need > free + overwritten else { return nil }
            // A `volatile` policy can make room only as long as keys with an expiry time are left.
            let persistent = slots.reduce(0) { $0 + survey.persistentByteCounts[$1.index] }
            let isStuck = policy.hasPrefix("volatile") && persistent > Double(free + overwritten)
            outcome = isStuck ? .refusesPersistent : .evictsImported
        }
        return MemoryShortage(
            address: address, outcome: outcome, need: need, used: usedByteCount, limit: limit,
            policy: policy, hasDatabases: hasDatabases,
            isLimitOfCluster: (terms.change["maxmemory"] ?? terms.parameters["maxmemory"])
                == "\(limit)")
    }
}

/// What the memory check of an import knows beside the reports of the primaries.
package struct ImportTerms: Sendable {
    /// Those of the cluster.
    let parameters: [String: String]
    /// The parameters that get another value before the first key.
    let change: [String: String]
    /// Whether a cache may evict some of the keys that come.
    let allowsEviction: Bool
    /// Memory of the keys that the slots have now; 0 where it is not known.
    package var memory = SlotWeights()
    /// The slots with keys that an earlier run has not brought; nil if that is not known.
    package var otherSlots: SlotSet?
    /// An earlier run has written some of the keys.
    package var isRepeat = false

    /// - Parameter planned: The parameters that will hold; nil for the present ones.
    package init(
        parameters: [String: String] = [:], planned: [String: String]? = nil,
        allowsEviction: Bool = false
    ) {
        self.parameters = parameters
        change = (planned ?? [:]).filter { parameters[$0.key] != $0.value }
        self.allowsEviction = allowsEviction
    }
}

/// A primary that has too little memory for its part of an import. Sizes are in bytes.
package struct MemoryShortage: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        case refuses
        /// The cache evicts only keys with an expiry time, and the other keys do not fit.
        case refusesPersistent
        /// The keys fit only if they overwrite enough of those that are there.
        case mayRefuse
        /// The cache has no keys but those of the import.
        case evictsImported
        case evictsOthers
    }

    package let address: ImportAddress
    package let outcome: Outcome
    let need: Int
    let used: Int
    let limit: Int
    let policy: String
    let hasDatabases: Bool
    /// The cluster's `maxmemory` replaces the node's option.
    let isLimitOfCluster: Bool
}

extension MemoryShortage: CustomStringConvertible {
    package var description: String {
        let setting = isLimitOfCluster ? "the cluster's maxmemory" : "its --max-memory"
        let consequence =
            switch outcome {
            case .refuses: "the node would refuse imported keys and client writes"
            case .refusesPersistent:
                "the keys without an expiry time do not fit, and \(policy) does not evict them"
            case .mayRefuse:
                "the node will refuse writes, unless overwriting existing keys frees enough memory"
            case .evictsImported where policy.hasPrefix("volatile"):
                """
                with \(policy) the node would evict some imported keys, or refuse keys without an \
                expiry time
                """
            case .evictsImported: "with \(policy) the node would evict some imported keys"
            case .evictsOthers: "with \(policy) the node could evict existing keys"
            }
        return """
            \(address) uses \(used) bytes and would need about \(need) more, but \(setting) is \
            \(limit): \(consequence); raise that limit
            """ + (hasDatabases ? "" : ", or add shards")
    }
}
