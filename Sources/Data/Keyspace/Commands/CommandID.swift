/// Names a command of ``CommandTable``. A subcommand is a command of its own.
public struct CommandID: Hashable, Sendable {
    /// Bits 0-12 are the place in the table. The others say what each request needs to know.
    public let rawValue: UInt16

    @usableFromInline static let keyedBit: UInt16 = 1 << 15
    private static let longBit: UInt16 = 1 << 14
    @usableFromInline static let writeBit: UInt16 = 1 << 13

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    init(place: Int, isKeyed: Bool, mayTakeLong: Bool, isWrite: Bool) {
        precondition(place < Int(Self.writeBit), "command \(place) has no id")
        rawValue =
            UInt16(place) | (isKeyed ? Self.keyedBit : 0) | (mayTakeLong ? Self.longBit : 0)
            | (isWrite ? Self.writeBit : 0)
    }

    package init(_ command: ServerCommand) { rawValue = command.rawValue }

    @inline(__always) var place: Int { Int(rawValue & (Self.writeBit &- 1)) }

    /// Whether the keyspace executes the command on the keys it names, which are all in one slot;
    /// the keyspace's other commands look at all slots, or at one they name by number.
    public var isKeyed: Bool {
        @inlinable @inline(__always) get { rawValue & Self.keyedBit != 0 }
    }

    /// Whether the keyspace executes the command, and it may change keys.
    public var isKeyspaceWrite: Bool {
        @inlinable @inline(__always) get { rawValue & Self.writeBit != 0 }
    }

    /// Whether the command sometimes takes long although its request and its reply are short.
    package var mayTakeLong: Bool { rawValue & Self.longBit != 0 }

    /// The command, if the adapter executes it.
    package var server: ServerCommand? { ServerCommand(rawValue: rawValue) }

    package static func == (id: CommandID, command: ServerCommand) -> Bool {
        id.rawValue == command.rawValue
    }

    package static func != (id: CommandID, command: ServerCommand) -> Bool {
        id.rawValue != command.rawValue
    }
}

extension CommandID: CustomStringConvertible {
    public var description: String { CommandTable.standard[self].fullName }
}

/// The commands that the adapter executes, and the containers of subcommands. They stand at the
/// beginning of ``CommandTable``, described by ``serverCommands``.
package enum ServerCommand: UInt16, CaseIterable, Hashable, Sendable {
    case ping, echo, hello, quit, reset, select, client, config, info, command, time, role,
        readonly, readwrite, cluster, multi, exec, discard, watch, unwatch,
        wait, save, bgsave, lastsave, sync, psync, replconf, asking, migrate
    // Subcommands.
    case clientGetName, clientHelp, clientID, clientInfo, clientList, clientNoEvict,
        clientSetInfo, clientSetName, configGet, configHelp, commandCount, commandDocs,
        commandGetKeys, commandHelp, commandInfo, commandList, clusterAddSlots,
        clusterAddSlotsRange, clusterBumpEpoch, clusterCancelSlotMigrations,
        clusterCountFailureReports,
        clusterDelSlots, clusterDelSlotsRange, clusterFailover, clusterFlushSlots,
        clusterForget, clusterGetSlotMigrations, clusterHelp, clusterInfo, clusterKeySlot,
        clusterLinks, clusterMeet, clusterMigrateSlots, clusterMigration, clusterMyID,
        clusterMyShardID, clusterNodes, clusterReplicas, clusterReplicate, clusterReset,
        clusterSaveConfig, clusterSetConfigEpoch, clusterSetSlot, clusterShards, clusterSlaves,
        clusterSlotStats, clusterSlots
}
