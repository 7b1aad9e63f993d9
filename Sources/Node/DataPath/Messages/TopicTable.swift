import EmberCluster
import Keyspace

/// Limits the work of matching patterns. Messages that are delivered together share one budget.
package struct PatternBudget: Sendable {
    /// The default number of steps, which take about a tenth of a second.
    package static let usualSteps = 1 << 26
    /// The steps that each message adds to the budget, so that a few ordinary patterns are always
    /// matched, however many messages there are.
    fileprivate static let stepsPerMessage = 1 << 10
    /// The fixed cost of trying a pattern, even one that fails at its first byte.
    fileprivate static let stepsPerPattern = 8
    /// The cost of a match, which accounts for pushing the message to a subscriber.
    fileprivate static let stepsPerMatch = 128

    fileprivate var steps: Int
    /// Whether a message was not compared with all patterns.
    package fileprivate(set) var hasSkippedPatterns = false

    package init(steps: Int = usualSteps) { self.steps = steps }

    /// Lets `body` use at most `limit` of the steps.
    package mutating func spend<Result>(
        atMost limit: Int, _ body: (inout PatternBudget) -> Result
    ) -> Result {
        let kept = max(0, steps - limit)
        steps -= kept
        defer { steps += kept }
        return body(&self)
    }
}

/// A dictionary keyed by Pub/Sub channels and patterns, which can find those that match a message.
///
/// The order of the entries is deterministic: it depends only on the order of the changes.
///
/// The members that each subscription uses are public, because the compiler specializes only public
/// generic code in other modules.
public struct TopicTable<Value: Sendable>: Sendable {
    public struct Entry: Sendable {
        package let topic: Topic
        package fileprivate(set) var value: Value
    }

    /// The matching steps that one pattern may take, on top of a few for each byte of the channel.
    /// A pattern that needs more does not match, so it cannot use up the budget of the others.
    private static var patternStepLimit: Int { 16 << 10 }

    /// The entries, in one list each for channels, patterns and sharded channels.
    private var lists: [[Entry]] = [[], [], []]
    private var positions: [Topic: Int] = [:]

    package init() {}

    public var isEmpty: Bool { positions.isEmpty }

    public func entries(of kind: Topic.Kind) -> [Entry] { lists[Int(kind.rawValue)] }

    public func count(of kind: Topic.Kind) -> Int { entries(of: kind).count }

    public subscript(topic: Topic) -> Value? {
        positions[topic].map { entries(of: topic.kind)[$0].value }
    }

    /// Inserts a topic, which must not be in the table yet.
    public mutating func insert(_ value: Value, for topic: Topic) {
        let former = positions.updateValue(count(of: topic.kind), forKey: topic)
        precondition(former == nil, "a topic of kind \(topic.kind) is inserted twice")
        lists[Int(topic.kind.rawValue)].append(Entry(topic: topic, value: value))
    }

    /// Removes a topic, and returns whether it was present.
    @discardableResult
    public mutating func remove(_ topic: Topic) -> Bool {
        guard let position = positions.removeValue(forKey: topic) else { return false }
        let list = Int(topic.kind.rawValue)
        let last = lists[list].removeLast()
        if position < lists[list].count {
            lists[list][position] = last
            positions[last.topic] = position
        }
        // An empty table frees its memory, unless that is little and the next topic can use it.
        if positions.isEmpty, positions.capacity > 6 { self = Self() }
        return true
    }

    /// Calls `body` for the message's channel, and then for each pattern that matches it. The
    /// patterns that the budget does not reach do not match.
    ///
    /// - Returns: False if the budget ran out before all patterns were tried.
    @discardableResult
    package func forEachMatch(
        of message: Message, within budget: inout PatternBudget, _ body: (Entry) -> Void
    ) -> Bool {
        guard !isEmpty, message.channel.count <= Topic.nameByteLimit else { return true }
        let kind = message.isSharded ? Topic.Kind.shardChannel : .channel
        if let position = positions[Topic(kind, message.channel)] {
            body(entries(of: kind)[position])
        }
        guard !message.isSharded else { return true }
        budget.steps += PatternBudget.stepsPerMessage
        for entry in entries(of: .pattern) {
            guard budget.steps > 0 else {
                budget.hasSkippedPatterns = true
                return false
            }
            var matcher = GlobMatcher(steps: Self.patternStepLimit)
            if entry.topic.name.withUnsafeBytes({ matcher.matches($0, message.channel) }) {
                body(entry)
                budget.steps -= PatternBudget.stepsPerMatch
            }
            budget.steps -= PatternBudget.stepsPerPattern + matcher.stepsTaken
        }
        return true
    }
}

// MARK: Lists of members

extension TopicTable {
    /// Adds a member to a topic's list, and returns whether it is the first.
    @discardableResult
    public mutating func add<Member: Sendable>(_ member: Member, to topic: Topic) -> Bool
    where Value == [Member] {
        guard let position = positions[topic] else {
            insert([member], for: topic)
            return true
        }
        lists[Int(topic.kind.rawValue)][position].value.append(member)
        return false
    }

    /// Removes a member from a topic's list, and returns whether it was the last.
    @discardableResult
    public mutating func removeMember<Member: Sendable>(
        of topic: Topic, where isMember: (Member) -> Bool
    ) -> Bool where Value == [Member] {
        let list = Int(topic.kind.rawValue)
        guard let position = positions[topic],
            let index = lists[list][position].value.firstIndex(where: isMember)
        else { return false }
        lists[list][position].value.remove(at: index)
        return lists[list][position].value.isEmpty && remove(topic)
    }
}
