/// The body of `PUT` and `PATCH /v1/cluster/spec`. In a `PATCH`, an omitted field keeps its value,
/// also within `balance` and `modes`.
public struct SpecChangeDocument: Codable, Hashable, Sendable {
    /// The inner nil is `null`: as many shards as there are.
    public var shards: Int??
    /// It is required if the cluster has no spec yet.
    public var replicas_per_shard: Int?
    /// `zone` or `host`.
    public var failure_domain: String?
    /// Replaces the whole list.
    public var preferred_zones: [String]?
    /// How long a node may be down before it is replaced.
    public var repair_wait_ms: Int64?
    /// How long primaries and slots stay where an operator has moved them.
    public var hold_ms: Int64?
    /// When slots move because of their load.
    public var balance: SpecBalanceDocument?
    /// The cluster's response to a difference.
    public var modes: SpecModesDocument?
    /// Ignored. It is accepted so that the reply of a `GET` is a valid request.
    public var object: String?

    /// Set the other fields afterwards.
    public init(shards: Int?? = nil, replicas_per_shard: Int? = nil) {
        self.shards = shards
        self.replicas_per_shard = replicas_per_shard
    }

    /// Distinguishes `"shards": null` from a body without that field.
    public init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        if members.contains(.shards) {
            shards = .some(try members.decodeIfPresent(Int.self, forKey: .shards))
        }
        replicas_per_shard = try members.decodeIfPresent(Int.self, forKey: .replicas_per_shard)
        failure_domain = try members.decodeIfPresent(String.self, forKey: .failure_domain)
        preferred_zones = try members.decodeIfPresent([String].self, forKey: .preferred_zones)
        repair_wait_ms = try members.decodeIfPresent(Int64.self, forKey: .repair_wait_ms)
        hold_ms = try members.decodeIfPresent(Int64.self, forKey: .hold_ms)
        balance = try members.decodeIfPresent(SpecBalanceDocument.self, forKey: .balance)
        modes = try members.decodeIfPresent(SpecModesDocument.self, forKey: .modes)
        object = try members.decodeIfPresent(String.self, forKey: .object)
    }
}
