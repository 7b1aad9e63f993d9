// An answer is one byte for the kind of its question (`NodeQuestion+Wire.swift`), and then its
// value. A node that cannot answer sends the bus's refusal message instead.

import ArchiveReplay
import ClusterEngine
package import EmberCluster
import KeyImport
import Keyspace
package import WireCodec

extension NodeAnswer: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .usage(let usage):
            writer.kind(0, usage)
            writer.tagged(1, usage.loading)
        case .latency(let latency): writer.kind(20, latency)
        case .memory(let memory): writer.kind(1, memory)
        case .boot(let boot, let restartRisk):
            writer.kind(2, boot)
            writer.optionalShortText(restartRisk)
        case .hotKeys(let rates): writer.kind(3, rates)
        case .slowCommands(let commands):
            writer.uint8(23)
            writer.list(commands)
        case .keys(let page): writer.kind(4, page)
        case .clients(let report): writer.kind(21, report)
        case .closeClients(let closed): writer.kind(22, closed)
        case .revokedClients(let count):
            writer.uint8(24)
            writer.amount(count)
        case .passwordLogins(let counts):
            writer.uint8(25)
            writer.list(counts) { $0.amount($1) }
        case .streamEnd(let position): writer.kind(5, position)
        case .importStatus(let status): writer.kind(6, status)
        case .archive(let answer): writer.kind(7, answer)
        case .recovery(let report): writer.kind(30, report)
        case .exportSurvey(let survey): writer.kind(31, survey)
        case .dataOrigin(let origin):
            writer.uint8(32)
            writer.varint(origin)
        case .usageHistory(let samples):
            writer.uint8(8)
            writer.list(samples)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("answer") {
        case 0:
            var usage: NodeUsage = try reader.value()
            usage.loading = try reader.tagged(1, "loading")
            self = .usage(usage)
        case 20: self = .latency(try reader.value())
        case 1: self = .memory(try reader.value())
        case 2:
            self = .boot(try reader.value(), restartRisk: try reader.optionalShortText("risk"))
        case 3: self = .hotKeys(try reader.value())
        case 23:
            self = .slowCommands(
                try reader.list(
                    "commands", limit: SlowCommandQuery.countLimit, elementByteCountMin: 15))
        case 4: self = .keys(try reader.value())
        case 5: self = .streamEnd(try reader.value())
        case 6: self = .importStatus(try reader.value())
        case 7: self = .archive(try reader.value())
        case 8: self = .usageHistory(try reader.list("samples", limit: UsageSample.countLimit))
        case 30: self = .recovery(try reader.value())
        case 31: self = .exportSurvey(try reader.value())
        case 32: self = .dataOrigin(try reader.counter("origin"))
        case 21: self = .clients(try reader.value())
        case 22: self = .closeClients(try reader.value())
        case 24: self = .revokedClients(try reader.amount("connections"))
        case 25:
            var counts: [Int] = []
            for _ in 0..<(try reader.count("passwords", limit: User.passwordLimit)) {
                counts.append(try reader.amount("connections"))
            }
            self = .passwordLogins(counts)
        case let kind: throw reader.error("answer", .unknownKind(UInt64(kind)))
        }
    }
}

// MARK: Usage

extension LoadProgress: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(loadedByteCount)
        writer.amount(totalByteCount)
        writer.amount(elapsedMilliseconds)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let loaded = try reader.amount("loaded bytes")
        let total = try reader.amount("total bytes")
        guard loaded <= total else {
            throw reader.error("loaded bytes", .malformed("more than the total"))
        }
        self.init(
            loadedByteCount: loaded, totalByteCount: total,
            elapsedMilliseconds: try reader.amount("elapsed time"))
    }
}

extension NodeUsage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(memory)
        writer.varint(commandCount)
        writer.varint(errorCount)
        writer.list(latencyCounts) { $0.varint($1) }
        writer.amount(clientCount)
        writer.amount(keyCount)
        writer.list(replicas)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        memory = try reader.value()
        commandCount = try reader.counter("commands")
        errorCount = try reader.counter("errors")
        for _ in 0..<(try reader.count("buckets", limit: AnswerLimit.bucketCount)) {
            latencyCounts.append(try reader.counter("bucket"))
        }
        clientCount = try reader.amount("clients")
        keyCount = try reader.amount("keys")
        replicas = try reader.list(
            "replicas", limit: ClusterState.nodeLimit, elementByteCountMin: 22)
    }
}

extension UsageSample: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(ageMilliseconds)
        writer.value(usage)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(ageMilliseconds: try reader.amount("age"), usage: try reader.value())
    }
}

extension NodeMemory: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(byteCount)
        writer.value(limit)
        writer.value(ownLimit)
        writer.amount(fixedByteCount)
        writer.amount(volatileByteCount)
        writer.optionalAmount(diskRoom)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(byteCount: try reader.amount("bytes"), limit: try reader.value())
        ownLimit = try reader.value()
        fixedByteCount = try reader.amount("fixed bytes")
        volatileByteCount = try reader.amount("volatile bytes")
        diskRoom = try reader.optionalAmount("disk room")
    }
}

