import ArchiveReplay
import ClusterEngine
package import ClusterService
import EmberCluster
import Keyspace
import RaftConsensus
import WireCodec

// What the service of one node asks another: every kind of question and answer.

extension Draw {
    mutating func questionSpecimens() -> [Specimen] {
        let asked = questions().map { Specimen("question \($0.wireBytes[0])", $0) }
        return asked + answers().map { Specimen("answer \($0.wireBytes[0])", $0) }
    }

    package mutating func questions() -> [NodeQuestion] {
        let filter = KeyFilter(
            pattern: optional { $0.bytes(0...8) },
            type: optional { ValueType.allCases[$0.int(0...5)] },
            in: optional { Database($0.slot()) })
        let window = Duration.milliseconds(int(10...60_000))
        let reading = ArchiveReading(jobID(), of: clusterID(), cuts: [], at: 5)
        return [
            .usage, .memory, .boot,
            .hotKeys(window: window, database: filter.database, order: .bytes),
            .slowCommands(
                SlowCommandQuery(
                    kind: optional { _ in .largeReply }, order: .slowest, count: int(1...200))),
            .clients(clientQuery()), .closeClients(clientFilter()),
            .revokedClients(.setUsers([user()])),
            .passwordLogins(user: "shop", list(0...2) { $0.secretHash() }),
            .keys(filter, from: scanCursor(), scanBudget()), .streamEnd(shardID()),
            .importStatus(jobID()), .archive(.run), .archive(.catchUp), .archive(.probe("a/b")),
            .archive(.pause(counter())), .archive(.mark(counter())),
            .archive(.preview(RestoreRequest(reading))), .archive(.suspect("a/b")),
            .archive(.damage), .archive(.find([SampleKey(bytes(1...20), in: filter.database)])),
            .usageHistory, .latency, .recovery(.survey), .recovery(.promise(timeline())),
            .recovery(.force(timeline(), .audit([]))),
            .exportSurvey(jobID(), countsKeys: bool()), .dataOrigin,
        ]
    }

    package mutating func answers() -> [NodeAnswer] {
        let key = KeyRates.Key(
            keyName(), slot: slot(), reads: 1.5, writes: Double(amount()), bytes: 80)
        let page = KeyPage(
            keys: list(0...2) { $0.listedKey() }, cursor: optional { $0.scanCursor() },
            budget: scanBudget())
        return [
            .usage(nodeUsage()), .memory(nodeMemory()),
            .boot(boot(), restartRisk: optional { $0.text() }),
            .hotKeys(KeyRates(commands: 4.5, bytes: 90, keys: [key])), .keys(page),
            .slowCommands(list(0...2) { $0.slowCommand() }),
            .clients(clientReport()),
            .closeClients(ClosedClients(closedCount: amount(), pendingCount: amount())),
            .revokedClients(amount()), .passwordLogins(list(0...2) { $0.amount() }),
            .streamEnd(ReplicationPosition(historyID: text(), offset: counter())),
            .importStatus(importStatus()), .archive(.done), .archive(.run(nil, trouble: text())),
            .archive(.counts(fewSlots(), ArchiveCounts())), .archive(.failed(error())),
            .archive(.counts(fewSlots(), ArchiveCounts(), replaced: [bytes(1...20)])),
            .usageHistory([UsageSample(ageMilliseconds: amount(), usage: nodeUsage())]),
            .latency(nodeLatency()), .recovery(survivorReport()),
            .exportSurvey(exportSurvey()), .dataOrigin(counter()),
        ]
    }

    private mutating func survivorReport() -> SurvivorReport {
        var report = SurvivorReport(
            of: optional { RaftID($0.counter()) },
            last: LogPosition(index: LogIndex(counter()), term: Term(counter())),
            configuration: RaftConfiguration(voters: [RaftID(1)]), nodes: list(0...3) { $0.node() })
        report.boot = boot()
        report.hearsLeader = bool()
        report.hearsSuccessor = bool()
        report.promise = optional { $0.timeline() }
        report.isPromiseDurable = bool()
        return report
    }

    private mutating func slowCommand() -> SlowCommand {
        var command = LoggedCommand()
        command.name = text()
        command.script = optional { $0.text() }
        command.key = optional { $0.bytes(0...8) }
        command.slot = optional { $0.slot() }
        command.words = list(0...2) { $0.bytes(0...8) }
        command.requestByteCount = amount()
        command.replyByteCount = amount()
        command.duration = .nanoseconds(amount())
        command.endedAt = Int64(amount())
        command.clientID = counter()
        command.clientAddress = text()
        command.clientName = text()
        command.user = text()
        return SlowCommand(command, kinds: [.slow, .largeReply], isRunning: int(0...1) == 0)
    }

    private mutating func amount() -> Int { int(0...1_000_000_000_000) }

