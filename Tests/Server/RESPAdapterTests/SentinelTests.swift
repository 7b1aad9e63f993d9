import ClusterEngine
import ClusterService
import DataPath
import GossipProtocol
import HostSystem
import Keyspace
import NIOCore
import RaftConsensus
import TestKit
import Testing
import TransportSecurity

@testable import EmberCluster
@testable import RESPAdapter

/// A primary at port 7001, its replica at 7004 and a spare at 7002, as the primary sees them. TLS
/// is 100 above these ports, and Sentinel 20,000 above both.
private struct Scene {
    var fixture = ClusterFixture.alone()
    var hasLeader = true
    var isIsolated = false
    var hasFailedOver = false
    var isRestarting = false

    init() {
        fixture.keyspace = .databases
        fixture.nodes.append(ClusterFixture.second)
        fixture.hasReplica = true
        fixture.isInSync = true
        fixture.leaseLength = .milliseconds(1_500)
    }

    var view: ClusterView {
        var state = fixture.state
        for var node in state.nodes {
            let port = node.address.respPort
            node.tls = TLSPorts(resp: port + 100, http: port + 1_100)
            let isSpare = node.id == ClusterFixture.second
            node.sentinelPorts = SentinelPorts(
                plain: port + 20_000, tls: isSpare ? nil : port + 20_100)
            state.nodes[node.id] = node
        }
        if hasFailedOver {
            let id = ShardID(ofFirstPrimary: ClusterFixture.first)
            state.shards[id]?.primary = ClusterFixture.replica
            state.shards[id]?.replicas = [ClusterFixture.first]
            state.revision += 1
        }
        let usual = fixture.view(of: state)
        var raft = usual.raft
        if !hasLeader { raft.leader = nil }
        raft.members = (1...3).map {
            RaftView.Member(id: RaftID($0), isVoter: true, match: nil, lastContact: nil)
        }
        var view = ClusterView(
            selfID: usual.selfID, selfAddress: usual.selfAddress, boot: usual.boot, state: state,
            members: usual.members, raft: raft, gossip: usual.gossip, localHealthScore: 0,
            remembered: isRestarting ? state : nil)
        view.condition.isIsolated = isIsolated
        return view
    }

    func sentinel(isTLS: Bool = false) -> SentinelView {
        SentinelView(view, name: "mymaster", isTLS: isTLS)
    }

    func with(_ change: (inout Scene) -> Void) -> Scene {
        var scene = self
        change(&scene)
        return scene
    }

    func publish(to node: TestNode) { node.control.published.publish(view, at: NodeClock.now()) }
}

private func values(_ names: String..., of fields: SentinelView.Fields) -> [String?] {
    names.map { name in fields.first { $0.name.description == name }?.value }
}

