// Snapshots: Raft section 7. A peer that needs compacted entries gets the caller's newest snapshot
// in pieces, one at a time; the receiver gathers them and installs all of it in one write.

@_spi(Mutants) import EmberCluster

// MARK: - Both

extension RaftCore {
    /// Reports that a snapshot of the state machine at `point` is durable, and that storage keeps
    /// the log only after `lastDropped`. If some entries before the snapshot are kept, slow
    /// followers can catch up without the whole snapshot.
    public mutating func compacted(to point: SnapshotPoint, dropThrough lastDropped: LogIndex) {
        precondition(point.index <= applied, "snapshot at \(point.index), applied \(applied)")
        precondition(lastDropped <= point.index, "\(lastDropped) dropped, beyond \(point.index)")
        guard point.index >= snapshot.index else { return }
        mayHaveActions = true
        snapshot = point
        configurations.compact(to: point)
        log.compact(through: lastDropped)
    }

    /// The index, term and configuration of this member's newest snapshot.
    public var snapshotPoint: SnapshotPoint { snapshot }
}

// MARK: - Leader

extension RaftCore {
    mutating func beginSnapshot(toPeerAt position: Int) {
        leadership?.peers[position].beginSnapshot()
        requestChunk(ofPeerAt: position)
    }

    /// Sends a piece of a snapshot that a ``SnapshotRequest`` has asked the caller for. A piece
    /// that is no longer needed is ignored.
    public mutating func sendSnapshotChunk(_ chunk: SnapshotChunk, to peer: RaftID) {
        guard let position = leadership?.position(of: peer),
            case .snapshot(var transfer) = leadership?.peers[position].phase
        else { return }
        let isExpected = transfer.index == chunk.point.index && transfer.offset == chunk.offset
        // An unexpected piece at offset 0 restarts the transfer, because the caller may have
        // replaced the snapshot that was being sent.
        guard isExpected || chunk.offset == 0 else { return }
        mayHaveActions = true
        transfer.index = chunk.point.index
        transfer.offset = chunk.offset
        leadership?.peers[position].continueSnapshot(transfer)
        send(.snapshot(chunk), to: peer)
    }

    mutating func receiveSnapshotReply(
        _ reply: SnapshotReply, from peer: RaftID, at now: Instant
    ) {
        guard let position = leadership?.position(of: peer) else { return }
        leadership?.peers[position].lastContact = now
        guard case .snapshot(var transfer) = leadership?.peers[position].phase,
            transfer.index == reply.index
        else { return }
        // Ignore a duplicate reply, which names the current offset. A lower offset is valid: the
        // receiver has lost its pieces, and may have got a delayed first piece since.
        guard reply.nextOffset != transfer.offset else { return }
        transfer.offset = reply.nextOffset
        transfer.idleHeartbeatCount = 0
        leadership?.peers[position].continueSnapshot(transfer)
        requestChunk(ofPeerAt: position)
    }

    /// Whether some peer still needs the snapshot that is being sent.
    public var isSendingSnapshot: Bool {
        leadership?.peers.contains(where: \.isReceivingSnapshot) ?? false
    }

    /// Requests the current piece of a snapshot again if the transfer has made no progress for four
    /// heartbeats.
    mutating func nudgeSnapshot(to peer: RaftID) {
        guard let position = leadership?.position(of: peer),
            case .snapshot(var transfer) = leadership?.peers[position].phase
        else { return }
        transfer.idleHeartbeatCount += 1
        let isStuck = transfer.idleHeartbeatCount >= 4
        if isStuck { transfer.idleHeartbeatCount = 0 }
        leadership?.peers[position].continueSnapshot(transfer)
        if isStuck { requestChunk(ofPeerAt: position) }
    }

    private mutating func requestChunk(ofPeerAt position: Int) {
        guard let peer = leadership?.peers[position], case .snapshot(let transfer) = peer.phase
        else { return }
        outbox.snapshotRequests.append(
            SnapshotRequest(
                peer: peer.id, index: transfer.index, offset: transfer.offset,
                byteLimit: settings.snapshotChunkByteLimit))
    }
}

// MARK: - Follower

