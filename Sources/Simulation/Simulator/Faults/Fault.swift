package import EmberCluster

/// Something that goes wrong, or that an operator does, at a moment.
package struct Fault: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// The process ends (`kill -9`); it is started again after the duration.
        case kill(Int)
        /// The machine loses power; it is started again after the duration.
        case crash(Int)
        /// The node ends, and is not started again unless the cluster cannot serve without it.
        case destroy(Int)
        /// All nodes of the node's shard end for good. An operator gives their slots away and
        /// removes them, and waits for the duration before each step.
        case loseShard(Int)
        /// Says goodbye, stops, and is started again after the duration.
        case restart(Int)
        /// `SIGSTOP`, or a hypervisor that does something else, for the duration.
        case pause(Int)
        /// The process is away for so many milliseconds of each period, for the duration.
        case recurring(RecurringFault, Int, milliseconds: Int)
        /// The node's I/O thread is stuck for the duration, while its control thread runs.
        case stall(Int)
        /// The same for its data thread.
        case stallData(Int)
        /// The node's I/O thread uses the processor for one command, for the duration. That must be
        /// less than the 24 timeouts after which a command counts as an endless loop.
        case longCommand(Int)
        /// No way between the groups for the duration. Bit masks of node numbers.
        case split(UInt64, UInt64)
        /// One way is cut for the duration.
        case cut(Int, Int)
        /// For the duration, the nodes of this mask reach the last node at the first's address.
        case misdirect(UInt64)
        /// So many per mille of all packets more are lost, for the duration.
        case loss(Int)
        /// The same for the packets to and from one node.
        case lossy(Int, Int)
        /// Everything takes so many microseconds longer, for the duration.
        case lag(Int)
        /// Parts per million by which the monotonic clock runs fast, from now on.
        case drift(Int, Int)
        /// Milliseconds by which the wall clock is wrong, from now on.
        case jump(Int, Int)
        /// Each disk operation takes so many microseconds longer, for the duration.
        case slow(Int, Int)
        /// The same, and each write of keys blocks its thread for as long.
        case slowWrites(Int, Int)
        /// No fsync returns for the duration. Writes still reach the page cache.
        case hangFlush(Int)
        /// The node reports for the duration that new clients cannot connect.
        case lockOut(Int)
        /// The next flush fails; the process ends and is started again.
        case failFlush(Int)
        /// There is no space left, for the duration.
        case full(Int)
        /// Somebody takes the free space of the key disk for the duration, but for so many per
        /// mille of its size.
        case fillKeys(Int, leaving: Int)
        /// No write of keys ends for the duration.
        case hangKeys(Int)
        /// Flushed keys are damaged while the process is down for the duration.
        case damageKeys(Int)
        /// The key files are removed while the process is down for the duration.
        case loseKeys(Int)
        /// Meets the next copy of a primary. Each such fault waits for the one before it. The nodes
        /// are started again after the duration.
        case interrupt(CopyFailure)
        /// The connections between two nodes are reset.
        case reset(Int, Int)
        /// One bit of the log is flipped while the process is down for the duration.
        case rot(Int)
        /// The disk is replaced by an empty one while the process is down for the duration.
        case wipe(Int)
        /// The disk is replaced, while the process is down for the duration, by a copy of it that
        /// was made when the warm-up was over.
        case rollBack(Int)
        /// The log is removed, and the identity is not, while the process is down for the duration.
        case loseLog(Int)
        /// The process ends, and is started again after the duration. Its topology then lacks the
        /// node's slots, although the log gives them to it.
        case mislead(Int)
        /// Copies the disk of the first node, which continues to run. Then starts a process on the
        /// copy in place of the second node.
        case copy(Int, Int)
        /// The node is started again at another port after the duration.
        case move(Int)
        /// An operator lets a node join.
        case join(Int)
        /// An operator removes a node.
        case remove(Int)
        /// An operator says whether a node should vote.
        case voting(Int, VotingPreference)
        /// An operator asks the node to change the length of the cluster's leases.
        case setLease(Int, milliseconds: Int)
        /// An operator asks the node to change the number of voters.
        case setVoters(Int, ClusterSettings.Voters)
        /// An operator asks the node to change the cluster's durability.
        case setDurability(Int, isSync: Bool)
        /// An operator wants a node to lead.
        case transfer(Int)
        /// An operator wants the shard of the node to have another primary: this node, if it is a
        /// replica. Nothing may be lost.
        case handOver(Int)
        /// The same, whether or not the primary answers.
        case takeOver(Int)
        /// An operator wants the shard of the node to get so many slots from this one on, with
        /// their keys.
        case migrate(Int, slot: Int, count: Int)
        /// An operator cancels all migrations that the node knows of.
        case cancel(Int)
        /// An operator changes how these migrations go, by the number of a change in
        /// ``steeringWays``.
        case steer(Int, way: Int)
        /// Kills a party of the next migration that reaches the step. Each such fault waits for the
        /// one before it. The node is started again after the duration.
        case ambush(MoveParty, MoveStep)
        /// An operator sends `CLUSTER MEET` to the first node, with the address of the second.
        case meet(Int, Int)
        /// An operator asks the node to bootstrap a cluster of all nodes.
        case gather(Int)
        /// An operator installs a binary that knows the feature levels up to this number. The node
        /// is down for the duration.
        case install(Int, level: Int)
        /// An operator changes the spec, or steers the planner.
        case request(OperatorRequest, Int)
        /// A script asks for a maintenance. The nodes that it kills are down for the duration.
        case maintain(Int, ScriptScope, ScriptEnding)
        /// The location of the archive does not work well for the duration.
        case bucket(BucketFailure)
        /// An object of the archive is damaged, and put back after the duration, if there is one.
        case object(ObjectFault, Int)
        /// An operator asks something of the archive.
        case archive(ArchiveAction, Int)
        /// The quorum is lost, or something happens during its recovery.
        case quorum(QuorumEvent, Int)
    }

    /// Nanoseconds after the warm-up.
    package var at: Int64
    package var action: Action
    /// Nanoseconds; 0 for what has no end.
    package var duration: Int64

    package init(at: Int64, _ action: Action, for duration: Int64 = 0) {
        self.at = at
        self.action = action
        self.duration = duration
    }
}