extension NodeMemory.Limit: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(byteCount, limit: .max)
        writer.shortText(policy)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            byteCount: try reader.number("memory limit", limit: .max),
            policy: try reader.shortText("policy"))
    }
}

extension LinkedReplica: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(node)
        writer.optionalShortText(lastEnd)
        writer.bool(status != nil)
        guard let status else { return }
        writer.shortText(status.link.rawValue)
        writer.varint(status.offset)
        writer.varint(status.lagBytes)
        writer.amount(Int(status.lag.wholeMilliseconds))
        writer.amount(Int(status.silence.wholeMilliseconds))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: NodeID.self))
        lastEnd = try reader.optionalShortText("last end")
        guard try reader.bool("has link") else { return }
        guard let link = ReplicationStatus.Link(rawValue: try reader.shortText("link")) else {
            throw reader.error("link", .malformed("an unknown state"))
        }
        status = ReplicationStatus.Replica(
            node: node, link: link, offset: try reader.counter("offset"),
            lagBytes: try reader.counter("lag bytes"),
            lag: .milliseconds(try reader.number("lag", limit: AnswerLimit.milliseconds)),
            silence: .milliseconds(try reader.number("silence", limit: AnswerLimit.milliseconds)))
    }
}

// MARK: Keys

extension KeyName: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.counted(bytes)
        writer.bool(isTruncated)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let name = try reader.counted("name", limit: ListedKey.nameByteLimit)
        self.init(name, isTruncated: try reader.bool("is truncated"))
        guard bytes.count == name.count else {
            throw reader.error("name", .malformed("the key name ends with an incomplete character"))
        }
    }
}

extension KeyRates: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.real(commands)
        writer.real(bytes)
        writer.list(keys)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            commands: try reader.real("commands"), bytes: try reader.real("bytes"),
            keys: try reader.list("keys", limit: Self.keyLimit, elementByteCountMin: 16))
    }
}

extension KeyRates.Key: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(name)
        writer.value(slot)
        writer.real(reads)
        writer.real(writes)
        writer.real(bytes)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.value(), slot: try reader.value(), reads: try reader.real("reads"),
            writes: try reader.real("writes"), bytes: try reader.real("bytes"))
    }
}

extension KeyPage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(keys)
        writer.optional(cursor)
        writer.value(budget)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        // Keys with the same hash share a cursor, so a page may have a few keys too many.
        self.init(
            keys: try reader.list("keys", limit: 2 * Self.keyLimit, elementByteCountMin: 7),
            cursor: try reader.optional("cursor"), budget: try reader.value())
    }
}

extension ListedKey: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(name)
        writer.value(slot)
        writer.shortText(value.type)
        writer.amount(value.length)
        writer.amount(value.memoryBytes)
        writer.optionalTime(timeToLive)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let name: KeyName = try reader.value()
        let slot: HashSlot = try reader.value()
        let value = ValueDescription(
            type: try reader.shortText("type"), length: try reader.amount("length"),
            memoryBytes: try reader.amount("memory"))
        self.init(name, slot: slot, value, timeToLive: try reader.optionalTime("time to live"))
    }
}

// MARK: Streams and imports

extension ReplicationPosition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.shortText(historyID)
        writer.varint(offset)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(historyID: try reader.shortText("history"), offset: try reader.counter("offset"))
    }
}

extension ImportStatus: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(keysCopied)
        writer.optionalAmount(keysTotal)
        writer.optionalAmount(keysBehind)
        writer.optionalAmount(keysExpired)
        writer.optionalAmount(keysPerSecond)
        writer.optionalAmount(bytesCopied)
        writer.optionalAmount(nextOffset)
        writer.bool(percent != nil)
        if let percent { writer.real(percent) }
        writer.optionalTime(millisecondsLeft)
        writer.optionalShortText(trouble)
        writer.bool(leftOut != nil)
        guard let leftOut else { return }
        writer.list(Array(leftOut.prefix(AnswerLimit.leftOutCount))) { $0.shortText($1) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(keysCopied: try reader.amount("keys copied"))
        keysTotal = try reader.optionalAmount("keys total")
        keysBehind = try reader.optionalAmount("keys behind")
        keysExpired = try reader.optionalAmount("keys expired")
        keysPerSecond = try reader.optionalAmount("keys per second")
        bytesCopied = try reader.optionalAmount("bytes copied")
        nextOffset = try reader.optionalAmount("next offset")
        if try reader.bool("has percent") { percent = try reader.real("percent", limit: 100) }
        millisecondsLeft = try reader.optionalTime("time left")
        trouble = try reader.optionalShortText("trouble")
        guard try reader.bool("has left out") else { return }
        var texts: [String] = []
        for _ in 0..<(try reader.count("left out", limit: AnswerLimit.leftOutCount)) {
            texts.append(try reader.shortText("left out"))
        }
        leftOut = texts
    }
}
