// Connections between the data of two nodes, as TCP makes them: bytes arrive in order, cut
// anywhere; buffers are full at times; a node that is cut off receives nothing.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import NodeDriver

extension World {
    // MARK: Opening

    func connectData(
        _ link: SimDataLink.Name, to target: NodeID, from node: SimNode, _ process: SimProcess
    ) {
        let end = SimDataLink.End(process: node.processID, link: link)
        let address = process.published.view.state.nodes[target]?.address
        let other = address.flatMap { network.node(at: $0, from: node.index) }
        let delay = network.drawHandshake(node.index, other ?? node.index)
        guard let other, delay < SimStream.connectTimeout,
            !network.isBlockedEitherWay(node.index, other)
        else {
            return schedule(.dataRefused(end), at: time + SimStream.connectTimeout)
        }
        schedule(.dataAccept(end, node: other), at: time + delay)
    }

    func acceptData(_ end: SimDataLink.End, at node: SimNode) {
        guard let asking = self.process(end.process), asking.wants(end.link) else { return }
        guard let process = node.process,
            process.identity.cluster == asking.identity.cluster,
            let accepted = process.accept(end.link, from: asking, at: node.clock.now(at: time))
        else { return schedule(.dataRefused(end), at: time + network.drawLatency()) }
        let listener = SimDataLink.End(process: node.processID, link: accepted)
        let link = SimDataLink(from: end, to: listener)
        network.add(link)
        asking.messageThread?.opened(link, as: .opener)
        process.messageThread?.opened(link, as: .listener)
        schedule(.dataWritable(end), at: time)
    }

    /// The open connection that a process knows by this name.
    func connection(at end: SimDataLink.End) -> (link: SimDataLink, side: SimDataLink.Side)? {
        for link in network.dataLinks[end.node] {
            let side: SimDataLink.Side = link[.opener] == end ? .opener : .listener
            if link[side] == end, !link.way(to: side).isUnread { return (link, side) }
        }
        return nil
    }

    func noteWritable(_ end: SimDataLink.End) {
        guard let process = self.process(end.process) else { return }
        switch end.link {
        case .data(let link):
            process.driver.becameWritable(link, at: nodes[end.node].clock.now(at: time))
        case .messages: process.messageThread?.requestStep()
        }
    }

    func refuseData(_ end: SimDataLink.End) {
        if let process = self.process(end.process) { noteClosed(end, "refused", process) }
    }

    private func noteClosed(_ end: SimDataLink.End, _ reason: String, _ process: SimProcess) {
        switch end.link {
        case .data(let link):
            process.driver.closed(link, reason, at: nodes[end.node].clock.now(at: time))
        case .messages(let link): process.messageThread?.closed(link)
        }
    }

    // MARK: Sending

    func transmit(_ bytes: [UInt8], on link: SimDataLink, to side: SimDataLink.Side) {
        // A connection that was reset carries nothing more.
        guard !link.way(to: side).isEnded else { return }
        network.count(bytes.count, from: link[side.other].node, to: link[side].node)
        if link.carriesStream { link.update(to: side) { $0.countEffects(in: bytes) } }
        // Segments end anywhere.
        let cut = dataRandom.chance(200) ? 1 + dataRandom.below(bytes.count) : bytes.count
        for part in [bytes[..<cut], bytes[cut...]] where !part.isEmpty {
            let arrival = time + network.drawSegmentDelay(link[side.other].node, link[side].node)
            link.update(to: side) { way in
                way.lastArrival = max(way.lastArrival, arrival)
                way.inFlight.append((way.lastArrival, Array(part)))
                way.byteCount += part.count
            }
        }
        link.update(to: side) { if $0.byteCount >= plan.connectionRoom { $0.fullCount += 1 } }
        wake(link, to: side)
    }

    private func wake(_ link: SimDataLink, to side: SimDataLink.Side, at earliest: Int64 = 0) {
        let way = link.way(to: side)
        guard !way.isWakeScheduled else { return }
        link.update(to: side) { $0.isWakeScheduled = true }
        let arrival = way.inFlight.first?.arrival ?? way.lastArrival
        schedule(.data(link, to: side), at: max(time, arrival, earliest))
    }

    /// The process closes its end. What it has sent still arrives.
    func closeData(_ link: SimDataLink, by side: SimDataLink.Side, farewell: [UInt8] = []) {
        if !farewell.isEmpty { transmit(farewell, on: link, to: side.other) }
        link.update(to: side) { $0.isUnread = true }
        let end = time + network.drawLatency()
        link.update(to: side.other) { way in
            way.isEnded = true
            way.lastArrival = max(way.lastArrival, end)
        }
        wake(link, to: side.other)
    }

    /// The process is gone. Without a witness that holds its sockets, so is a part of what it had
    /// sent. Without power its kernel is silent.
    func dropDataLinks(of node: SimNode, isSilent: Bool) {
        for link in network.dataLinks[node.index] {
            guard let side = link.side(of: node) else { continue }
            let isHeld = !isSilent && plan.hasWitness && side == .listener && link.carriesStream
            if dataRandom.chance(500), !isHeld {
                link.update(to: side.other) { $0.drop(at: time) }
            }
            // The replica is slow to take the last effects, so the leader's request overtakes them.
            if isHeld { link.update(to: .opener) { $0.delay(until: time + 30_000_000) } }
            link.isSilent = isSilent
            if isSilent {
                link.update(to: side) { $0.isUnread = true }
            } else {
                closeData(link, by: side)
            }
        }
    }