// MARK: - Text

extension Fault: CustomStringConvertible {
    /// One line, such as `3.250000 crash n2 for 1.200000`.
    package var description: String {
        let end = duration > 0 ? " for \(seconds(duration))" : ""
        return "\(seconds(at)) \(action)\(end)"
    }

    /// Nil for anything that ``description`` does not write.
    package init?(_ line: String) {
        var words = line.split(separator: " ").map(String.init)
        var duration: Int64 = 0
        if words.count > 3, words[words.count - 2] == "for" {
            guard let value = nanoseconds(words[words.count - 1]) else { return nil }
            duration = value
            words.removeLast(2)
        }
        guard words.count >= 3, let at = nanoseconds(words[0]),
            let action = Action(name: words[1], arguments: Array(words[2...]))
        else { return nil }
        self.init(at: at, action, for: duration)
    }
}

extension Fault.Action: CustomStringConvertible {
    package var description: String {
        switch self {
        case .kill(let node): "kill n\(node)"
        case .crash(let node): "crash n\(node)"
        case .destroy(let node): "destroy n\(node)"
        case .loseShard(let node): "loseshard n\(node)"
        case .request(let request, let value): "request \(request.rawValue) \(value)"
        case .maintain(let node, let scope, let ending): "maintain n\(node) \(scope) \(ending)"
        case .bucket(let failure): "bucket \(failure.rawValue)"
        case .object(let fault, let number): "object \(fault.rawValue) \(number)"
        case .archive(let action, let number): "archive \(action.rawValue) \(number)"
        case .quorum(let event, let number): "quorum \(event.rawValue) \(number)"
        case .restart(let node): "restart n\(node)"
        case .pause(let node): "pause n\(node)"
        case .recurring(let kind, let node, let time): "\(kind.rawValue) n\(node) \(time)"
        case .stall(let node): "stall n\(node)"
        case .stallData(let node): "stalldata n\(node)"
        case .longCommand(let node): "longcommand n\(node)"
        case .split(let left, let right): "split \(names(left)) \(names(right))"
        case .cut(let from, let to): "cut n\(from) n\(to)"
        case .misdirect(let group): "misdirect \(names(group))"
        case .loss(let permille): "loss \(permille)"
        case .lossy(let node, let permille): "lossy n\(node) \(permille)"
        case .lag(let microseconds): "lag \(microseconds)"
        case .drift(let node, let partsPerMillion): "drift n\(node) \(partsPerMillion)"
        case .jump(let node, let milliseconds): "jump n\(node) \(milliseconds)"
        case .slow(let node, let microseconds): "slow n\(node) \(microseconds)"
        case .slowWrites(let node, let microseconds): "slowwrites n\(node) \(microseconds)"
        case .hangFlush(let node): "hangflush n\(node)"
        case .lockOut(let node): "lockout n\(node)"
        case .failFlush(let node): "failflush n\(node)"
        case .full(let node): "full n\(node)"
        case .fillKeys(let node, let permille): "fillkeys n\(node) \(permille)"
        case .hangKeys(let node): "hangkeys n\(node)"
        case .damageKeys(let node): "damagekeys n\(node)"
        case .loseKeys(let node): "losekeys n\(node)"
        case .interrupt(let failure): "interrupt \(failure.rawValue)"
        case .reset(let first, let second): "reset n\(first) n\(second)"
        case .rot(let node): "rot n\(node)"
        case .wipe(let node): "wipe n\(node)"
        case .rollBack(let node): "rollback n\(node)"
        case .loseLog(let node): "loselog n\(node)"
        case .mislead(let node): "mislead n\(node)"
        case .copy(let node, let target): "copy n\(node) n\(target)"
        case .move(let node): "move n\(node)"
        case .join(let node): "join n\(node)"
        case .remove(let node): "remove n\(node)"
        case .voting(let node, let preference): "\(preference) n\(node)"
        case .transfer(let node): "transfer n\(node)"
        case .setLease(let node, let milliseconds): "lease n\(node) \(milliseconds)"
        case .setVoters(let node, let voters): "voters n\(node) \(voters.rawValue)"
        case .setDurability(let node, let isSync): "\(isSync ? "sync" : "async") n\(node)"
        case .handOver(let node): "handover n\(node)"
        case .takeOver(let node): "takeover n\(node)"
        case .migrate(let node, let slot, let count): "migrate n\(node) \(slot) \(count)"
        case .cancel(let node): "cancel n\(node)"
        case .steer(let node, let way): "steer n\(node) \(way)"
        case .ambush(let party, let step): "ambush \(party) \(step)"
        case .meet(let first, let second): "meet n\(first) n\(second)"
        case .gather(let node): "gather n\(node)"
        case .install(let node, let level): "install n\(node) \(level)"
        }
    }

