// Streams as the runtime's bus uses them: one TCP connection a direction, a hello first, frames in
// order. What was queued for a broken connection is lost, and the engine is notified.

import ClusterEngine
import EmberCluster
import WireCodec

extension World {
    // MARK: Sending

    func send(_ message: BusMessage, from node: SimNode, to address: NodeAddress) {
        guard let process = node.process else { return }
        let cluster = process.identity.cluster
        guard let frame = BusFrame.bytes(kind: message.frameKind, cluster: cluster, message)
        else { return }
        counters.messages += 1
        let stream = process.stream(to: address, for: message.frameKind)
        switch stream.state {
        case .open(let link): transmit(frame, on: link)
        case .connecting: stream.queue.append(frame)
        case .resting(let until) where until > time: return
        case .idle, .resting:
            stream.queue.append(frame)
            connect(stream, of: node)
        }
    }

    private func connect(_ stream: SimStream, of node: SimNode) {
        guard let target = network.node(at: stream.address, from: node.index) else {
            return schedule(.connected(stream, nil), for: node, at: time + SimStream.connectTimeout)
        }
        let link = SimLink(
            from: node.index, to: target, at: stream.address.busPort, fromBootCount: node.bootCount)
        stream.state = .connecting(link)
        let isBlocked = network.isBlockedEitherWay(node.index, target)
        let delay = isBlocked ? SimStream.connectTimeout : network.drawHandshake(node.index, target)
        let isRefused = isBlocked || delay > SimStream.connectTimeout
        schedule(
            .connected(stream, isRefused ? nil : link), for: node,
            at: time + min(delay, SimStream.connectTimeout))
    }

    /// The attempt has ended: with a connection, or without.
    func finishConnecting(_ stream: SimStream, _ link: SimLink?, of node: SimNode) {
        guard let process = node.process, !stream.isClosed, case .connecting = stream.state else {
            return
        }
        guard let link, nodes[link.to].process != nil else { return broke(stream, of: node) }
        link.toBootCount = nodes[link.to].bootCount
        link.reader = BusStreamReader(level: nodes[link.to].highestLevel.number)
        stream.state = .open(link)
        stream.openedAt = time
        network.add(link)
        transmit(process.engine.peerIdentity.greeting, on: link)
        for frame in stream.queue { transmit(frame, on: link) }
        stream.queue = []
    }

    private func transmit(_ frame: [UInt8], on link: SimLink) {
        guard !link.isBroken, !giveUp(link) else { return }
        network.count(frame.count, from: link.from, to: link.to)
        let arrival = max(link.lastArrival, time + network.drawSegmentDelay(link.from, link.to))
        link.lastArrival = arrival
        for arriving in attacker?.frames(replacing: frame) ?? [frame] {
            link.inFlight.append((arrival, arriving))
        }
        if let next = link.inFlight.first { wake(link, at: next.arrival) }
    }

    /// Ends all loss. A segment that was lost before arrives after one more retransmission, because
    /// its drawn delay could exceed the bounds of liveness.
    func healNetwork() {
        guard !network.isHealed else { return }
        network.isHealed = true
        ambushes.ofMoves = []
        let limit = time + plan.network.retransmission
        for link in network.links where !link.isBroken && link.lastArrival > limit {
            link.lastArrival = limit
            for position in link.inFlight.indices {
                link.inFlight[position].arrival = min(link.inFlight[position].arrival, limit)
            }
            // The wake-up that is set may come too late; that one will find nothing to do.
            link.isWakeScheduled = false
            if let next = link.inFlight.first { wake(link, at: next.arrival) }
        }
    }

    private func wake(_ link: SimLink, at arrival: Int64) {
        guard !link.isWakeScheduled else { return }
        link.isWakeScheduled = true
        schedule(.link(link), at: max(time, arrival))
    }

    // MARK: Receiving

    /// The frame at the head of a connection is due.
    func advance(_ link: SimLink) {
        link.isWakeScheduled = false
        guard !link.isBroken else { return }
        let node = nodes[link.to]
        guard node.process != nil, node.bootCount == link.toBootCount else { return end(link) }
        if network.isBlocked(link.from, link.to) { return retransmit(link) }
        link.backoff = 200_000_000
        if network.isBlocked(link.to, link.from) {
            // The data arrives, but its acknowledgement is lost.
            link.unacknowledgedSince = link.unacknowledgedSince ?? time
        } else {
            link.unacknowledgedSince = nil
        }
        if node.isPaused { return node.backlog.append(.link(link)) }
        var position = 0
        while position < link.inFlight.count, link.inFlight[position].arrival <= time {
            let frame = link.inFlight[position].frame
            position += 1
            receive(frame, on: link, at: node)
            if link.isBroken { return }
        }
        link.inFlight.removeFirst(position)
        link.endIfDrained()
        if let next = link.inFlight.first { wake(link, at: next.arrival) }
    }

