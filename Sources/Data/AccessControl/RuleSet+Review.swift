// Finds the likely mistakes in a set of rules. Plans warn of them.

import Keyspace

extension RuleSet {
    /// Client libraries send these to find the node of a key. The server has their rows.
    private static let discovery = [
        CommandSpec("slots", 2, [], .slow, in: "cluster"),
        CommandSpec("command", -1, [], [.slow, .connection]),
    ]
    private static let flushes = CommandTable.standard.all.filter {
        ["flushall", "flushdb"].contains($0.fullName)
    }

    /// Whether the rules give keys, but not the commands with which a client finds their nodes.
    package var lacksDiscovery: Bool {
        ([root] + selectors).contains { !$0.keyRules.isEmpty } && !Self.discovery.allSatisfy(allows)
    }

    /// Whether the rules allow a command that removes all keys. No key pattern restricts it.
    package var erasesAllKeys: Bool { Self.flushes.contains(where: allows) }

    private func allows(_ spec: CommandSpec) -> Bool {
        ([root] + selectors).contains { selector in
            selector.commands.last { $0.covers(spec) }?.allows ?? selector.allowsAllCommands
        }
    }
}

extension Selector.CommandRule {
    /// Whether the rule decides about the command, or about one of its first arguments.
    fileprivate func covers(_ spec: CommandSpec) -> Bool {
        let name = subject.text
        if name.hasPrefix("@") {
            return CommandNames.category(String(name.dropFirst()), contains: spec)
        }
        return name == spec.fullName || name == spec.container?.description
            || allows && name.hasPrefix(spec.fullName + "|")
    }
}