    init?(name: String, arguments: [String]) {
        let nodes = arguments.compactMap(node)
        let numbers = arguments.compactMap { Int($0) }
        switch (name, arguments.count, nodes.count, numbers.count) {
        case ("split", 2, _, 0):
            guard let left = group(arguments[0]), let right = group(arguments[1]) else {
                return nil
            }
            self = .split(left, right)
        case ("misdirect", 1, _, 0):
            guard let nodes = group(arguments[0]) else { return nil }
            self = .misdirect(nodes)
        case ("cut", 2, 2, 0): self = .cut(nodes[0], nodes[1])
        case ("copy", 2, 2, 0): self = .copy(nodes[0], nodes[1])
        case ("reset", 2, 2, 0): self = .reset(nodes[0], nodes[1])
        case ("meet", 2, 2, 0): self = .meet(nodes[0], nodes[1])
        case ("ambush", 2, 0, 0):
            guard let party = MoveParty(rawValue: arguments[0]),
                let step = MoveStep(rawValue: arguments[1])
            else { return nil }
            self = .ambush(party, step)
        case ("interrupt", 1, 0, 0):
            guard let failure = CopyFailure(rawValue: arguments[0]) else { return nil }
            self = .interrupt(failure)
        case ("request", 2, 0, 1):
            guard let request = OperatorRequest(rawValue: arguments[0]) else { return nil }
            self = .request(request, numbers[0])
        case ("bucket", 1, 0, 0):
            guard let failure = BucketFailure(rawValue: arguments[0]) else { return nil }
            self = .bucket(failure)
        case ("object", 2, 0, 1) where numbers[0] >= 0:
            guard let fault = ObjectFault(rawValue: arguments[0]) else { return nil }
            self = .object(fault, numbers[0])
        case ("archive", 2, 0, 1) where numbers[0] >= 0:
            guard let action = ArchiveAction(rawValue: arguments[0]) else { return nil }
            self = .archive(action, numbers[0])
        case ("quorum", 2, 0, 1) where numbers[0] >= 0:
            guard let event = QuorumEvent(rawValue: arguments[0]) else { return nil }
            self = .quorum(event, numbers[0])
        case ("maintain", 3, 1, 0):
            guard let scope = ScriptScope(rawValue: arguments[1]),
                let ending = ScriptEnding(rawValue: arguments[2])
            else { return nil }
            self = .maintain(nodes[0], scope, ending)
        case ("fillkeys", 2, 1, 1): self = .fillKeys(nodes[0], leaving: numbers[0])
        case ("loss", 1, 0, 1): self = .loss(numbers[0])
        case ("lag", 1, 0, 1): self = .lag(numbers[0])
        case ("drift", 2, 1, 1): self = .drift(nodes[0], numbers[0])
        case ("jump", 2, 1, 1): self = .jump(nodes[0], numbers[0])
        case ("lease", 2, 1, 1): self = .setLease(nodes[0], milliseconds: numbers[0])
        case ("voters", 2, 1, 1):
            guard let voters = ClusterSettings.Voters(rawValue: UInt8(clamping: numbers[0]))
            else { return nil }
            self = .setVoters(nodes[0], voters)
        case ("slow", 2, 1, 1): self = .slow(nodes[0], numbers[0])
        case ("migrate", 3, 1, 2):
            self = .migrate(nodes[0], slot: numbers[0], count: numbers[1])
        case ("steer", 2, 1, 1) where Self.steeringWays.indices.contains(numbers[0]):
            self = .steer(nodes[0], way: numbers[0])
        case ("install", 2, 1, 1): self = .install(nodes[0], level: numbers[0])
        case ("slowwrites", 2, 1, 1): self = .slowWrites(nodes[0], numbers[0])
        case ("lossy", 2, 1, 1): self = .lossy(nodes[0], numbers[0])
        case (_, 2, 1, 1):
            guard let kind = RecurringFault(rawValue: name), (1..<kind.period).contains(numbers[0])
            else { return nil }
            self = .recurring(kind, nodes[0], milliseconds: numbers[0])
        case (_, 1, 1, 0): self.init(name: name, node: nodes[0])
        default: return nil
        }
    }

