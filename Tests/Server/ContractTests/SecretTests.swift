import Testing

/// A client prints the errors that it gets, so no error may repeat a password.
@Suite(.serialized) struct SecretTests {
    private static let word = "Hunter"
    private static let number = "918273645"

    /// JSON texts that a client may write in the place of any value by mistake.
    private static let slips = [
        #""Hunter""#, #"["Hunter"]"#, #"{"Hunter":"Hunter"}"#, "Hunter", "'Hunter'", #""Hunter"#,
        #""Hunter\x""#, #""Hunter" "Hunter""#, #"">Hunter""#, ##""#Hunter""##, #""(>Hunter""#,
        #""on >Hunter""#, #""redis://app:Hunter@db:6379""#, #""Hunter@db:6379""#, "918273645",
        "-918273645", "918273645.5", "918273645918273645918273645",
    ]

    /// Each has `@` in the place of one value.
    private static let requests: [Request] = {
        let users = [
            "@", #"{"passwords":@,"role":""}"#, #"{"passwords":[@,1]}"#, #"{"password":@}"#,
            #"{"password_hashes":[@]}"#, #"{"rules":@}"#, #"{"rules":["+get",@]}"#, #"{"role":@}"#,
            #"{"name":@}"#, #"{"needs_password":@}"#, #"{"password_count":@}"#,
            #"{"password:Hunter":@}"#, #"{"passwords":[],"passwords":@}"#, "{} @",
        ]
        let imports = [
            #"{"source":@}"#, #"{"password":@}"#, #"{"source":"db:1","username":@}"#,
            #"{"sentinel":{"name":"a","addresses":[@]}}"#, #"{"sentinel":{"password":@}}"#,
            #"{"source":"db:1","tls":@}"#,
        ]
        let snapshot = """
            {"snapshot":{"cluster_id":"\(Exchanges.unknown)","revision":1,"crc32c":"00000000",
            """
        let restores = [#""byte_count":@,"state":"AAAA"}}"#, #""byte_count":3,"state":@}}"#]
        let tokens = [#"{"name":"a","user":"admin","role":@}"#, #"{"name":"a","secret":@}"#]
        let settings = [#"{"parameters":{"requirepass":@}}"#, #"{"durability":@}"#]
        var all: [Request] = users.map { .put("/v1/users/viewer", $0) }
        all += users.map { .patch("/v1/users/viewer", $0) }
        all += imports.map { .post("/v1/imports", $0) }
        all += restores.map { .post("/v1/cluster/restore_users", snapshot + $0) }
        all += tokens.map { .post("/v1/tokens", $0) }
        all += settings.map { .patch("/v1/cluster/config", $0) }
        return all
    }()

    @Test func `no error and no audit record repeats a value of a body`() async throws {
        try await RunningAPI.run { api in
            api.cluster.addUsers()
            for template in Self.requests {
                for slip in Self.slips {
                    var request = template
                    request.body = template.body?.replacing("@", with: slip)
                    // In the place of an object, the keys are the names of fields.
                    if template.body == "@", slip.hasPrefix("{") { continue }
                    let reply = try await api.send(request)
                    let text = reply.text
                    #expect(reply.status >= 400, "\(request.body ?? "")")
                    #expect(
                        !text.contains(Self.word) && !text.contains(Self.number),
                        "\(request.body ?? ""): \(text)")
                }
            }
            let audit = try await api.send(.get("/v1/audit?page_size=1000"))
            #expect(audit.status == 200 && !audit.text.contains(Self.word))
        }
    }

    @Test(arguments: ["https://app:Hunter@files/dump.rdb", "app:Hunter@files"])
    func `a URL is refused as the file of an import, which viewers would see`(file: String)
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.prepare(api.cluster)
            let body = #"{"file":"\#(file)"}"#
            let reply = try await api.send(.post("/v1/imports", body))
            #expect(reply.status == 400 && !reply.text.contains(Self.word))
        }
    }
}
