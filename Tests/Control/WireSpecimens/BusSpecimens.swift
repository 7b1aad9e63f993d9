import EmberCluster
import GossipProtocol
import RaftConsensus
package import WireCodec

// What nodes say to each other: every kind of message, request and reply.

extension Draw {
    package mutating func identity() -> PeerIdentity {
        var identity = PeerIdentity(
            node: node(), cluster: clusterID(), boot: boot(), address: address(),
            level: level().number)
        identity.restartWait = .milliseconds(int(0...PeerIdentity.restartWaitLimit))
        identity.timeline = timeline()
        return identity
    }

    mutating func timeline() -> Timeline {
        bool() ? .original : Timeline(after: .original, replacing: [], id: counter())
    }

    package mutating func introduction() -> Introduction {
        var introduction = Introduction(
            identity: identity(), intent: [.meet, .invite, .confirm][int(0...2)],
            nodeCount: UInt32.random(in: .min ... .max, using: &generator), slots: fewSlots(),
            sealedFor: optional { $0.clusterID() }, canAdmit: bool(), isInviting: bool(),
            others: list(0...Introduction.otherLimit) { $0.address() })
        introduction.credentials = bool() ? generator.next() : 0
        if bool() {
            introduction.isClosedByFile = true
            introduction.functions = generator.next()
        }
        if introduction.functions % 2 == 1 { introduction.keyspace = .databases }
        return introduction
    }

    package mutating func requests() -> [(String, BusRequest)] {
        let lease = LeaseRequest(
            shard: shardID(), epoch: ShardEpoch(rawValue: counter()),
            place: process().place, applied: counter(), offset: bool() ? counter() : 0,
            outage: bool() ? .diskFull : nil)
        return [
            ("introduce", .introduce(introduction())),
            ("join", .join(admission(), into: clusterID())),
            ("propose", .propose(command())), ("read index", .readIndex), ("lease", .lease(lease)),
            ("standing", .standing), ("transfer", .transfer(to: optional { $0.node() })),
            ("topology", .topology(topologyRequest())), ("twin", .findClone(of: node(), boot())),
            ("report", .report), ("health", .health(healthReport())),
            ("formation", .formation(formationStatus(), joining: optional { $0.clusterID() })),
            ("settle", .quiesce(quiesceRequest(), Term(3))),
            ("resume", .resume(shardID(), Term(3))),
            ("inquire moves", .query(.moves)), ("inquire room", .query(.room)),
            ("forward", .forward(.client(forwardedRequest()))),
            ("question", .forward(.question(bytes(0...40), to: node()))),
            ("statistics", .query(.statistics)),
            ("drain", .query(.drain(slot(), opening: counter()))),
            ("catch up", .catchUp(counter())), ("preview", .query(.preview(keyJobRequest()))),
            ("loading", .loading(byteCount: counter())),
            ("pending impairments", .pendingImpairments(list(0...2) { $0.impairment() })),
        ] + SlotMeasure.allCases.map { ("weigh \($0)", .query(.weights($0))) }
    }

    private mutating func fields() -> [ForwardedField] {
        list(0...2) { ForwardedField($0.text(), $0.bytes(0...8)) }
    }

    private mutating func forwardedRequest() -> ForwardedRequest {
        ForwardedRequest(
            to: node(), operation: text(), path: text(), parameters: fields(), query: fields(),
            headers: fields())
    }

    private mutating func slotStatistics() -> SlotStatistics {
        SlotStatistics(
            slot: slot(),
            load: SlotLoad(
                keyCount: int(0...1_000), memoryBytes: int(0...1 << 40), receivedBytes: counter(),
                sentBytes: counter(), bytesPerSecond: counter()))
    }

    private mutating func nodeReport() -> NodeReport {
        var report = NodeReport()
        report.release = "0.4.0"
        report.zone = "zone-\(int(0...9))"
        report.wallTime = Int64(counter())
        report.failures = list(0...2) {
            NodeReport.Failure(check: "memory", message: "full", since: Int64($0.counter()))
        }
        report.leaseRisk = optional {
            LeaseRisk(lease: .seconds(2), stall: .milliseconds($0.int(1...9_000)), roundTrip: nil)
        }
        report.syncPersistence = optional { PersistenceMode.allCases[$0.int(0...2)] }
        report.leaseLengthMin = report.leaseRisk?.stall
        return report
    }

    private mutating func quiesceRequest() -> QuiesceRequest {
        QuiesceRequest(
            shard: shardID(), primarySince: counter(), target: optional { $0.counter() })
    }

    private mutating func moveStatus() -> MoveStatus {
        var move = MoveStatus(of: jobID(), from: shardID(), to: shardID())
        move.phase = MoveStatus.Phase.allCases.randomElement(using: &generator)!
        move.copiedBytes = counter()
        move.remainingBytes = counter()
        move.backlogBytes = counter()
        move.pauseCount = counter()
        move.pausedMilliseconds = counter()
        move.retryCount = counter()
        move.bytesPerSecond = optional { $0.counter() }
        return move
    }