    private func retransmit(_ link: SimLink) {
        let since = link.unacknowledgedSince ?? time
        link.unacknowledgedSince = since
        if giveUp(link) { return }
        let next = time + link.backoff + network.random.exponential(mean: 1_000_000)
        // The maximum is two minutes, as in Linux (RFC 6298, section 2.5).
        link.backoff = min(link.backoff * 2, 120_000_000_000)
        wake(link, at: min(next, since + SimLink.userTimeout))
    }

    /// The sender's kernel ends a connection on which nothing was acknowledged for too long.
    private func giveUp(_ link: SimLink) -> Bool {
        guard let since = link.unacknowledgedSince else { return false }
        guard network.isBlockedEitherWay(link.from, link.to) else {
            link.unacknowledgedSince = nil
            return false
        }
        guard time >= since + SimLink.userTimeout else { return false }
        link.isGivenUp = true
        link.isBroken = true
        link.inFlight = []
        schedule(.linkEnded(link), at: time)
        return true
    }

    /// As `BusStreamHandler`: the first message names the sender; anything unreadable ends the
    /// connection.
    private func receive(_ frame: [UInt8], on link: SimLink, at node: SimNode) {
        link.reader.receive(frame)
        do throws(WireError) {
            while let process = node.process,
                let event = try link.reader.next(in: process.identity.cluster)
            {
                switch event {
                case .greeting(let peer):
                    if peer.cluster == process.identity.cluster {
                        process.wakeStreams(to: peer.address)
                    }
                case .skipped, .data: counters.refusals += 1
                case .message(let message, let peer):
                    receive(message, from: peer, on: link, at: node)
                }
            }
        } catch {
            counters.refusals += 1
            trace(.refusal, node, 0) { "refused a frame of n\(link.from): \(error)" }
            for checker in checkers { checker.refused(error, by: node, in: self) }
            end(link)
        }
    }

    private func receive(
        _ message: BusMessage, from peer: PeerIdentity, on link: SimLink, at node: SimNode
    ) {
        trace(.frame, node, UInt64(link.from)) { "from n\(link.from): \(message)" }
        for checker in checkers { checker.received(message, from: peer, by: node, in: self) }
        guard let process = node.process else { return }
        let isTurnDue = process.engine.receive(message, from: peer, at: node.clock.now(at: time))
        counters.steps += 1
        if isTurnDue { takeTurnSoon(of: node, process) }
    }

    // MARK: Ending

    /// The connection is gone; the sender learns of it as soon as a packet can reach it.
    func end(_ link: SimLink) {
        guard !link.isBroken else { return }
        link.isBroken = true
        link.inFlight = []
        schedule(.linkEnded(link), at: time + network.drawLatency())
    }

    func reportEnd(of link: SimLink) {
        if !link.isGivenUp, network.isBlocked(link.to, link.from) {
            return schedule(.linkEnded(link), at: time + 500_000_000)
        }
        let node = nodes[link.from]
        guard !link.isReported, let process = node.process, node.bootCount == link.fromBootCount
        else {
            return
        }
        if node.isPaused { return node.backlog.append(.linkEnded(link)) }
        link.isReported = true
        for stream in process.streams[link.port] ?? [] {
            if case .open(let open) = stream.state, open === link { broke(stream, of: node) }
        }
    }

    private func broke(_ stream: SimStream, of node: SimNode) {
        guard !stream.isClosed else { return }
        stream.queue = []
        if case .open = stream.state, time - stream.openedAt >= SimStream.probation {
            stream.pause = SimStream.pauseMin
        }
        stream.state = .resting(until: time + stream.pause)
        stream.pause = min(2 * stream.pause, SimStream.pauseMax)
        trace(.unreachable, node, UInt64(stream.address.busPort)) {
            "stream to \(stream.address.bus) broke"
        }
        let address = stream.address
        input(node) { engine, now in engine.unreachable(address, at: now) }
    }

    /// Both directions between two nodes are reset: what is under way is lost.
    func resetLinks(between first: Int, and second: Int) {
        resetDataLinks(between: first, and: second)
        for link in network.links where !link.isBroken {
            let ends = (link.from, link.to)
            if ends == (first, second) || ends == (second, first) { end(link) }
        }
        network.removeBrokenLinks()
    }

    /// This node speaks for another cluster now: every stream begins again with a new hello. What
    /// was sent is still delivered.
    func restartStreams(of process: SimProcess) {
        for stream in process.streams.values.joined() { stream.close() }
        process.streams = [:]
    }

    /// The process is gone. What it had sent may arrive or not; what was sent to it does not.
    func dropLinks(of node: SimNode) {
        for link in network.links where !link.isBroken {
            if link.to == node.index { end(link) }
            if link.from == node.index, network.random.chance(500) {
                link.isBroken = true
                link.inFlight = []
            }
        }
        network.removeBrokenLinks()
    }
}
