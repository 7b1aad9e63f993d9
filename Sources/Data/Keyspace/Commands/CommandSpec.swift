/// The description of one command by `COMMAND`.
package struct CommandSpec: Sendable {
    package fileprivate(set) var id: CommandID
    /// Lower case; of a subcommand without its container: `keyslot`.
    package let name: StaticString
    /// Number of arguments with the name itself; negative: at least that many.
    package let arity: Int
    package let flags: CommandFlags
    /// Where the keys are; empty for commands without keys.
    package let keys: [KeySpec]
    package let categories: CommandCategories
    package let tips: CommandTips
    /// See ``CommandID/mayTakeLong``.
    let mayTakeLong: Bool
    /// See ``CommandID/touchesAllKeys``.
    let touchesAllKeys: Bool
    /// The name of the command that this one is a subcommand of.
    package var container: StaticString?
    /// What becomes of the command between `MULTI` and `EXEC`.
    package var inTransaction = TransactionRule.queued
    /// False for a command that a node only acknowledges or refuses. `COMMAND` does not show it,
    /// and only ``CommandTable/unlistedCommand(_:)`` finds it.
    package var isListed = true
    /// The channels that the sender must be allowed to use.
    package var channels = ChannelSpec.none
    /// What a write asks of the disk. Unless its row says otherwise, it ``DiskUse/deletes`` if it
    /// does only that to all its keys.
    package var diskUse: DiskUse
    /// How the command names the script that it runs; nil if it runs none.
    package var script: ScriptNaming?

    /// The table gives the command its id.
    package init(
        _ name: StaticString, _ arity: Int, _ flags: CommandFlags, keys: [KeySpec] = [],
        _ categories: CommandCategories, tips: CommandTips = [], mayTakeLong: Bool = false,
        touchesAllKeys: Bool = false, in container: StaticString? = nil
    ) {
        id = CommandID(rawValue: 0)
        self.name = name
        self.arity = arity
        self.flags = flags
        self.keys = keys
        self.categories = categories
        self.tips = tips
        self.mayTakeLong = mayTakeLong
        self.touchesAllKeys = touchesAllKeys
        self.container = container
        let onlyDeletes =
            !flags.contains(.denyOOM) && keys.allSatisfy { $0.access.contains(.delete) }
        diskUse = onlyDeletes ? .deletes : .grows
    }

    func at(index: Int, isOfServer: Bool) -> CommandSpec {
        var spec = self
        spec.id = CommandID(self, index: index, isOfServer: isOfServer)
        return spec
    }

    /// The name as error texts and `COMMAND` write it: `get`, `cluster|keyslot`.
    package var fullName: String {
        container.map { "\($0)|\(name)" } ?? name.description
    }

    /// Positions of the first and last key and the step between them, as far as the keys are always
    /// at the same positions; negative positions count from the end.
    package var keyRange: (first: Int, last: Int, step: Int)? { searchRange().range }

    /// Whether the command has arguments that are keys, and do not only decide its slot.
    package var namesKeys: Bool { keys.contains { !$0.access.contains(.notKey) } }

    /// Whether ``keyRange`` does not cover all keys.
    package var hasMovableKeys: Bool { searchRange().isIncomplete }

    /// The rules are those of Redis' `populateCommandLegacyRangeSpec`.
    private func searchRange() -> (range: (first: Int, last: Int, step: Int)?, isIncomplete: Bool) {
        var range: (first: Int, last: Int, step: Int)?
        var isIncomplete = false
        for spec in keys {
            guard case .index(let first) = spec.start,
                case .range(let end, let step, _) = spec.extent,
                keys.count == 1 || step == 1 && range.map({ $0.last == first - 1 }) ?? true
            else {
                isIncomplete = true
                continue
            }
            range = (range?.first ?? first, end < 0 ? end : first + end, step)
        }
        return (range, isIncomplete)
    }
}

/// What a write asks of the disk, from least to most. A disk that fills refuses the last one first.
package enum DiskUse: Comparable, Sendable {
    /// It only removes data.
    case deletes
    /// It hands an element of a queue to a consumer, who removes it later.
    case consumes
    case grows
}