@Suite struct SentinelViewTests {
    @Test func `the primary has the fields that clients check`() throws {
        let view = Scene().sentinel()
        let fields = view.fields(of: try view.primary.get())
        #expect(
            values("name", "ip", "port", "flags", "runid", of: fields) == [
                "mymaster", "127.0.0.1", "7001", "master", "\(ClusterFixture.first)",
            ])
        #expect(
            values("num-slaves", "num-other-sentinels", "quorum", "config-epoch", of: fields)
                == ["1", "2", "2", "11"])
        #expect(values("down-after-milliseconds", of: fields) == ["1500"])
    }

    @Test(arguments: [
        (MemberHealth.suspect, "master"), (.dead, "s_down,o_down,master,disconnected"),
    ])
    func `only a primary that is gone is down`(health: MemberHealth, flags: String) throws {
        var scene = Scene()
        scene.hasFailedOver = true
        scene.fixture.health = [ClusterFixture.replica: health]
        let view = scene.sentinel()
        let fields = view.fields(of: try view.primary.get())
        #expect(values("port", "flags", of: fields) == ["7004", flags])
    }

    @Test func `a node that cannot know the primary names none, and says why`() {
        func absence(_ change: (inout Scene) -> Void) -> SentinelView.Absence? {
            guard case .failure(let why) = Scene().with(change).sentinel().primary else {
                return nil
            }
            return why
        }
        #expect(absence { $0.isIsolated = true } == .noLeader)
        #expect(absence { $0.isRestarting = true } == .unknown)
        #expect(absence { $0.fixture.keyspace = .slots } == .slots)
        #expect(
            absence {
                $0.fixture.keyspace = .slots
                $0.fixture.slots = []
            } == .notFormed)
    }

    @Test func `a replica that is dead or not in sync is flagged`() throws {
        func flags(_ change: (inout Scene) -> Void) throws -> [String?] {
            let view = Scene().with(change).sentinel()
            return view.replicas(of: try view.primary.get()).flatMap {
                values("name", "flags", "master-link-status", "master-port", of: $0)
            }
        }
        #expect(try flags { _ in } == ["127.0.0.1:7004", "slave", "ok", "7001"])
        #expect(try flags { $0.fixture.isInSync = false }[1...2] == ["s_down,slave", "err"])
        let dead = try flags { $0.fixture.health = [ClusterFixture.replica: .dead] }
        #expect(dead[1...2] == ["s_down,slave,disconnected", "err"])
    }

    @Test func `other sentinels are listed where they listen, and counted also when dead`() throws {
        func ports(_ view: SentinelView) -> [String?] {
            view.sentinels.flatMap { values("port", of: $0) }
        }
        #expect(ports(Scene().sentinel()) == ["27002", "27004"])
        #expect(ports(Scene().sentinel(isTLS: true)) == ["27104"])
        #expect(ports(Scene().with { $0.hasLeader = false }.sentinel()) == ["27002", "27004"])
        let view = Scene().with { $0.fixture.health = [ClusterFixture.second: .dead] }.sentinel()
        #expect(ports(view) == ["27004"])
        #expect(values("num-other-sentinels", of: view.fields(of: try view.primary.get())) == ["2"])
        #expect(view.usableCount == 2)
    }

    @Test func `during an election the last primary is named`() throws {
        let view = Scene().with { $0.hasLeader = false }.sentinel()
        #expect(try view.primary.get().node.id == ClusterFixture.first)
        #expect(view.refusal == nil)
    }

    /// The events of the last scene.
    private func events(_ scenes: Scene...) -> [String] {
        var events = SentinelEvents()
        let all = scenes.map { events.follow($0.sentinel()) }
        return all[all.count - 1].map { "\($0.channel) \($0.text)" }
    }

    @Test func `each change of the primary is published once, when the node can name it`() {
        let after = Scene().with { $0.hasFailedOver = true }
        let cutOff = after.with { $0.isIsolated = true }
        #expect(
            events(Scene(), after).prefix(2) == [
                "+switch-master mymaster 127.0.0.1 7001 127.0.0.1 7004",
                "+slave slave 127.0.0.1:7001 127.0.0.1 7001 @ mymaster 127.0.0.1 7004",
            ])
        #expect(events(Scene(), cutOff, after) == events(Scene(), after))
        #expect(events(Scene()).isEmpty)
        #expect(events(Scene(), cutOff).isEmpty)
        #expect(events(Scene(), after, after).isEmpty)
    }

    @Test func `replicas and sentinels are published when they die, return, join and leave`() {
        let primary = "@ mymaster 127.0.0.1 7001"
        let replica = "slave 127.0.0.1:7004 127.0.0.1 7004 \(primary)"
        let sentinel = "sentinel \(ClusterFixture.replica) 127.0.0.1 27004 \(primary)"
        let dead = Scene().with { $0.fixture.health = [ClusterFixture.replica: .dead] }
        let without = Scene().with { $0.fixture.hasReplica = false }
        #expect(events(Scene(), dead) == ["+sdown \(replica)", "+sdown \(sentinel)"])
        #expect(events(dead, Scene()) == ["-sdown \(replica)", "-sdown \(sentinel)"])
        #expect(events(without, Scene()) == ["+slave \(replica)", "+sentinel \(sentinel)"])
        #expect(events(Scene(), without) == events(Scene(), dead))
        #expect(events(Scene(), without, Scene()) == events(dead, Scene()))
    }

    @Test func `a primary that is not replaced is published as down until it returns`() {
        let alive = Scene().with { $0.hasFailedOver = true }
        let dead = alive.with { $0.fixture.health = [ClusterFixture.replica: .dead] }
        let text = "master mymaster 127.0.0.1 7004"
        #expect(events(alive, dead).prefix(2) == ["+sdown \(text)", "+odown \(text) #quorum 2/2"])
        #expect(events(dead, alive).prefix(2) == ["-sdown \(text)", "-odown \(text)"])
    }
}

