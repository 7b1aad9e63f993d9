import RESPCodec

/// One row of a family: a command that the keyspace executes.
struct Command: Sendable {
    /// Executes a command on keys of one slot, under the lock of its partition.
    typealias OnKeys = @Sendable (inout PartitionView, KeyspaceCall, inout ReplyWriter) -> Void
    /// Executes a command that visits the partitions one after the other.
    typealias OnKeyspace =
        @Sendable (EmbeddedKeyspace<AnyPartitions>, KeyspaceCall, inout ReplyWriter) -> Void

    /// A function in a structure of its own. Directly in an optional or an array, each call would
    /// go through a thunk and count references.
    struct KeyHandler: Sendable {
        let execute: OnKeys

        /// In place of a command that is not executed on keys.
        static let none = KeyHandler { _, call, _ in
            preconditionFailure("\(call.command) is not executed on keys")
        }
    }

    let spec: CommandSpec
    let onKeys: KeyHandler
    /// Nil for commands on keys.
    let onKeyspace: OnKeyspace?

    /// - Parameters:
    ///   - mayTakeLong: See ``CommandID/mayTakeLong``. By default the commands of the category
    ///     `@slow` do. `SET` is there too, but its time follows its request.
    ///   - diskUse: See ``CommandSpec/diskUse``.
    init(
        _ name: StaticString, _ arity: Int, _ flags: CommandFlags, keys: [KeySpec],
        _ categories: CommandCategories, tips: CommandTips = [], mayTakeLong: Bool? = nil,
        diskUse: DiskUse? = nil, in container: StaticString? = nil, _ execute: @escaping OnKeys
    ) {
        let categories = categories.withImplied(by: flags)
        var spec = CommandSpec(
            name, arity, flags, keys: keys, categories, tips: tips,
            mayTakeLong: mayTakeLong ?? categories.contains(.slow),
            in: container)
        if let diskUse { spec.diskUse = diskUse }
        self.spec = spec
        onKeys = KeyHandler(execute: execute)
        onKeyspace = nil
    }

    /// - Parameter touchesKeys: See ``CommandID/touchesAllKeys``.
    init(
        _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ categories: CommandCategories, tips: CommandTips = [], touchesKeys: Bool = true,
        in container: StaticString? = nil, onKeyspace execute: @escaping OnKeyspace
    ) {
        let categories = categories.withImplied(by: flags)
        spec = CommandSpec(
            name, arity, flags, categories, tips: tips, mayTakeLong: categories.contains(.slow),
            touchesAllKeys: touchesKeys, in: container)
        onKeys = .none
        onKeyspace = execute
    }
}

/// Partitions behind any kind of lock. An indirect call for each visit, which commands that visit
/// all keys do not feel.
struct AnyPartitions: PartitionAccess {
    let base: any PartitionAccess

    var layout: PartitionLayout { base.layout }

    func withPartition<Result: ~Copyable>(
        _ index: Int, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result {
        base.withPartition(index, body)
    }
}