/// Which arguments of a command name channels of Pub/Sub.
package enum ChannelSpec: Sendable {
    case none
    /// The first one, as in `PUBLISH`.
    case first
    /// All, as in `SUBSCRIBE`.
    case all
    /// All are patterns, as in `PSUBSCRIBE`.
    case patterns
}

/// The first argument of a command that runs a script.
package enum ScriptNaming: UInt8, Sendable {
    /// As in `EVAL`.
    case source
    /// As in `EVALSHA`.
    case digest
    /// As in `FCALL`.
    case function
}

/// What a command does between `MULTI` and `EXEC`.
package enum TransactionRule: Hashable, Sendable {
    /// `EXEC` executes it.
    case queued
    /// `EXEC` executes it in order with the commands on keys, while their partitions are locked.
    case inUnit
    /// It is executed at once, as `DISCARD` is.
    case immediate
    /// It aborts the transaction: it answers later, or reads slots that the transaction does not
    /// lock. The flag ``CommandFlags/noMulti`` does the same with the error text of Redis.
    case refused
    /// It changes the topology, and may share a transaction only with such commands.
    case slotChange
}

/// An option set whose members have names on the wire, in the order in which Redis lists them.
protocol NamedOptions: OptionSet, Sendable where RawValue == UInt32 {
    static var names: [StaticString] { get }
}

extension NamedOptions {
    /// Names of the members, in wire order.
    var memberNames: [StaticString] {
        Self.names.indices.filter { rawValue & (1 << UInt32($0)) != 0 }.map { Self.names[$0] }
    }
}

package struct CommandFlags: NamedOptions {
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let write = Self(rawValue: 1 << 0)
    package static let readOnly = Self(rawValue: 1 << 1)
    package static let denyOOM = Self(rawValue: 1 << 2)
    package static let admin = Self(rawValue: 1 << 3)
    package static let pubSub = Self(rawValue: 1 << 4)
    package static let noScript = Self(rawValue: 1 << 5)
    /// The command may wait for keys.
    package static let blocking = Self(rawValue: 1 << 6)
    package static let loading = Self(rawValue: 1 << 7)
    package static let stale = Self(rawValue: 1 << 8)
    /// `MONITOR` shows the command when it begins, and not when it has ended.
    package static let skipMonitor = Self(rawValue: 1 << 9)
    package static let skipSlowlog = Self(rawValue: 1 << 10)
    package static let asking = Self(rawValue: 1 << 11)
    package static let fast = Self(rawValue: 1 << 12)
    package static let noAuth = Self(rawValue: 1 << 13)
    package static let noMandatoryKeys = Self(rawValue: 1 << 14)
    package static let noAsyncLoading = Self(rawValue: 1 << 15)
    package static let noMulti = Self(rawValue: 1 << 16)
    /// The table sets it: see ``CommandSpec/hasMovableKeys``.
    static let movableKeys = Self(rawValue: 1 << 17)
    package static let allowBusy = Self(rawValue: 1 << 18)

    /// Whether a command of the server takes a short, fixed time. Of the fast ones, `PUBLISH`
    /// visits subscribers, and `AUTH` hashes a password. Another module would build this set at
    /// each call.
    package var isBrief: Bool { intersection([.fast, .pubSub, .noAuth]) == .fast }

    static let names: [StaticString] = [
        "write", "readonly", "denyoom", "admin", "pubsub", "noscript", "blocking", "loading",
        "stale", "skip_monitor", "skip_slowlog", "asking", "fast", "no_auth", "no_mandatory_keys",
        "no_async_loading", "no_multi", "movablekeys", "allow_busy",
    ]
}

