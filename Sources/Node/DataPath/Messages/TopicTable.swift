import EmberCluster
import Keyspace

/// The steps that are left for matching patterns. Messages that are delivered at once share them.
package struct PatternBudget: Sendable {
    /// They take about a tenth of a second.
    package static let usualSteps = 1 << 26
    /// Each message adds so many steps, so some usual patterns follow any number of messages.
    fileprivate static let stepsPerMessage = 1 << 10
    /// A pattern that fails at its first byte has still taken some time.
    fileprivate static let stepsPerPattern = 8
    /// A match makes a push, which takes about as long as so many steps.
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

/// A value for each of some topics, and the search for the topics that a message matches.
///
/// The order of the entries follows from the order of the changes alone.
package struct TopicTable<Value: Sendable>: Sendable {
    package struct Entry: Sendable {
        package let topic: Topic
        package fileprivate(set) var value: Value
    }

    /// Steps that one pattern may take beyond some for each byte of the channel. A pattern that
    /// needs more does not match, and so cannot keep messages from the other patterns.
    private static var patternStepLimit: Int { 16 << 10 }

    /// One list for each kind.
    private var lists: [[Entry]] = [[], [], []]
    private var positions: [Topic: Int] = [:]

    package init() {}

    package var isEmpty: Bool { positions.isEmpty }

    package func entries(of kind: Topic.Kind) -> [Entry] { lists[Int(kind.rawValue)] }

    package func count(of kind: Topic.Kind) -> Int { entries(of: kind).count }

    package subscript(topic: Topic) -> Value? {
        positions[topic].map { entries(of: topic.kind)[$0].value }
    }

    /// The topic must be absent.
    package mutating func insert(_ value: Value, for topic: Topic) {
        let former = positions.updateValue(count(of: topic.kind), forKey: topic)
        precondition(former == nil, "a topic of kind \(topic.kind) is inserted twice")
        lists[Int(topic.kind.rawValue)].append(Entry(topic: topic, value: value))
    }

    /// - Returns: Whether the topic was present.
    @discardableResult
    package mutating func remove(_ topic: Topic) -> Bool {
        guard let position = positions.removeValue(forKey: topic) else { return false }
        let list = Int(topic.kind.rawValue)
        let last = lists[list].removeLast()
        if position < lists[list].count {
            lists[list][position] = last
            positions[last.topic] = position
        }
        // An empty table frees its memory.
        if positions.isEmpty { self = Self() }
        return true
    }

    /// Calls `body` for the message's channel, and then for each pattern that matches it. The
    /// patterns that the budget does not reach do not match.
    ///
    /// - Returns: False if there are such patterns.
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
    /// - Returns: Whether it is the first member of the topic.
    @discardableResult
    package mutating func add<Member: Sendable>(_ member: Member, to topic: Topic) -> Bool
    where Value == [Member] {
        guard let position = positions[topic] else {
            insert([member], for: topic)
            return true
        }
        lists[Int(topic.kind.rawValue)][position].value.append(member)
        return false
    }

    /// - Returns: Whether the topic has lost its last member.
    @discardableResult
    package mutating func removeMember<Member: Sendable>(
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