    private mutating func slotWeights() -> SlotWeights {
        var weights = SlotWeights()
        for slot in fewSlots().slots { weights[slot] = min(counter(), SlotWeights.limit) }
        return weights
    }

    private mutating func quiescedMember() -> QuiescedMember {
        QuiescedMember(
            request: quiesceRequest(), place: process().place,
            report: StreamReport(
                position: optional { StreamPosition(history: $0.counter(), offset: $0.counter()) },
                isComplete: bool(), primaryOffset: counter(), isRecovered: bool(),
                keptBoot: bool() ? process().boot : .none,
                freshness: optional {
                    Freshness(ageMilliseconds: $0.counter(), generationDigest: $0.counter())
                }))
    }

    package mutating func nodeStanding() -> NodeStanding {
        NodeStanding(
            leader: optional { $0.raftID() }, term: Term(counter()), applied: LogIndex(counter()),
            hint: hint())
    }

    private mutating func position() -> LogPosition {
        LogPosition(index: LogIndex(counter()), term: Term(counter()))
    }

    private mutating func topologyRequest() -> TopologyRequest {
        TopologyRequest(
            committed: LogIndex(counter()), last: position(),
            state: optional { draw in
                StatePosition(index: LogIndex(draw.counter()), offset: draw.counter())
            })
    }

    private mutating func topologyReply(_ content: TopologyReply.Content) -> BusReply {
        .topology(TopologyReply(standing: nodeStanding(), content: content))
    }

    package mutating func replies() -> [(String, BusReply)] {
        let response = ForwardedReply(
            status: int(200...599), headers: fields(), body: bytes(0...40))
        let acceptance = JoinAcceptance(
            node: node(), cluster: clusterID(), raftID: raftID(), revision: counter(),
            nonce: generator.next())
        return [
            ("introduced", .introduced(introduction())), ("joined", .joined(acceptance)),
            ("read index", .readIndex(counter())),
            ("leased", .leased(nodeStanding(), for: leaseLength())),
            ("standing", .standing(nodeStanding())),
            ("superseded", .superseded(by: boot())), ("no twin", .clone(.unknown)),
            ("perhaps a twin", .clone(.unsure)), ("heard a twin", .clone(.heard)),
            ("twin", .clone(.alive(boot(), at: address()))),
            ("report", .report(nodeReport())),
            ("formation", .formation(formationStatus(), enrollment())),
            ("withdrawn", .withdrawn(nonce: generator.next())),
            ("settled", .quiesced(quiescedMember())),
            ("room", .queried(.rooms([MemoryRoom(of: shardID(), byteCount: counter())]))),
            ("weighed", .queried(.weights(slotWeights()))),
            ("moves", .queried(.moves([moveStatus(), moveStatus()]))),
            ("drain unknown", .queried(.drain(.unknown))), ("keys", .queried(.drain(.hasKeys))),
            ("drained", .queried(.drain(.drained(primarySince: counter())))),
            ("handing over", .handingOver(to: raftID(), from: Term(counter()))),
            (
                "topology entries",
                topologyReply(
                    .entries(
                        after: position(),
                        list(0...2) { draw in
                            RaftEntry(
                                index: LogIndex(draw.counter()), term: Term(draw.counter()),
                                payload: .command(draw.command()), byteCount: 9)
                        }))
            ),
            ("topology state", topologyReply(.state(chunk()))),
            ("caught up", .caughtUp),
            ("refused", .refused(error())),
            ("preview", .queried(.preview(keyJobPreview()))),
            ("statistics", .queried(.statistics([slotStatistics(), slotStatistics()]))),
            ("forwarded", .forwarded(.client(response))),
            ("answer", .forwarded(.answer(bytes(0...40)))),
        ] + outcomes().map { ("proposed", .proposed($0, at: counter())) }
    }

    package mutating func busMessages() -> [(String, BusMessage)] {
        let entry = RaftEntry<ClusterCommand>(
            index: LogIndex(7), term: Term(2), payload: .command(command()), byteCount: 9)
        let append = AppendRequest(
            previousIndex: LogIndex(6), previousTerm: Term(2), entries: [entry],
            commit: LogIndex(6), round: counter())
        let raft = RaftMessage<ClusterCommand>(term: Term(2), body: .append(append))
        let plain: [(String, BusMessage)] = [
            ("hello", .hello(identity())), ("raft", .raft(from: raftID(), to: raftID(), raft)),
            ("gossip sync", .gossipSync(syncs()[1].1)),
            ("stream ping", .streamPing(generator.next())),
            ("stream pong", .streamPong(generator.next())), ("removed", .removed(counter())),
            ("relay", .relay(.request(id: counter(), .standing), to: address())),
            ("relayed", .relayed(.reply(id: counter(), .caughtUp), from: identity())),
        ]
        return plain
            + requests().map { ("request \($0)", .request(id: generator.next(), $1)) }
            + replies().map { ("reply \($0)", .reply(id: generator.next(), $1)) }
    }
}
