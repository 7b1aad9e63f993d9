/// Names a command of ``CommandTable``. A subcommand is a command of its own.
public struct CommandID: Hashable, Sendable {
    /// Bits 0-9 are the index in the table. The others say what each request needs to know.
    public let rawValue: UInt16

    @usableFromInline static let keyedBit: UInt16 = 1 << 15
    private static let longBit: UInt16 = 1 << 14
    @usableFromInline static let writeBit: UInt16 = 1 << 13
    private static let serverBit: UInt16 = 1 << 12
    private static let serverWriteBit: UInt16 = 1 << 11
    @usableFromInline static let blockingBit: UInt16 = 1 << 10

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    init(_ spec: CommandSpec, index: Int, isOfServer: Bool) {
        precondition(index < Int(Self.blockingBit), "command \(index) has no id")
        let isWrite = spec.flags.contains(.write)
        var bits = isOfServer ? Self.serverBit : 0
        if isWrite { bits |= isOfServer ? Self.serverWriteBit : Self.writeBit }
        if !isOfServer, !spec.keys.isEmpty { bits |= Self.keyedBit }
        if spec.flags.contains(.blocking) { bits |= Self.blockingBit }
        if spec.mayTakeLong { bits |= Self.longBit }
        rawValue = UInt16(index) | bits
    }

    /// The index of the command in its table.
    public var index: Int {
        @inlinable @inline(__always) get { Int(rawValue & 0x3FF) }
    }

    /// Whether the keyspace executes the command on the keys it names, which are all in one slot;
    /// the keyspace's other commands visit all slots, or one they name by number.
    public var isKeyed: Bool {
        @inlinable @inline(__always) get { rawValue & Self.keyedBit != 0 }
    }

    /// Whether the keyspace executes the command, and it may change keys.
    public var isKeyspaceWrite: Bool {
        @inlinable @inline(__always) get { rawValue & Self.writeBit != 0 }
    }

    /// Whether the command may wait for keys, if its call has a ``KeyspaceCall/waiter``.
    public var mayBlock: Bool {
        @inlinable @inline(__always) get { rawValue & Self.blockingBit != 0 }
    }

    /// Whether the command sometimes takes long although its request and its reply are short.
    package var mayTakeLong: Bool { rawValue & Self.longBit != 0 }

    /// Whether a ``KeyspacePort`` executes the command. Such an id is the same in every table. The
    /// server executes the others, and only its own table describes them.
    package var isExecutedByKeyspace: Bool { rawValue & Self.serverBit == 0 }

    /// Whether the command may change keys.
    package var isWrite: Bool { rawValue & (Self.writeBit | Self.serverWriteBit) != 0 }

    /// The index of a server's command in the argument of ``CommandTable/init(serverCommands:)``.
    package var serverIndex: Int { index - CommandTable.keyspaceCount }
}

extension CommandID: CustomStringConvertible {
    /// The name of a command of the keyspace, as in `get`. Other commands have a number.
    public var description: String {
        isExecutedByKeyspace ? CommandTable.standard[self].fullName : "command \(index)"
    }
}
