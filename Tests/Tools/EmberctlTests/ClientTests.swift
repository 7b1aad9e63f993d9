import APIDocuments
import Testing

@testable import emberctl

@Suite struct ClientTests {
    private let node = Endpoint(host: "db", port: 7379, usesTLS: false)

    private func reply(_ status: Int, _ body: String) -> APIResponse {
        APIResponse(endpoint: node, status: status, body: Array(body.utf8))
    }

    private func refusal(_ status: Int, _ code: String, retryable: Bool) -> APIResponse {
        reply(
            status,
            """
            {"type": "", "title": "", "status": \(status), "detail": "no", "instance": "",
             "code": "\(code)", "retryable": \(retryable)}
            """)
    }

    private func retry(_ method: String) -> RetryState {
        RetryState(for: APIRequest(method, "/"), until: .now + .seconds(600))
    }

    @Test func `an endpoint is a host, with or without a scheme and a port`() {
        let texts = ["db", "db:1/", "https://[::1]", "[::1]:2"]
        #expect(
            texts.map { Endpoint($0, usesTLS: false)?.description } == [
                "http://db:7379", "http://db:1", "https://[::1]:7379", "http://[::1]:2",
            ])
        for text in ["", ":1", "db:0", "db:65536", "::1", "db/v1", "user@db", "file:///etc"] {
            #expect(Endpoint(text, usesTLS: false) == nil, "\(text)")
        }
    }

    @Test func `a name cannot leave its position in the URL`() {
        let request = APIRequest("GET", "/" + APIRequest.escape("a/b?"), query: ["k": "é &+"])
        #expect(request.target == "/a%2fb%3f?k=%c3%a9%20%26%2b")
    }

    @Test func `fields and values of a later version are tolerated`() throws {
        let json = """
            {"id": "1", "kind": "defrag", "state": "running", "phase": "new_phase",
             "subject": "disk:7", "created_by": "", "created_at": "", "revision": 1,
             "is_cancellable": true, "defrag": {}, "request": {"defrag": {"depth": 3}},
             "blockers": [{"code": "busy_disk", "subject": "", "message": "busy", "more": 1}]}
            """
        let operation: OperationDocument = try reply(200, json).decode()
        #expect(operation.progress.summary == "new phase, blocked: busy")
        #expect(operation.blockers.map(\.hint) == [nil])
    }

    @Test func `a read ends when no node answers, and a change of unknown outcome goes on`() throws
    {
        let lost = TransportError(reason: "reset", wasSent: true, isAboutTLS: false)
        var read = retry("GET")
        var change = retry("POST")
        try read.record(lost, at: node)
        try change.record(lost, at: node)
        let error = #expect(throws: CommandError.self) { try read.endRound() }
        #expect(error?.status == .unavailable)
        let pauses = [try change.endRound(), try change.endRound()]
        #expect(pauses == [.milliseconds(50), .milliseconds(100)])
    }

    @Test func `a node that is only slow is not called unreachable`() throws {
        var slow = TransportError(reason: "Request timed out", wasSent: true, isAboutTLS: false)
        slow.isSlow = true
        var read = retry("GET")
        try read.record(
            TransportError(reason: "refused", wasSent: false, isAboutTLS: false), at: node)
        try read.record(slow, at: node)
        let error = #expect(throws: CommandError.self) { try read.endRound() }
        #expect(error?.message == "a node accepted the connection, but did not answer in time")
        #expect(error?.hint?.contains("overloaded") == true)
    }

    @Test func `only a refusal that may pass is retried, also one with an unknown code`() throws {
        var state = retry("POST")
        try state.record(refusal(503, "new_code", retryable: true))
        _ = try state.endRound()
        let error = #expect(throws: CommandError.self) {
            try state.record(refusal(403, "forbidden", retryable: false))
        }
        #expect(error?.status == .denied)
    }

    @Test func `the credentials of the current context go to no other endpoints`() throws {
        let saved = Context(endpoints: ["prod"], token: "secret")
        func resolve(_ options: Context, _ variables: [String: String] = [:]) throws -> Context {
            try Context.resolve(
                options, named: nil, variables: { variables[$0] },
                file: { ContextFile(current: "prod", contexts: ["prod": saved]) })
        }
        #expect(try resolve(Context()) == saved)
        #expect(try resolve(Context(endpoints: ["other"])).token == nil)
        #expect(try resolve(Context(), ["EMBER_ENDPOINTS": "other"]).token == nil)
        #expect(try resolve(Context(token_file: "own"), ["EMBER_TOKEN": "x"]).token == nil)
    }

    @Test func `an endpoint without a scheme does not turn TLS off`() throws {
        let saved = Context(endpoints: ["https://a"], token: "secret")
        let merged = Context(endpoints: ["b", "http://c"]).completed(by: saved)
        #expect(merged.endpoints == ["https://b", "http://c"])
        let client = try Context(endpoints: ["b", "https://a"]).client(retryTimeout: .zero)
        #expect(client.endpoint.usesTLS)
    }

    @Test func `quantities have units, and cannot overflow`() {
        let spans = ["90s", "2h", "5", "-1s", "99999999999999d"].map { TimeSpan(argument: $0) }
        #expect(spans.map { $0?.duration } == [.seconds(90), .seconds(7_200), nil, nil, nil])
        let counts = ["0", "20MB", "20m", "1kib", "1x"].map { try? ByteRate.parse($0).bytes }
        #expect(counts == [0, 20_971_520, 20_000_000, 1_024, nil])
    }

    @Test func `a node that has lost its disk does not end a request with its 401`() throws {
        let denial = refusal(401, "unauthenticated", retryable: false)
        var first = retry("GET")
        var later = retry("GET")
        #expect(throws: CommandError.self) { try first.record(denial) }
        later.wasAdmitted = true
        try later.record(denial)
        // No other node has done better.
        let error = try #require(throws: CommandError.self) { try later.endRound() }
        #expect(error.status == .denied)
        #expect(KeyCollector.isOfNode(error))
        let forbidden = try refusal(403, "forbidden", retryable: false).decode(ProblemDocument.self)
        #expect(!KeyCollector.isOfNode(CommandError(forbidden)))
    }

    @Test(arguments: [
        ("succeeded", false, "copied 3 keys"),
        ("succeeded", true, "created or kept 3 keys"),
        ("cancelled", false, "made at least 3 writes"),
        ("cancelled", true, "created or kept at least 3 keys"),
    ])
    func `an import does not report the keys that it kept as writes`(
        state: String, keepsExisting: Bool, result: String
    ) throws {
        let json = """
            {"id": "1", "kind": "import", "state": "\(state)", "phase": "copying", "subject": "",
             "created_by": "", "created_at": "", "revision": 1, "is_cancellable": false,
             "blockers": [], "import": {"node_id": "a", "node_url": null, "keys_copied": 3},
             "request": {"import": {"merge": true, "upload": {"name": "saved", "byte_count": 90,
             "key_count": 3, "keep_existing": \(keepsExisting)}}}}
            """
        let operation: OperationDocument = try reply(200, json).decode()
        #expect(operation.result(in: nil) == result)
    }

    @Test(arguments: [
        ("exact", 0, "no write was lost"),
        ("exact", 90, "90 B of writes were lost"),
        ("lower_bound", 90, "at least 90 B of writes were lost"),
        ("estimate", 90, "about 90 B of writes may have been lost"),
        ("estimate", 0, "it is unknown whether writes were lost"),
    ])
    func `an estimated loss is not reported as a fact`(
        accuracy: String, byteCount: Int, loss: String
    ) throws {
        let json = """
            {"id": "1", "kind": "failover", "state": "succeeded", "phase": "", "subject": "",
             "created_by": "", "created_at": "", "revision": 1, "is_cancellable": false,
             "blockers": [], "failover": {"shard_id": "c", "former_primary_id": "a",
             "primary_id": "b", "mode": "forced", "cause": "requested", "candidates": [],
             "started_at": "", "fencing_ms": 0, "collecting_ms": 0, "is_acknowledged": false,
             "is_restarted_empty": false,
             "lost_bytes": \(byteCount), "lost_bytes_accuracy": "\(accuracy)"}}
            """
        let operation: OperationDocument = try reply(200, json).decode()
        #expect(operation.result(in: nil) == "b took over; \(loss)")
    }

    @Test func `the percentage of a migration does not go back`() throws {
        let json = """
            {"id": "1", "kind": "rebalance", "state": "running", "phase": "copying", "subject": "",
             "created_by": "", "created_at": "", "revision": 1, "is_cancellable": true,
             "blockers": [], "migration": {"slots_total": 100, "slots_moved": 25, "percent": 25,
             "keys_moved": 0, "is_paused": false, "moves": [], "options": {}}}
            """
        let operation: OperationDocument = try reply(200, json).decode()
        let fractions = [nil, 0.1, 0.4].map {
            operation.progress(after: OperationProgress(label: "", fraction: $0)).fraction
        }
        #expect(fractions == [0.25, 0.25, 0.4])
    }
}
