import EmberCluster
import RDBFormat
import RESPCodec

/// Takes one collection element by element, and writes it in one of three forms.
///
/// Owner: who reads the value.
final class ValueOutput {
    enum Form: Sendable {
        /// The value as an RDB file holds it, without its type.
        case rdb
        /// Commands that make the value in an absent key. They may be cut between any two.
        case commands
        /// A hash that does not depend on the encoding of the value, or on its history.
        case digest
    }

    let form: Form
    /// The RDB form, as far as nobody has taken it.
    var bytes: [UInt8] = []
    /// The type that an RDB file states before the value. Known after `begin`.
    var rdbType = RDBType.string
    /// Whether only nodes read the RDB form, so that it may have what Redis 7.0 cannot load.
    var isForNode = false
    /// The digest of everything so far.
    private(set) var digest: UInt64 = 0
    private(set) var type = ValueType.string
    /// Nil unless the value is a hash whose fields expire. The RDB form counts from this time.
    private(set) var firstExpiry: Int64?

    private let key: [UInt8]
    private let seed: HashSeed
    /// The number of parts whose order is hashed.
    private var rank: UInt64 = 0
    private var hashedByteCount = 0
    private var commands = ReplyWriter(capacity: 16)
    /// Elements that wait for the one command which adds them.
    private var arguments = CommandWriter()

    /// - Parameters:
    ///   - key: For commands.
    ///   - seed: For the digest.
    init(
        _ form: Form, key: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0),
        seed: HashSeed = HashSeed(low: 0, high: 0)
    ) {
        self.form = form
        self.key = form == .commands ? Array(key) : []
        self.seed = seed
    }

    /// The bytes of the key that each command repeats; 0 in the other forms.
    var keyByteCount: Int { key.count }

    /// How much was written or hashed since the last ``take()``.
    var pendingByteCount: Int {
        bytes.count + commands.count + arguments.byteCount + hashedByteCount
    }

    /// Returns what was written since the last call.
    func take() -> [UInt8] {
        hashedByteCount = 0
        guard form == .commands else { return exchange(&bytes, with: []) }
        finishElements()
        defer { commands.removeAll() }
        return Array(commands.bytes)
    }

    /// Like ``take()`` for commands that are large. They become a unit, and stay in their memory.
    func takeUnit(_ kind: EffectHead.Kind, in slot: HashSlot, of keyspace: KeyspaceKind)
        -> EffectBlock
    {
        finishElements()
        let head = EffectHead(kind, slot: slot, in: keyspace, bodyByteCount: commands.count)
        commands.insert(head, at: 0)
        return EffectBlock(adopting: exchange(&commands, with: ReplyWriter(capacity: 16)), from: 0)
    }

    // MARK: Elements

    /// - Parameters:
    ///   - count: The number of elements, or of a stream's listpacks.
    ///   - firstExpiry: No field of the hash expires earlier; nil if none expires.
    func begin(_ type: ValueType, count: Int, firstExpiry: Int64? = nil) {
        self.type = type
        self.firstExpiry = firstExpiry
        guard form == .rdb else { return }
        switch type {
        case .list: rdbType = .list
        case .set: rdbType = .set
        case .sortedSet: rdbType = .sortedSet2
        case .hash: rdbType = firstExpiry == nil ? .hash : .hashExpiring2
        case .stream: rdbType = .stream2
        case .string: preconditionFailure("a \(type) is no collection")
        }
        if let firstExpiry { bytes.append(littleEndian: firstExpiry) }
        RDBString.appendLength(count, to: &bytes)
    }

    func add(_ element: Element) {
        switch form {
        case .rdb: addRecord(element)
        case .commands: addArguments(element)
        case .digest: addHash(element)
        }
    }

    private func addRecord(_ element: Element) {
        if let firstExpiry {
            // 0 stands for a field that does not expire.
            RDBString.appendLength(
                element.expiry.map { Int($0 - firstExpiry) + 1 } ?? 0, to: &bytes)
        }
        RDBString.append(element.name, to: &bytes)
        if type == .hash { RDBString.append(element.value, to: &bytes) }
        if type == .sortedSet {
            bytes.append(littleEndian: element.score.bitPattern)
        }
    }

    private func addArguments(_ element: Element) {
        if type == .sortedSet { arguments.add(score: element.score) }
        arguments.add(element.name)
        if type == .hash { arguments.add(element.value) }
        // Two large elements in one command could exceed the limit for a request.
        if arguments.byteCount >= 64 << 10 { finishElements() }
        guard let expiry = element.expiry else { return }
        command("HPEXPIREAT") {
            $0.add(expiry)
            $0.add("FIELDS")
            $0.add(1)
            $0.add(element.name)
        }
    }

    private func finishElements() {
        guard arguments.count > 0 else { return }
        switch type {
        case .list: finish("RPUSH")
        case .set: finish("SADD")
        case .sortedSet: finish("ZADD")
        case .hash: finish("HSET")
        case .string, .stream: preconditionFailure("a \(type) has no elements")
        }
    }

    private func addHash(_ element: Element) {
        guard type != .list else { return hash(element.name) }
        // Adding 0 makes -0 the same score as 0.
        let number = (element.score + 0).bitPattern ^ UInt64(bitPattern: element.expiry ?? 0)
        let value = SipHash.hash(element.value, seed: seed)
        digest &+= SipHash.hash(element.name, seed: HashSeed(low: value, high: number))
        hashedByteCount += element.name.count + element.value.count + 8
    }

    // MARK: Other parts of a value

    /// Writes a command on the key, behind the elements so far.
    func command(_ name: StaticString, _ addArguments: (inout CommandWriter) -> Void) {
        finishElements()
        addArguments(&arguments)
        finish(name)
    }

    private func finish(_ name: StaticString) {
        key.withUnsafeBytes { arguments.finish(name, $0, into: &commands) }
    }

    /// Adds bytes to the digest. Their order counts.
    func hash(_ bytes: UnsafeRawBufferPointer) {
        rank += 1
        digest &+= SipHash.hash(bytes, seed: HashSeed(low: seed.low &+ rank &<< 8, high: seed.high))
        hashedByteCount += bytes.count + 8
    }

    /// Writes the whole collection of an entry.
    func write(_ entry: Entry) {
        guard entry.isObject else { return entry.type.codec.write(entry.value, self) }
        write(entry.object())
    }

    /// Writes the whole collection, or stops when more than `byteLimit` bytes are pending.
    func write(_ object: ValueObject, byteLimit: Int = .max) {
        var snapshot = object.snapshot(for: self)
        while snapshot.write(to: self), pendingByteCount <= byteLimit {}
    }
}
