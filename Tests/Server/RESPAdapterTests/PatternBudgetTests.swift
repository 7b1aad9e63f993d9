import DataPath
import Testing

@Suite struct PatternBudgetTests {
    /// The names of the topics that 100 messages on one channel reach within one budget.
    private func matches(of patterns: [String], within budget: inout PatternBudget) -> [String] {
        let channel = Array("channel".utf8)
        var table = TopicTable<String>()
        table.insert("channel", for: Topic(.channel, channel))
        for pattern in patterns { table.insert(pattern, for: Topic(.pattern, pattern.utf8)) }
        var names: [String] = []
        channel.withUnsafeBytes { channel in
            let message = Message(channel, on: channel, isSharded: false)
            for _ in 0..<100 {
                table.forEachMatch(of: message, within: &budget) { names.append($0.value) }
            }
        }
        return names
    }

    @Test func `costly patterns use up the budget of all messages, and channels go on`() {
        var budget = PatternBudget(steps: 1 << 14)
        let names = matches(
            of: ["*[\(String(repeating: "b", count: 1_000))]", "*"], within: &budget)
        #expect(budget.hasSkippedPatterns)
        #expect(names.count { $0 == "channel" } == 100)
        #expect(names.count { $0 == "*" } < 10)
    }

    @Test func `a part of a budget leaves the rest for later`() {
        var budget = PatternBudget(steps: 3 << 18)
        let patterns = ["*[\(String(repeating: "b", count: 1_000))]", "*"]
        let counts = (0..<5).map { _ in
            budget.spend(atMost: 1 << 18) { matches(of: patterns, within: &$0).count { $0 == "*" } }
        }
        #expect(counts.map { (20..<100).contains($0) } == [true, true, true, false, false])
    }

    @Test func `patterns that fail at their first byte use up the budget too`() {
        var budget = PatternBudget(steps: 0)
        _ = matches(of: (0..<1_000).map { "x\($0)" }, within: &budget)
        #expect(budget.hasSkippedPatterns)
    }

    @Test func `usual patterns follow any number of messages`() {
        var budget = PatternBudget(steps: 0)
        let names = matches(of: ["other*", "ch*l", "*"], within: &budget)
        #expect(!budget.hasSkippedPatterns)
        #expect(names.count == 300)
    }
}