    private init?(name: String, node: Int) {
        switch name {
        case "kill": self = .kill(node)
        case "crash": self = .crash(node)
        case "destroy": self = .destroy(node)
        case "loseshard": self = .loseShard(node)
        case "restart": self = .restart(node)
        case "pause": self = .pause(node)
        case "stall": self = .stall(node)
        case "stalldata": self = .stallData(node)
        case "longcommand": self = .longCommand(node)
        case "failflush": self = .failFlush(node)
        case "hangflush": self = .hangFlush(node)
        case "lockout": self = .lockOut(node)
        case "full": self = .full(node)
        case "hangkeys": self = .hangKeys(node)
        case "damagekeys": self = .damageKeys(node)
        case "losekeys": self = .loseKeys(node)
        case "rot": self = .rot(node)
        case "wipe": self = .wipe(node)
        case "rollback": self = .rollBack(node)
        case "loselog": self = .loseLog(node)
        case "mislead": self = .mislead(node)
        case "move": self = .move(node)
        case "join": self = .join(node)
        case "remove": self = .remove(node)
        case "auto": self = .voting(node, .auto)
        case "prefer": self = .voting(node, .prefer)
        case "never": self = .voting(node, .never)
        case "transfer": self = .transfer(node)
        case "sync", "async": self = .setDurability(node, isSync: name == "sync")
        case "gather": self = .gather(node)
        case "handover": self = .handOver(node)
        case "takeover": self = .takeOver(node)
        case "cancel": self = .cancel(node)
        default: return nil
        }
    }
}

/// `n0,n2`; a group of nobody is `-`.
private func names(_ group: UInt64) -> String {
    if group == 0 { return "-" }
    return (0..<64).filter { group >> UInt64($0) & 1 == 1 }.map { "n\($0)" }.joined(separator: ",")
}

private func node(_ text: String) -> Int? {
    guard text.first == "n", let number = Int(text.dropFirst()), (0..<64).contains(number) else {
        return nil
    }
    return number
}

private func group(_ text: String) -> UInt64? {
    if text == "-" { return 0 }
    var group: UInt64 = 0
    for name in text.split(separator: ",") {
        guard let number = node(String(name)) else { return nil }
        group |= 1 << UInt64(number)
    }
    return group
}

/// Reads what ``seconds(_:)`` writes.
private func nanoseconds(_ text: String) -> Int64? {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count <= 2, let whole = Int64(parts[0]) else { return nil }
    guard parts.count == 2 else { return whole * 1_000_000_000 }
    let digits = parts[1].prefix(9)
    guard let fraction = Int64(digits), !digits.isEmpty else { return nil }
    let scale = (0..<(9 - digits.utf8.count)).reduce(Int64(1)) { value, _ in value * 10 }
    return whole * 1_000_000_000 + fraction * scale
}

extension Fault.Action {
    static let steeringWays = [
        MigrationOptionsChange(isPaused: true), MigrationOptionsChange(isPaused: false),
        MigrationOptionsChange(cutOver: .manual), MigrationOptionsChange(cutOver: .automatic),
        MigrationOptionsChange(rateLimit: 20_000), MigrationOptionsChange(priority: 9),
    ]
}
