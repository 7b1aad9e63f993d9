package import RESPCodec

extension CommandTable {
    /// The flags of one key, as `COMMAND GETKEYSANDFLAGS` shows them.
    package func describe(access: KeyAccess, into reply: inout ReplyWriter) {
        access.describe(into: &reply)
    }

    /// The reply to `COMMAND`: a description of every top-level command.
    package func describeAll(into reply: inout ReplyWriter) {
        reply.array(topLevel.count)
        for spec in topLevel { describe(spec.id, into: &reply) }
    }

    /// One element of the replies to `COMMAND` and `COMMAND INFO`: ten fields, as in Redis 7.0.
    package func describe(_ id: CommandID, into reply: inout ReplyWriter) {
        let spec = self[id]
        let range = spec.keyRange
        reply.array(10)
        reply.bulk(text: spec.fullName)
        reply.integer(spec.arity)
        let flags = spec.hasMovableKeys ? spec.flags.union(.movableKeys) : spec.flags
        flags.describe(into: &reply)
        reply.integer(range?.first ?? 0)
        reply.integer(range?.last ?? 0)
        reply.integer(range?.step ?? 0)
        spec.categories.describe(into: &reply)
        describe(tips: spec.tips, into: &reply)
        reply.set(spec.keys.count)
        for keys in spec.keys { keys.describe(into: &reply) }
        describeSubcommands(of: id, into: &reply)
    }

    private func describe(tips: CommandTips, into reply: inout ReplyWriter) {
        reply.set(tips.memberNames.count)
        for name in tips.memberNames { reply.bulk(name) }
    }

    private func describeSubcommands(of id: CommandID, into reply: inout ReplyWriter) {
        let subcommands = subcommands(of: id)
        guard !subcommands.isEmpty else { return reply.set(0) }
        reply.array(subcommands.count)
        for spec in subcommands { describe(spec.id, into: &reply) }
    }
}

extension NamedOptions {
    fileprivate func describe(into reply: inout ReplyWriter) {
        reply.set(memberNames.count)
        for name in memberNames { reply.simple(name) }
    }
}

extension KeySpec {
    /// As in the replies to `COMMAND` and `COMMAND INFO`.
    package func describe(into reply: inout ReplyWriter) {
        reply.map(notes == nil ? 3 : 4)
        if let notes {
            reply.bulk("notes")
            reply.bulk(notes)
        }
        reply.bulk("flags")
        access.describe(into: &reply)
        reply.bulk("begin_search")
        switch start {
        case .index(let index): describe("index", [("index", index)], into: &reply)
        case .keyword(let word, let from):
            describe("keyword", word: word, [("startfrom", from)], into: &reply)
        case .unknown: describe("unknown", [], into: &reply)
        }
        reply.bulk("find_keys")
        switch extent {
        case .range(let last, let step, let limit):
            describe(
                "range", [("lastkey", last), ("keystep", step), ("limit", limit)], into: &reply)
        case .counted(let count, let first, let step):
            describe(
                "keynum", [("keynumidx", count), ("firstkey", first), ("keystep", step)],
                into: &reply)
        case .unknown: describe("unknown", [], into: &reply)
        }
    }

    private func describe(
        _ type: StaticString, word: StaticString? = nil, _ numbers: [(StaticString, Int)],
        into reply: inout ReplyWriter
    ) {
        reply.map(2)
        reply.bulk("type")
        reply.bulk(type)
        reply.bulk("spec")
        reply.map(numbers.count + (word == nil ? 0 : 1))
        if let word {
            reply.bulk("keyword")
            reply.bulk(word)
        }
        for (name, number) in numbers {
            reply.bulk(name)
            reply.integer(number)
        }
    }
}
