import ArchiveReplay
import ClusterEngine
@testable import ClusterService
import EmberCluster
import Keyspace
import Testing
import WireCodec

/// The limits of questions and answers. `MessageTests` and the fuzzer try their specimens.
@Suite struct QuestionWireTests {
    private let control = ScriptedControl(ViewDraft.two)

    private func scan(pattern: [UInt8]? = nil, visits: Int = 9) -> NodeQuestion {
        let budget = KeyScan.Budget(visits: visits, keys: 8, bytes: 7)
        return .keys(KeyFilter(pattern: pattern), from: ScanCursor(slot(1)), budget)
    }

    @Test func `a question cannot ask for more work than a client can`() throws {
        let refused: [NodeQuestion] = [
            .hotKeys(window: .zero), .hotKeys(window: .seconds(61)),
            scan(pattern: [UInt8](repeating: 42, count: KeyPage.patternByteLimit + 1)),
        ]
        for question in refused {
            #expect(throws: WireError.self) { try NodeQuestion(message: question.wireBytes) }
        }
        let read = try NodeQuestion(message: scan(visits: .max).wireBytes)
        #expect(read == scan(visits: KeyPage.visitLimit))
        var writer = WireWriter()
        for number in [KeyPage.visitLimit + 1, 1, 1, 1] { writer.varint(UInt64(number)) }
        #expect(throws: WireError.self) { try KeyScan.Budget(wireBytes: writer.bytes) }
    }

    @Test(arguments: [Double.nan, Double.infinity, -1])
    func `an impossible rate is refused`(rate: Double) {
        let answer = NodeAnswer.hotKeys(KeyRates(commands: rate, bytes: 0, keys: []))
        #expect(throws: WireError.self) { try NodeAnswer(message: answer.wireBytes) }
    }

    @Test func `long texts are cut, so that the answer still arrives`() throws {
        var status = ImportStatus(keysCopied: 1)
        status.leftOut = [String](repeating: String(repeating: "€", count: 2_000), count: 600)
        let bytes = status.wireBytes
        #expect(bytes.count <= ServiceReply.answerByteLimit)
        #expect(try ImportStatus(wireBytes: bytes).leftOut?.count == AnswerLimit.leftOutCount)
    }

    @Test func `a question about a restore of a thousand shards fits into a request`() throws {
        let history = History(shard: shard(1), since: 1, boot: 2)
        let cuts = (1...1_000).map {
            StreamCut(at: TimeMark(.periodic, at: 5, revision: 6), offset: $0, in: history)
        }
        let reading = ArchiveReading(
            JobID(high: 1, low: 2), of: ViewDraft.two.state.id, cuts: cuts, at: 5)
        let question = NodeQuestion.archive(.preview(RestoreRequest(reading)))
        let request = ServiceRequest.question(question.wireBytes, to: node(2))
        #expect(try ServiceRequest(wireBytes: request.wireBytes) == request)
        #expect(try NodeQuestion(message: question.wireBytes) == question)
    }

    @Test func `an unknown question is refused, and an unknown field is skipped`() async throws {
        let service = ClusterService(control, memory: [:])
        let unknown = await control.published.answer(.question([200], to: node(1)))
        let message = "cannot decode a request from another node; check the nodes' versions"
        #expect(unknown == .failure(.unsupported(message)))
        let longer = NodeQuestion.boot.wireBytes + [1, 2]
        let reply = try await control.published.answer(.question(longer, to: node(1))).get()
        #expect(reply == .answer(NodeAnswer.boot(service.view.boot).wireBytes))
    }

    @Test func `a slow pattern is the fault of the question, and other errors are silence`()
        async throws
    {
        let service = ClusterService(control, memory: [:])
        let received = try ClusterError(wireBytes: ClusterError.slowPattern.wireBytes)
        control.answerQuestions { _, _ in .failure(received) }
        await #expect(throws: ClusterError.slowPattern) {
            try await service.ask(scan(), of: node(2))
        }
        control.answerQuestions { _, _ in .failure(.slowScript) }
        #expect(try await service.ask(scan(), of: node(2)) == nil)
    }

    @Test func `an idle time whose nanoseconds would overflow is refused`() {
        var writer = WireWriter()
        // The ID and the four texts are absent.
        for _ in 0..<5 { writer.bool(false) }
        writer.optionalAmount(AnswerLimit.amount)
        let bytes = writer.bytes
        #expect(throws: WireError.self) { try ClientFilter(wireBytes: bytes) }
    }
}