package struct CommandCategories: NamedOptions {
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let keyspace = Self(rawValue: 1 << 0)
    package static let read = Self(rawValue: 1 << 1)
    package static let write = Self(rawValue: 1 << 2)
    package static let set = Self(rawValue: 1 << 3)
    package static let sortedSet = Self(rawValue: 1 << 4)
    package static let list = Self(rawValue: 1 << 5)
    package static let hash = Self(rawValue: 1 << 6)
    package static let string = Self(rawValue: 1 << 7)
    package static let bitmap = Self(rawValue: 1 << 8)
    package static let hyperLogLog = Self(rawValue: 1 << 9)
    package static let geo = Self(rawValue: 1 << 10)
    package static let stream = Self(rawValue: 1 << 11)
    package static let pubSub = Self(rawValue: 1 << 12)
    package static let admin = Self(rawValue: 1 << 13)
    package static let fast = Self(rawValue: 1 << 14)
    package static let slow = Self(rawValue: 1 << 15)
    package static let blocking = Self(rawValue: 1 << 16)
    package static let dangerous = Self(rawValue: 1 << 17)
    package static let connection = Self(rawValue: 1 << 18)
    package static let transaction = Self(rawValue: 1 << 19)
    package static let scripting = Self(rawValue: 1 << 20)

    static let names: [StaticString] = [
        "@keyspace", "@read", "@write", "@set", "@sortedset", "@list", "@hash", "@string",
        "@bitmap", "@hyperloglog", "@geo", "@stream", "@pubsub", "@admin", "@fast", "@slow",
        "@blocking", "@dangerous", "@connection", "@transaction", "@scripting",
    ]

    /// The names of all categories without their `@`, in the order of Redis.
    package static let allNames = names.map { String($0.description.dropFirst()) }

    /// The category of this name, in lower case and without its `@`.
    package init?(name: String) {
        guard let bit = Self.allNames.firstIndex(of: name) else { return nil }
        rawValue = 1 << UInt32(bit)
    }
}

/// Hints for clients and proxies (Redis documentation, "Command tips").
package struct CommandTips: NamedOptions {
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let nondeterministicOutput = Self(rawValue: 1 << 0)
    package static let requestMultiShard = Self(rawValue: 1 << 1)
    package static let requestAllShards = Self(rawValue: 1 << 2)
    package static let requestAllNodes = Self(rawValue: 1 << 3)
    package static let requestSpecial = Self(rawValue: 1 << 4)
    package static let responseSum = Self(rawValue: 1 << 5)
    package static let responseAllSucceeded = Self(rawValue: 1 << 6)
    package static let responseSpecial = Self(rawValue: 1 << 7)
    package static let nondeterministicOrder = Self(rawValue: 1 << 8)
    package static let responseLeast = Self(rawValue: 1 << 9)
    package static let responseAnd = Self(rawValue: 1 << 10)
    package static let responseOneSucceeded = Self(rawValue: 1 << 11)

    static let names: [StaticString] = [
        "nondeterministic_output", "request_policy:multi_shard", "request_policy:all_shards",
        "request_policy:all_nodes", "request_policy:special", "response_policy:agg_sum",
        "response_policy:all_succeeded", "response_policy:special",
        "nondeterministic_output_order", "response_policy:agg_min",
        "response_policy:agg_logical_and", "response_policy:one_succeeded",
    ]
}

/// The access of a command to its keys (Redis documentation, "Key specifications").
package struct KeyAccess: NamedOptions {
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let readOnly = Self(rawValue: 1 << 0)
    package static let readWrite = Self(rawValue: 1 << 1)
    package static let overwrite = Self(rawValue: 1 << 2)
    package static let remove = Self(rawValue: 1 << 3)
    package static let access = Self(rawValue: 1 << 4)
    package static let update = Self(rawValue: 1 << 5)
    package static let insert = Self(rawValue: 1 << 6)
    package static let delete = Self(rawValue: 1 << 7)
    package static let incomplete = Self(rawValue: 1 << 8)
    package static let variableFlags = Self(rawValue: 1 << 9)
    /// The argument is no key. It only decides the slot.
    package static let notKey = Self(rawValue: 1 << 10)

    static let names: [StaticString] = [
        "RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "incomplete",
        "variable_flags", "not_key",
    ]
}

extension CommandCategories {
    /// These categories and those that follow from the flags, as in Redis'
    /// `setImplicitACLCategories`. The row of a command names only the others.
    package func withImplied(by flags: CommandFlags) -> Self {
        var all = self
        if flags.contains(.write) { all.insert(.write) }
        if flags.contains(.readOnly), !contains(.scripting) { all.insert(.read) }
        if flags.contains(.admin) { all.formUnion([.admin, .dangerous]) }
        if flags.contains(.pubSub) { all.insert(.pubSub) }
        if flags.contains(.blocking) { all.insert(.blocking) }
        if flags.contains(.fast) { all.insert(.fast) }
        if !all.contains(.fast) { all.insert(.slow) }
        return all
    }
}