extension RaftCore {
    mutating func receiveSnapshot(_ chunk: SnapshotChunk, from leader: RaftID, at now: Instant) {
        if isLeader { return }
        heard(leader: leader, at: now)
        // A correct leader never sends a snapshot from a later term than its own.
        guard chunk.point.term <= term else { return }
        if isHeld(chunk.point) {
            // The snapshot stands for committed entries, so this much of the log is committed too.
            committed = max(committed, chunk.point.index)
            return acknowledgeSnapshot(chunk.point, to: leader)
        }
        guard chunk.totalByteCount <= UInt64(settings.snapshotByteLimit),
            chunk.offset <= chunk.totalByteCount,
            UInt64(chunk.bytes.count) <= chunk.totalByteCount - chunk.offset
        else { return }
        let gathered = gather(chunk)
        guard UInt64(gathered.bytes.count) == chunk.totalByteCount else {
            let reply = SnapshotReply(
                index: chunk.point.index, nextOffset: UInt64(gathered.bytes.count))
            return send(.snapshotReply(reply), to: leader)
        }
        incomingSnapshot = nil
        replaceLog(with: SnapshotToInstall(point: gathered.point, bytes: gathered.bytes))
        let outcome = AppendReply.Outcome.accepted(match: chunk.point.index)
        let reply = RaftMessage<Command>.Body.appendReply(AppendReply(outcome: outcome, round: 0))
        if Mutant.snapshotAckedEarly.isPlanted { return send(reply, to: leader) }
        sendAfterFlush(reply, to: leader)
    }

    /// The whole snapshot, if this piece completes it; nil when it does not, or is not needed.
    ///
    /// Use it to validate a snapshot before passing the piece to ``receive(_:from:at:)``, because a
    /// complete snapshot replaces the log at once, even if the state machine cannot read it.
    public func snapshot(completedBy chunk: SnapshotChunk) -> [UInt8]? {
        if isHeld(chunk.point) { return nil }
        let incoming = incomingSnapshot.flatMap { $0.point == chunk.point ? $0.bytes : nil } ?? []
        // A piece at the wrong offset adds no bytes, but its total size may still show that the
        // gathered bytes are complete.
        let next = chunk.offset == UInt64(incoming.count) ? chunk.bytes : []
        guard chunk.totalByteCount == UInt64(incoming.count + next.count) else { return nil }
        return incoming + next
    }

    /// Called when a received snapshot is durable. Hands it to the caller, to replace the state
    /// machine.
    mutating func installed(_ snapshot: SnapshotToInstall) {
        outbox.installedSnapshot = snapshot
        applied = snapshot.point.index
    }

    /// Whether the log already covers the snapshot, which then is late or not needed.
    func isHeld(_ point: SnapshotPoint) -> Bool {
        point.index <= committed || log.term(at: point.index) == point.term
    }

    private mutating func acknowledgeSnapshot(_ point: SnapshotPoint, to leader: RaftID) {
        let outcome = AppendReply.Outcome.accepted(match: min(committed, durable))
        send(.appendReply(AppendReply(outcome: outcome, round: 0)), to: leader)
    }

    /// Adds a piece to the incoming snapshot. A piece that is out of order is ignored, so that an
    /// interrupted transfer resumes where it stopped, even under a new leader. If the checksum does
    /// not match, either the piece or the gathered bytes are damaged, and the transfer starts over.
    private mutating func gather(_ chunk: SnapshotChunk) -> IncomingSnapshot {
        var gathered = IncomingSnapshot(point: chunk.point)
        if let incoming = incomingSnapshot, incoming.point == chunk.point { gathered = incoming }
        incomingSnapshot = nil
        if chunk.offset == UInt64(gathered.bytes.count), !gathered.append(chunk) {
            gathered = IncomingSnapshot(point: chunk.point)
        }
        incomingSnapshot = gathered
        return gathered
    }
}

/// The pieces of a snapshot that have arrived.
struct IncomingSnapshot: Sendable {
    let point: SnapshotPoint
    private(set) var bytes: [UInt8] = []
    private var checksum = SnapshotChecksum()

    init(point: SnapshotPoint) { self.point = point }

    /// Appends the piece. Returns false, and changes nothing, if its checksum does not continue
    /// that of the bytes so far.
    mutating func append(_ chunk: SnapshotChunk) -> Bool {
        var checksum = checksum
        checksum.add(chunk.bytes[...])
        guard checksum == chunk.checksum else { return false }
        self.checksum = checksum
        bytes += chunk.bytes
        return true
    }
}
