@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

struct FailoverParticipantTests {
    private let shard = ShardID(ofFirstPrimary: NodeID(high: 1, middle: 1, low: 1))
    private let report = StreamReport(position: nil, isComplete: true, isRecovered: false)

    private func at(_ milliseconds: Int64) -> Instant {
        Instant(nanoseconds: 1_000_000_000).advanced(by: .milliseconds(milliseconds))
    }

    private func question(_ id: UInt64, target: UInt64? = nil) -> FailoverParticipant.Question {
        let request = QuiesceRequest(shard: shard, primarySince: 5, target: target)
        return FailoverParticipant.Question(request: request, id: id, asker: nil)
    }

    @Test func `the report answers the latest request, and only for its own pause`() {
        var member = FailoverParticipant()
        member.beginPause(for: question(1), as: DataPauseID(rawValue: 1), at: at(0))
        let repeats = [member.repeated(question(2)), member.repeated(question(3, target: 9))]
        #expect(repeats == [true, false])
        let isOtherTaken = member.quiesced(DataPauseID(rawValue: 7), report)
        #expect(!isOtherTaken && member.answer == nil)
        let isOwnTaken = member.quiesced(DataPauseID(rawValue: 1), report)
        #expect(isOwnTaken && member.answer?.to.id == 2)
    }

    @Test func `clients do not wait through all attempts, until a primary is found`() {
        var member = FailoverParticipant()
        member.beginPause(for: question(1), as: DataPauseID(rawValue: 1), at: at(0))
        #expect(member.clientDeadline(awaitsLease: false) == at(2_000))
        member.resume(isPrimary: false, at: at(2_000))
        #expect(member.clientDeadline(awaitsLease: false) == .zero)
        member.beginPause(for: question(2), as: DataPauseID(rawValue: 2), at: at(2_300))
        #expect(member.clientDeadline(awaitsLease: false) == at(3_000))
        member.resume(isPrimary: true, at: at(4_000))
        #expect(member.clientDeadline(awaitsLease: true) == at(3_000))
        member.primaryFound(at: at(4_000))
        #expect(member.clientDeadline(awaitsLease: true) == at(5_000))
    }
}
