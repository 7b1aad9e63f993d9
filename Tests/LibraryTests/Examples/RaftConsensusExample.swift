import EmberCluster
import RaftConsensus

extension Example {
    func raftConsensus() throws {
        var random = SplitMix64(seed: 1)
        var now = Instant.zero

        // Three voters with empty disks. Their commands are strings.
        let ids = [RaftID(1), RaftID(2), RaftID(3)]
        var members = ids.map { id in
            RaftCore<String>(
                id: id, recovered: .founding(voters: ids), settings: RaftSettings(), at: now,
                using: &random)
        }
        var applied: [[String]] = [[], [], []]

        // This loop is the clock, the network and the disks.
        for millisecond in 1...2_000 {
            now = now.advanced(by: .milliseconds(1))
            if millisecond == 1_000, let leader = members.firstIndex(where: \.isLeader) {
                _ = try members[leader].propose("x = 1", byteCount: 5)
            }
            for index in members.indices {
                members[index].tick(at: now)
                let actions = members[index].takeActions()
                var messages = actions.messages
                if let write = actions.write {
                    // A real member writes to its disk and flushes here.
                    members[index].persisted(write.token, at: now)
                    messages += write.messagesAfterFlush
                }
                for envelope in messages {
                    guard let to = ids.firstIndex(of: envelope.to) else { continue }
                    members[to].receive(envelope.message, from: ids[index], at: now)
                }
                for entry in actions.committed {
                    if case .command(let command) = entry.payload { applied[index].append(command) }
                }
            }
        }
        print("leaders: \(members.count(where: \.isLeader))")
        print(applied)
    }
}