    private mutating func clientFilter() -> ClientFilter {
        var filter = ClientFilter()
        filter.id = optional { $0.counter() }
        filter.address = optional { $0.text() }
        filter.host = optional { $0.text() }
        filter.name = optional { $0.text() }
        filter.user = optional { $0.text() }
        filter.idleMin = optional { .milliseconds($0.amount()) }
        return filter
    }

    private mutating func clientKey() -> ClientGroup.Key {
        ClientGroup.Key(host: text(), name: text(), user: text())
    }

    private mutating func clientQuery() -> ClientQuery {
        var query = ClientQuery(
            clientFilter(), groupedBy: Set(ClientQuery.Field.allCases.filter { _ in bool() }),
            order: ClientQuery.Order.allCases[int(0...5)], count: int(1...ClientQuery.countLimit))
        query.keys = list(0...2) { $0.clientKey() }
        return query
    }

    private mutating func clientReport() -> ClientReport {
        var usage = ClientUsage()
        usage.connectionCount = amount()
        usage.idleCount = amount()
        usage.commandsPerSecond = 1.5
        usage.receivedBytesPerSecond = Double(amount())
        usage.sentBytesPerSecond = Double(amount())
        usage.timeShare = 0.25
        usage.disconnectsPerSecond = 2
        usage.unreadByteCount = amount()
        usage.idleMilliseconds = amount()
        usage.ageMilliseconds = amount()
        var connection = ClientConnection(
            id: counter(), address: text(), key: clientKey(), usage: usage)
        connection.library = text()
        connection.flags = text()
        connection.lastCommand = text()
        var report = ClientReport()
        report.connectionCount = amount()
        report.connections = [connection]
        report.groups = list(0...2) { ClientGroup(key: $0.clientKey(), usage: usage) }
        return report
    }

    private mutating func scanCursor() -> ScanCursor {
        ScanCursor(
            slot(), opening: counter(), fingerprint: counter(), position: UInt32(int(0...99_999)))
    }

    private mutating func scanBudget() -> KeyScan.Budget {
        KeyScan.Budget(
            visits: int(0...KeyPage.visitLimit), keys: int(0...KeyPage.keyLimit),
            bytes: int(0...KeyPage.byteLimit), steps: amount())
    }

    private mutating func keyName() -> KeyName { KeyName(bytes(0...8), isTruncated: bool()) }

    private mutating func listedKey() -> ListedKey {
        let value = ValueDescription(type: "hash", length: amount(), memoryBytes: amount())
        return ListedKey(
            keyName(), slot: slot(), value, timeToLive: optional { Int64($0.amount()) })
    }

    private mutating func nodeMemory() -> NodeMemory {
        let limit = NodeMemory.Limit(byteCount: amount(), policy: "allkeys-lru")
        var memory = NodeMemory(byteCount: amount(), limit: limit)
        memory.ownLimit = NodeMemory.Limit(byteCount: amount())
        memory.fixedByteCount = amount()
        memory.volatileByteCount = amount()
        memory.diskRoom = optional { $0.amount() }
        return memory
    }

    private mutating func nodeUsage() -> NodeUsage {
        var linked = LinkedReplica(node())
        linked.lastEnd = text()
        linked.status = ReplicationStatus.Replica(
            node: linked.node, link: ReplicationStatus.Link.allCases[int(0...2)], offset: counter(),
            lagBytes: counter(), lag: .milliseconds(amount()), silence: .milliseconds(amount()))
        var usage = NodeUsage()
        usage.memory = nodeMemory()
        usage.commandCount = counter()
        usage.errorCount = counter()
        usage.latencyCounts = list(0...3) { $0.counter() }
        usage.clientCount = amount()
        usage.keyCount = amount()
        usage.replicas = [linked, LinkedReplica(node())]
        return usage
    }

    private mutating func nodeLatency() -> NodeLatency {
        var latency = NodeLatency()
        latency.median = .microseconds(amount())
        latency.p99 = .microseconds(amount())
        latency.longest = .microseconds(amount())
        latency.isSlow = bool()
        latency.threads = [NodeLatency.Thread("io-0", busy: 0.5)]
        latency.commands = [NodeLatency.Command("get", callsPerSecond: 2.5, timeShare: 0.25)]
        let causes = LatencyCause.Kind.allCases.map { LatencyCause($0, text(), share: 1.5) }
        latency.slowness = optional { .init(p99: .microseconds($0.amount()), causes: causes) }
        return latency
    }

    private mutating func importStatus() -> ImportStatus {
        var status = ImportStatus(keysCopied: amount())
        status.keysTotal = optional { $0.amount() }
        status.keysBehind = optional { $0.amount() }
        status.keysExpired = optional { $0.amount() }
        status.keysPerSecond = optional { $0.amount() }
        status.bytesCopied = optional { $0.amount() }
        status.nextOffset = optional { $0.amount() }
        status.percent = optional { Double($0.int(0...1_000)) / 10 }
        status.millisecondsLeft = optional { Int64($0.amount()) }
        status.trouble = optional { $0.text() }
        if bool() { status.leftOut = list(0...2) { $0.text() } }
        return status
    }
}