@Suite struct SentinelTests {
    private let address = "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n7001\r\n"
    private let question = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"

    /// Runs the body with a node that sees ``Scene``, and a client of its plain Sentinel port.
    private func withSentinel(
        configure: (inout RESPServerSettings) -> Void = { _ in },
        _ body: (TestNode, RESPClient) async throws -> Void
    ) async throws {
        try await withNode(
            Scene().fixture,
            configure: {
                $0.sentinelPort = 0
                configure(&$0)
            }
        ) { node, _ in
            Scene().publish(to: node)
            try await body(node, connect(node))
        }
    }

    private func connect(_ node: TestNode) async throws -> RESPClient {
        try await RESPClient.connect(port: try #require(node.server.sentinelPorts.plain))
    }

    @Test func `replies have the shapes of Sentinel in RESP2 and RESP3`() async throws {
        try await withSentinel { _, client in
            let name = "$4\r\nname\r\n$8\r\nmymaster\r\n"
            for (version, map, null) in [(2, "*", "*-1\r\n"), (3, "%", "_\r\n")] {
                func head(_ count: Int) -> String { "\(map)\(count * (4 - version))\r\n" }
                let hello = try await client.askInline("HELLO \(version)")
                #expect(hello.hasPrefix(head(6)) && hello.contains("mode\r\n$8\r\nsentinel\r\n"))
                for (line, start) in [
                    (question, address), ("sentinel get-primary-addr-by-name mymaster", address),
                    ("SENTINEL GET-MASTER-ADDR-BY-NAME other", null),
                    ("SENTINEL MASTER mymaster", head(20) + name),
                    ("SENTINEL PRIMARY mymaster", head(20) + name),
                    ("SENTINEL MASTERS", "*1\r\n" + head(20) + name),
                    ("SENTINEL PRIMARIES", "*1\r\n" + head(20) + name),
                    ("SENTINEL REPLICAS mymaster", "*1\r\n" + head(21)),
                    ("SENTINEL SLAVES mymaster", "*1\r\n" + head(21)),
                    ("SENTINEL SENTINELS mymaster", "*2\r\n" + head(14)),
                    ("SENTINEL CKQUORUM mymaster", "+OK 3 usable Sentinels."),
                    ("SENTINEL MYID", "$40\r\n\(ClusterFixture.first)\r\n"),
                    ("ROLE", "*2\r\n$8\r\nsentinel\r\n*1\r\n$8\r\nmymaster\r\n"),
                    ("PING", "+PONG"), ("CLIENT SETNAME a", "+OK"), ("SENTINEL HELP", "*27\r\n"),
                ] {
                    try await client.expectInline(line, begins: start)
                }
            }
            let info = try await client.ask("INFO", "everything")
            let summary = "name=mymaster,status=ok,address=127.0.0.1:7001,slaves=1,sentinels=3"
            #expect(info.contains("redis_mode:sentinel\r\n") && info.contains("master0:" + summary))
            #expect(!info.contains("# Keyspace") && !info.contains("# Replication"))
            let count = try await client.ask("COMMAND", "COUNT").dropFirst()
            try await client.expectInline("COMMAND", begins: "*" + count)
            try await client.expectInline("COMMAND LIST", shows: "sentinel|masters")
            try await client.expectInline("COMMAND INFO get sentinel", begins: "*2\r\n_\r\n*10\r\n")
        }
    }

    @Test func `what Sentinel does by itself is refused, and so are mistakes`() async throws {
        try await withSentinel(configure: { $0.sentinelName = "jobs" }) { _, client in
            for (line, start) in [
                ("SENTINEL GET-MASTER-ADDR-BY-NAME jobs", address),
                ("SENTINEL MASTER mymaster", "-ERR No such master with that name\r\n"),
                ("SENTINEL FAILOVER mymaster", "-ERR No such master with that name\r\n"),
                ("SENTINEL FAILOVER jobs FORCE", "-ERR syntax error"),
                ("SENTINEL MONITOR a 127.0.0.1 1 2", "-ERR SENTINEL MONITOR is not supported: "),
                ("SENTINEL set jobs quorum 1", "-ERR SENTINEL SET is not supported: "),
                ("SENTINEL REMOVE jobs", "-ERR SENTINEL REMOVE is not supported: "),
                ("SENTINEL RESET *", "-ERR SENTINEL RESET is not supported: "),
                ("SENTINEL x", "-ERR unknown subcommand 'x'. Try SENTINEL HELP.\r\n"),
                ("SENTINEL MASTER", "-ERR wrong number of arguments for 'sentinel|master' command"),
                ("SENTINEL", "-ERR wrong number of arguments for 'sentinel' command"),
            ] {
                try await client.expectInline(line, begins: start)
            }
        }
    }

    @Test(arguments: ["cut off", "restarted", "not formed"])
    func `a node that knows no primary closes old and new connections`(cause: String) async throws {
        try await withSentinel { node, subscriber in
            try await subscriber.expectInline("SUBSCRIBE +switch-master", shows: "subscribe")
            var scene = Scene()
            scene.isIsolated = cause == "cut off"
            scene.isRestarting = cause == "restarted"
            if cause == "not formed" { scene.fixture.slots = [] }
            scene.publish(to: node)
            try await subscriber.expectCloseWithoutReply()
            try await connect(node).expectCloseWithoutReply()
            Scene().publish(to: node)
            try await connect(node).expectInline(question, is: address)
        }
    }

    @Test func `in the keyspace slots an error says why there is no primary`() async throws {
        try await withNode(configure: { $0.sentinelPort = 0 }) { node, _ in
            let client = try await connect(node)
            for line in [question, "SENTINEL MASTERS", "SENTINEL SENTINELS mymaster", "INFO"] {
                try await client.expectInline(line, shows: "is sharded (keyspace 'slots')")
            }
        }
    }

    @Test func `no command on keys or on the node is reachable at a Sentinel port`() async throws {
        let families = [
            "acl", "auth", "client", "command", "hello", "info", "ping", "psubscribe",
            "punsubscribe", "quit", "reset", "role", "sentinel", "subscribe", "unsubscribe",
        ]
        try await withSentinel { node, client in
            for spec in ServerCommand.table.all {
                let name = spec.fullName.split(separator: "|").map(String.init)
                guard !spec.id.isAtSentinelPort else {
                    #expect(families.contains(name[0]))
                    let mayBeAdmin = spec.isOfSentinel || spec.fullName == "client|no-evict"
                    #expect(mayBeAdmin || !spec.flags.contains(.admin), "\(spec.fullName)")
                    continue
                }
                let rest = repeatElement("1", count: max(0, abs(spec.arity) - name.count))
                try await client.send(words: name + rest)
                #expect(try await client.reply().hasPrefix("-ERR unknown "), "\(spec.fullName)")
            }
            try await client.expectInline("CLIENT KILL ID 1", shows: "at a Sentinel port")
            let other = try await node.client()
            try await other.expectInline(question, begins: "-ERR unknown command 'SENTINEL'")
            #expect(try await !other.ask("INFO", "everything").contains("# Sentinel"))
        }
    }

    @Test func `the options of a caching client are accepted, and have no effect`() async throws {
        try await withSentinel { node, client in
            try await client.expectInline("HELLO 3", shows: "sentinel")
            for line in ["TRACKING ON BCAST", "CACHING YES", "NO-EVICT ON"] {
                try await client.expectInline("CLIENT \(line)", is: "+OK\r\n")
            }
            try await client.expectInline("CLIENT TRACKING MAYBE", begins: "-ERR syntax error")
            try await node.client().expectInline("SET secret 1", is: "+OK\r\n")
            // An invalidation would arrive in place of one of these replies.
            try await client.expectInline("CLIENT GETREDIR", is: ":-1\r\n")
            try await client.expectInline("CLIENT INFO", shows: " flags=N ")
        }
    }

    @Test func `subscribers hear of a new primary, and of nothing that clients publish`()
        async throws
    {
        let ca = try CertificateAuthority()
        let settings = TLSSettings(showing: try ca.issue("node"), trusting: ca.file)
        let own = try TLSContext(settings)
        let trust = try TLSContext(TLSSettings(showing: nil, trusting: ca.file))
        try await withSentinel(configure: {
            $0.tls = TLSListening(own, separatePort: 0)
            $0.sentinelTLSPort = 0
        }) { node, plain in
            let port = try #require(node.server.sentinelPorts.tls)
            let sealed = try await RESPClient.connect(port: port) {
                try $0.addHandler(TLSHandler(connectingTo: ["127.0.0.1"], trust))
            }
            try await sealed.expectInline(question, shows: "7101")
            try await sealed.expectInline("PSUBSCRIBE *master", shows: "psubscribe")
            try await plain.expectInline("SUBSCRIBE +switch-master", shows: "subscribe")
            try await plain.expectInline("PING", is: "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
            try await node.client().expectInline("PUBLISH +switch-master forged", is: ":0\r\n")
            Scene().with { $0.hasFailedOver = true }.publish(to: node)
            try await plain.expectReply(
                is: plain.request([
                    "message", "+switch-master", "mymaster 127.0.0.1 7001 127.0.0.1 7004",
                ]))
            try await sealed.expectReply(
                is: sealed.request([
                    "pmessage", "*master", "+switch-master",
                    "mymaster 127.0.0.1 7101 127.0.0.1 7104",
                ]))
        }
    }

    @Test func `a Sentinel port asks for logins, rules and roles as the others do`() async throws {
        try await SecuredCluster.run(configure: { $0.sentinelPort = 0 }) { cluster, admin in
            try await admin.expectInline("CONFIG SET requirepass x", is: "+OK\r\n")
            try await admin.setUser("app", "+@handshake")
            try await admin.setUser("viewer", "+sentinel -sentinel|masters role=viewer")
            let client = try await connect(cluster.nodes[0])
            let failover = "SENTINEL FAILOVER mymaster"
            try await client.expectInline(question, begins: "-NOAUTH")
            try await client.expect("AUTH", "app", SecuredCluster.password, is: "+OK\r\n")
            try await client.expectInline(question, shows: "keyspace 'slots'")
            try await client.expectInline(failover, shows: "to run the 'sentinel|failover'")
            try await client.expectInline("SUBSCRIBE +switch-master", begins: "-NOPERM")
            try await client.expect("AUTH", "viewer", SecuredCluster.password, is: "+OK\r\n")
            try await client.expectInline("SENTINEL MASTERS", begins: "-NOPERM")
            try await client.expectInline(failover, shows: "needs a user with the role operator")
        }
    }

    @Test func `neither a slow script nor a pause holds the answers back`() async throws {
        try await withSentinel(configure: {
            $0.scripts.busyMilliseconds = 2
            $0.scripts.limitMilliseconds = 120_000
        }) { node, client in
            let slow = try await node.client()
            let other = try await node.client()
            let scripts = node.control.published.serving.scripts
            try await other.expectInline("PING", is: "+PONG\r\n")
            try await slow.send(words: ["EVAL", "while true do end", "0"])
            try await client.wait {
                scripts.slow.busy(at: node.control.now(), scripts.settings) != nil
            }
            try await client.expectInline(question, is: address)
            try await connect(node).expectInline(question, is: address)
            try await other.expectInline("SCRIPT KILL", is: "+OK\r\n")
            _ = try await slow.reply()
            try await slow.expectInline("CLIENT PAUSE 600000 ALL", is: "+OK\r\n")
            try await client.expectInline(question, is: address)
        }
    }
}
