import ArchiveReplay
import ClusterEngine
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import Keyspace
import Testing

/// The texts are those that a node of 0.6.0 sends and reads.
@Suite struct QuestionCodecTests {
    private let codec = JSONQuestionCodec()
    private let node = StubCluster.nodeIDs[1]
    private let scan = NodeQuestion.keys(
        KeyFilter(pattern: Array("a*".utf8)), from: ScanCursor(keySlot("bar")),
        KeyScan.Budget(visits: 9, keys: 8, bytes: 7))

    private func answer(_ json: String, to question: NodeQuestion) throws -> NodeAnswer {
        let reply = ForwardedReply(status: 200, body: Array(json.utf8))
        return try #require(try codec.answer(in: reply, to: question))
    }

    /// The reply that is made of what was read.
    private func rewritten(_ json: String, to question: NodeQuestion) throws -> String {
        let view = StubCluster().published.view
        let reply = codec.reply(.success(try answer(json, to: question)), to: question, in: view)
        return String(decoding: reply.body, as: UTF8.self).filter { $0 != "\n" }
    }

    @Test func `questions keep their names and parameters`() {
        let shard = StubCluster.shardIDs[0]
        let cursor = ScanCursor(keySlot("bar")).text
        let forms: [(NodeQuestion, String)] = [
            (.usage, "reportUsage"), (.memory, "reportMemory"),
            (.hotKeys(window: .seconds(2)), "reportHotKeys window=2000ms"),
            (scan, "reportKeys cursor=\(cursor) visits=9 page_size=8 bytes=7 pattern=a*"),
            (
                .hotKeys(window: .seconds(2), database: Database(3)),
                "reportHotKeys window=2000ms database=3"
            ),
            (.streamEnd(shard), "reportPlace id=\(shard)"),
            (.importStatus(Exchanges.job), "reportImport id=\(Exchanges.job)"),
        ]
        for (question, form) in forms {
            let request = codec.request(for: question, to: node)
            let fields = (request.parameters + request.query).map {
                "\($0.name)=\(String(decoding: $0.value, as: UTF8.self))"
            }
            #expect(([request.operation] + fields).joined(separator: " ") == form)
            #expect(codec.question(in: request) == question)
        }
        #expect(codec.question(in: ForwardedRequest(to: node, operation: "getRaft")) == nil)
    }

    @Test func `answers are read and written without a loss`() throws {
        let usage = """
            {"key_count":1,"memory_bytes":2,"memory_limit_bytes":3,"commands_total":4,\
            "errors_total":1,"duration_counts":[3,0,1],\
            "connected_clients":5,"replicas":[{"node_id":"\(node)","link":"connected","offset":6,\
            "lag_bytes":7,"lag_ms":8,"last_heard_age_ms":9,"last_end":"closed"},\
            {"node_id":"\(node)","link":"connecting","offset":null,"lag_bytes":null,"lag_ms":null,\
            "last_heard_age_ms":null,"last_end":null}]}
            """
        let hotKeys = """
            {"window_ms":2000,"commands_per_second":4.5,"keys":[{"name":{"key":"/wAQ",\
            "encoding":"base64","is_truncated":true},"slot":7,"reads_per_second":1.5,\
            "writes_per_second":2.5}],"unreported_node_ids":[]}
            """
        let keys = """
            {"keys":[{"name":{"key":"bar","encoding":"text","is_truncated":false},"slot":5061,\
            "type":"hash","length":2,"memory_bytes":48,"ttl_ms":6}],"visits":3,"bytes":4}
            """
        let position = #"{"history_id":"abc","offset":12}"#
        #expect(try rewritten(usage, to: .usage) == usage)
        #expect(try rewritten(hotKeys, to: .hotKeys(window: .seconds(2))) == hotKeys)
        #expect(try rewritten(keys, to: scan) == keys)
        #expect(try rewritten(position, to: .streamEnd(StubCluster.shardIDs[0])) == position)
    }

    @Test func `a question about a restore of a thousand shards fits the fields of a request`() {
        let history = History(shard: StubCluster.shardIDs[0], since: 1, boot: 2)
        let cuts = (1...1_000).map {
            StreamCut(at: TimeMark(.periodic, at: 5, revision: 6), offset: $0, in: history)
        }
        let reading = ArchiveReading(
            Exchanges.job, of: StubCluster.initialState.id, cuts: cuts, at: 5)
        let question = NodeQuestion.archive(.preview(RestoreOrder(reading)))
        let request = codec.request(for: question, to: node)
        #expect((2...ForwardedRequest.fieldLimit).contains(request.query.count))
        #expect(request.query.allSatisfy { $0.value.count <= ForwardedRequest.textByteLimit })
        #expect(codec.question(in: request) == question)
    }

    @Test func `a slow pattern is the fault of the question, and other errors are silence`() throws
    {
        let view = StubCluster().published.view
        let slow = codec.reply(.failure(.slowPattern), to: scan, in: view)
        #expect(throws: ClusterError.slowPattern) { try codec.answer(in: slow, to: scan) }
        let busy = codec.reply(.failure(.slowScript), to: scan, in: view)
        #expect(try codec.answer(in: busy, to: scan) == nil)
    }
}