    /// Somebody between the two resets the connection.
    func resetDataLinks(between first: Int, and second: Int) {
        for link in network.dataLinks[first] {
            let ends = [link[.opener].node, link[.listener].node]
            guard ends == [first, second] || ends == [second, first] else { continue }
            for side in [SimDataLink.Side.opener, .listener] {
                link.update(to: side) { way in
                    way.drop(at: time)
                    way.isEnded = true
                }
                wake(link, to: side)
            }
        }
    }

    // MARK: Receiving

    func setReading(_ isReading: Bool, _ link: SimDataLink, at side: SimDataLink.Side) {
        guard link.way(to: side).isHeld == isReading else { return }
        link.update(to: side) { $0.isHeld = !isReading }
        if isReading { wake(link, to: side) }
    }

    /// Bytes are due at one side, or the end of the connection.
    func deliver(_ link: SimDataLink, to side: SimDataLink.Side) {
        link.update(to: side) { $0.isWakeScheduled = false }
        let end = link[side]
        let sender = link[side.other]
        let node = nodes[end.node]
        let isOff = link.isSilent && node.process == nil
        if isOff || network.isBlocked(sender.node, end.node) {
            return retransmit(link, to: side)
        }
        link.update(to: side) { $0.blockedSince = nil }
        guard let process = self.process(end.process) else {
            // The kernel knows of no such connection.
            if !link.way(to: side).isUnread { link.update(to: side) { $0.isUnread = true } }
            return reset(link, for: side.other)
        }
        guard !link.way(to: side).isUnread else { return reset(link, for: side.other) }
        guard !link.way(to: side).isHeld else { return }
        let wasFull = link.way(to: side).byteCount >= plan.connectionRoom
        let bytes = link.update(to: side) { $0.take(until: time) }
        if wasFull { schedule(.dataWritable(sender), at: time) }
        if !bytes.isEmpty { receive(bytes, on: end.link, at: node, process) }
        let way = link.way(to: side)
        if way.isEnded, way.inFlight.isEmpty, way.lastArrival <= time {
            link.update(to: side) { $0.isUnread = true }
            noteClosed(end, "closed", process)
        } else if way.isEnded || !way.inFlight.isEmpty {
            wake(link, to: side)
        }
    }

    private func receive(
        _ bytes: [UInt8], on link: SimDataLink.Name, at node: SimNode, _ process: SimProcess
    ) {
        switch link {
        case .data(let link):
            process.driver.receive(bytes, on: link, at: node.clock.now(at: time))
            for checker in checkers { checker.moved(node, in: self) }
        case .messages(let link): process.messageThread?.receive(bytes, on: link)
        }
    }

    /// The writer learns that nobody reads.
    private func reset(_ link: SimDataLink, for side: SimDataLink.Side) {
        guard !link.way(to: side).isEnded else { return }
        link.update(to: side) { way in
            way.drop(at: time)
            way.isEnded = true
        }
        wake(link, to: side, at: time + network.drawLatency())
    }

    private func retransmit(_ link: SimDataLink, to side: SimDataLink.Side) {
        let since = link.way(to: side).blockedSince ?? time
        link.update(to: side) {
            $0.blockedSince = since
            $0.disturbedAt = time
        }
        if time - since >= SimDataLink.userTimeout {
            link.update(to: side) { $0.isUnread = true }
            return reset(link, for: side.other)
        }
        // Twice as late each time.
        wake(link, to: side, at: time + max(200_000_000, time - since))
    }
}

extension SimProcess {
    fileprivate func wants(_ link: SimDataLink.Name) -> Bool {
        switch link {
        case .data(let link): driver.wants(link)
        case .messages(let link): messageThread?.wants(link) == true
        }
    }

    /// - Returns: This process' name for the link; nil if it refuses it.
    fileprivate func accept(
        _ link: SimDataLink.Name, from opener: SimProcess, at now: Instant
    ) -> SimDataLink.Name? {
        switch link {
        case .data(let link): driver.accept(link.kind, at: now).map { .data($0) }
        case .messages:
            messageThread?.relay.accept(from: opener.identity.node).map { .messages($0) }
        }
    }
}

extension SimDataLink.Way {
    fileprivate mutating func drop(at time: Int64) {
        inFlight = []
        byteCount = 0
        disturbedAt = time
    }

    fileprivate mutating func delay(until time: Int64) {
        for index in inFlight.indices {
            inFlight[index].arrival = max(inFlight[index].arrival, time)
        }
        lastArrival = inFlight.last?.arrival ?? lastArrival
    }

    fileprivate mutating func take(until time: Int64) -> [UInt8] {
        let count = inFlight.firstIndex { $0.arrival > time } ?? inFlight.count
        let bytes = inFlight[..<count].flatMap(\.bytes)
        inFlight.removeFirst(count)
        byteCount -= bytes.count
        return bytes
    }
}
