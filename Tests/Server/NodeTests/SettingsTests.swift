import BusSecurity
import ClusterEngine
import EmberCluster
import Glibc
import GossipProtocol
import HostSystem
import Logging
import NodeRuntime
import RESPAdapter
import Testing

@testable import ember_node

@Suite struct SettingsTests {
    private func read(
        _ arguments: [String], environment: [String] = []
    ) -> (settings: NodeSettings, problems: [String]) {
        let reader = SettingsReader(SettingSources(arguments: arguments, environment: environment))
        return (reader.settings, reader.problems)
    }

    @Test func `a data directory and a port are enough`() {
        let (settings, problems) = read(["--data-dir", "/tmp/d", "--port", "7001"])
        #expect(problems == [])
        #expect(settings.port == 7001)
        #expect(settings.httpPort == 8001)
        #expect(settings.busPort == 17001)
        #expect(settings.bind == "127.0.0.1")
    }

    @Test func `the listen queue holds a failover's reconnects, and is a setting`() {
        #expect(read(["--data-dir", "/tmp/d"]).settings.resp.backlog == 4_096)
        let (settings, problems) = read(["--data-dir", "/tmp/d", "--tcp-backlog", "20000"])
        #expect(problems == [])
        #expect(settings.resp.backlog == 20_000)
    }

    @Test func `a Sentinel port is announced as the kind of port that it is`() {
        let (settings, problems) = read([
            "--data-dir", "/tmp/d", "--sentinel-port", "26379", "--announce-sentinel-port", "99",
            "--sentinel-name", "jobs",
        ])
        #expect(problems == [])
        #expect(settings.sentinel.port == 26_379 && settings.resp.sentinelName == "jobs")
        var sentinel = settings.sentinel
        #expect(sentinel.announced(.init(plain: 1, tls: nil)) == .init(plain: 99, tls: nil))
        #expect(sentinel.announced(.init(plain: nil, tls: 1)) == .init(plain: nil, tls: 99))
        sentinel.tlsPort = 2
        #expect(sentinel.announced(.init(plain: 1, tls: 2)) == .init(plain: 99, tls: 2))
    }

    @Test(arguments: [
        ("--sentinel-port 6379", "--port and --sentinel-port are both 6379"),
        ("--sentinel-tls-port 26379", "requires both --port and --tls-port"),
        ("--announce-sentinel-port 26379", "requires --sentinel-port"),
        ("--sentinel-name ä", "is not a name"),
    ])
    func `settings of Sentinel that cannot work are refused`(options: String, message: String) {
        let words = options.split(separator: " ").map(String.init)
        let problems = read(["--data-dir", "/tmp/d"] + words).problems
        #expect(problems.count == 1 && problems[0].contains(message), "\(problems)")
    }

    @Test func `the names of the API are a list of hosts`() {
        let (settings, problems) = read(
            ["--data-dir", "/tmp/d", "--thread-timeout-ms", "900"],
            environment: ["EMBER_HTTP_HOSTS=a.example, b"])
        #expect(problems == [])
        #expect(settings.httpHosts == ["a.example", "b"])
        #expect(settings.engine.threadTimeout == .milliseconds(900))
        let wrong = read(["--data-dir", "/tmp/d", "--http-hosts", "a:80,*.example,c"]).problems
        #expect(wrong.count == 2)
    }

    @Test func `founders take their missing ports from the node`() {
        let (settings, problems) = read(
            ["--data-dir", "/tmp/d", "--port", "7001", "--bus-port", "9000"],
            environment: [
                "EMBER_FOUNDERS=A.test, b:7002,c:7003@7004,[::1]:7001,::2,d@9",
                "EMBER_REPLICAS_PER_SHARD=1",
            ])
        #expect(problems == [])
        #expect(settings.engine.forming.replicasPerShard == 1)
        #expect(
            settings.engine.forming.founders.map(\.address.description) == [
                "a.test:7001@9000", "b:7002@17002", "c:7003@7004", "::1:7001@9000",
                "::2:7001@9000", "d:7001@9",
            ])
    }

    @Test(arguments: [
        ("--founders a,b,A:6379", "A:6379 is listed twice"),
        ("--founders a,b,c --replicas-per-shard 3", "3 nodes are too few for a shard of 4"),
        ("--replicas-per-shard 1", "requires --founders"),
        ("--keyspace databases", "requires --founders"),
        ("--founders a,b --keyspace databases --replicas-per-shard 2", "few for a shard of 3"),
        ("--founders a,b:0", "'b:0' is not HOST"),
        ("--founders redis://a", "'redis://a' is not HOST"),
        ("--founders a:60000", "the ports of a:60000;"),
        ("--founders a --port 0", "the ports of a;"),
    ])
    func `founders that make no cluster are refused`(options: String, message: String) {
        let words = options.split(separator: " ").map(String.init)
        let problems = read(["--data-dir", "/tmp/d"] + words).problems
        #expect(problems.count == 1 && problems[0].contains(message), "\(problems)")
    }

    @Test(arguments: ["slots", "databases"], ["a", "a,b", "a,b,c,d,e"])
    func `shards get two replicas if the founders allow it, unless a number is given`(
        keyspace: String, founders: String
    ) {
        let words = ["--data-dir", "/tmp/d", "--founders", founders, "--keyspace", keyspace]
        let expected: Int = ["a": 0, "a,b": 1][founders] ?? 2
        #expect(read(words).problems == [])
        #expect(read(words).settings.engine.forming.replicasPerShard == expected)
        let (settings, problems) = read(words + ["--replicas-per-shard", "0"])
        #expect(problems == [] && settings.engine.forming.replicasPerShard == 0)
    }

    @Test func `a zone is one word`() {
        let (settings, problems) = read(
            ["--data-dir", "/tmp/d", "--stabilization-ms", "2000"],
            environment: ["EMBER_ZONE=rack-7"])
        #expect(problems == [])
        #expect(settings.engine.zone == "rack-7")
        #expect(settings.engine.voterControl.stabilizationTime == .seconds(2))
        #expect(read(["--data-dir", "/tmp/d", "--zone", "two words"]).problems.count == 1)
    }

    @Test func `a host label is one word`() {
        let (settings, problems) = read(["--data-dir", "/tmp/d", "--host-label", "metal-1"])
        #expect(problems == [])
        #expect(settings.engine.hostLabel == "metal-1")
        #expect(read(["--data-dir", "/tmp/d", "--host-label", "two words"]).problems.count == 1)
    }

    @Test func `an address that only this machine can use is warned about`() {
        func warnings(_ arguments: String...) -> [String] {
            let reader = SettingsReader(
                SettingSources(arguments: ["--data-dir", "/tmp/d"] + arguments, environment: []))
            #expect(reader.problems == [])
            return reader.warnings
        }
        let everywhere = ["--bind", "0.0.0.0", "--insecure-bind", "yes", "--announce-host"]
        let found = warnings(
            everywhere[0], everywhere[1], everywhere[2], everywhere[3],
            everywhere[4], "127.0.0.1")
        #expect(found.count == 1 && found.allSatisfy { $0.contains("--announce-host") })
        #expect(
            warnings(
                everywhere[0], everywhere[1], everywhere[2], everywhere[3], everywhere[4],
                "10.0.0.1") == [])
        #expect(warnings() == [])
        #expect(warnings("--announce-host", "10.0.0.1").first?.contains("set --bind") == true)
        #expect(warnings("--announce-host", "a.localhost") == [])
    }

    @Test func `memory has no limit, or one that keys fit into`() {
        let data = ["--data-dir", "/tmp/d"]
        #expect(read(data).settings.resp.memoryLimit == nil)
        #expect(read(data + ["--max-memory", "0"]).settings.resp.memoryLimit == nil)
        let (settings, problems) = read(
            data + ["--max-memory", "1073741824"], environment: ["EMBER_MAX_MEMORY=7"])
        #expect(problems == [])
        #expect(settings.resp.memoryLimit == 1 << 30)
        let few = read(data, environment: ["EMBER_MAX_MEMORY=7"]).problems
        #expect(few.count == 1 && few[0].contains("EMBER_MAX_MEMORY"), "\(few)")
        #expect(read(data + ["--max-memory", "1gb"]).settings.resp.memoryLimit == 1 << 30)
        #expect(read(data + ["--max-memory", "1GiB"]).settings.resp.memoryLimit == 1 << 30)
        // An empty store takes more than this.
        let small = read(data + ["--max-memory", "1mb"]).problems
        #expect(small.count == 1 && small[0].contains("2097152"), "\(small)")
        for text in ["1 gig", "1.5gbit", "4ib"] {
            let wrong = read(data + ["--max-memory", text]).problems
            #expect(wrong.count == 1 && wrong[0].contains("kb, mb, gb"), "\(wrong)")
        }
    }

    @Test func `two listeners cannot have one port`() {
        let data = ["--data-dir", "/tmp/d"]
        #expect(
            read(data + ["--port", "7790", "--bus-port", "7790"]).problems
                == ["--port and --bus-port are both 7790"])
        // The usual ports count as well.
        #expect(
            read(data + ["--port", "7001", "--http-port", "17001"]).problems
                == ["--http-port and --bus-port are both 17001"])
        #expect(read(data + ["--port", "0"]).problems == [])
    }

    @Test func `the option for disasters takes no value`() {
        let sources = SettingSources(
            arguments: ["--force-new-configuration", "--data-dir", "/tmp/d"], environment: [])
        #expect(sources.wantsForcedConfiguration)
        #expect(sources.problems == [])
        #expect(sources.values["data-dir"]?.text == "/tmp/d")
        #expect(Help.text.contains("--force-new-configuration"))
    }

    @Test func `the command line beats the environment`() {
        let (settings, problems) = read(
            ["--data-dir=/tmp/d", "--port=7001"],
            environment: ["EMBER_PORT=7002", "EMBER_LOG_LEVEL=debug", "PATH=/bin"])
        #expect(problems == [])
        #expect(settings.port == 7001)
        #expect(settings.logLevel == .debug)
    }

    @Test func `every problem is reported at once`() {
        let (_, problems) = read(
            [
                "--port", "70000", "--colour", "red", "--bind", "10.0.0.1", "--log-format", "xml",
                "stray",
            ])
        let expected = ["stray", "--colour", "data directory", "70000", "10.0.0.1", "xml"]
        for word in expected {
            #expect(problems.contains { $0.contains(word) }, "\(word) in \(problems)")
        }
    }

    @Test func `a mistyped option gets a guess`() {
        func problems(_ arguments: String...) -> [String] {
            SettingSources(arguments: ["--data-dir", "/tmp/d"] + arguments, environment: [])
                .problems
        }
        #expect(
            problems("--maxmemory", "1") == [
                "unknown option --maxmemory; did you mean --max-memory?"
            ])
    }

    @Test func `an unknown variable is worth a warning and stops nothing`() {
        let sources = SettingSources(
            arguments: ["--data-dir", "/tmp/d"],
            environment: ["EMBER_PROT=1", "PATH=/bin", "EMBER_ENDPOINTS=a", "EMBER_TOKEN_FILE=b"])
        #expect(sources.problems == [])
        #expect(sources.warnings.count == 1)
        #expect(sources.warnings.first?.contains("EMBER_PROT") == true)
    }

    @Test func `what Kubernetes sets for a service called ember is ignored, with one warning`() {
        let sources = SettingSources(
            arguments: ["--data-dir", "/tmp/d"],
            environment: [
                "EMBER_PORT=tcp://10.96.0.7:7501", "EMBER_HTTP_PORT=tcp://10.96.0.8:80",
                "EMBER_PORT_7501_TCP_ADDR=10.96.0.7", "EMBER_SERVICE_HOST=10.96.0.7",
                "EMBER_SERVICE_PORT_RESP=7501", "EMBER_BUS_PORT=17000",
            ])
        #expect(sources.problems == [])
        #expect(sources.warnings.count == 1)
        #expect(sources.warnings.first?.contains("enableServiceLinks") == true)
        #expect(sources.values["port"] == nil)
        #expect(sources.values["bus-port"]?.text == "17000")
    }

    @Test func `quotes around a value are taken off`() {
        let file = "/tmp/ember-settings-\(UInt64.random(in: 0 ... .max))"
        defer { unlink(file) }
        let text = """
            # one node\r
            data-dir = "/var/lib/my ember"  # with a space\r
            announce-host='n1.test'\r
            port 7001 # plain\r
            \r

            """
        let descriptor = open(file, O_CREAT | O_WRONLY, 0o600)
        _ = text.withCString { Glibc.write(descriptor, $0, strlen($0)) }
        close(descriptor)
        let (settings, problems) = read(["--config", file], environment: ["EMBER_ZONE=\"b\""])
        #expect(problems == [])
        #expect(settings.dataDirectory == "/var/lib/my ember")
        #expect(settings.announceHost == "n1.test")
        #expect(settings.port == 7001)
        #expect(settings.engine.zone == "b")
    }

    @Test(arguments: ["a:b", "a\"b", "127.0.0.1:7001", "[h]"])
    func `a host that cannot be is not announced`(host: String) {
        let (_, problems) = read(["--data-dir", "/tmp/d", "--announce-host", host])
        #expect(problems.count == 1)
        #expect(problems.first?.contains("is not a valid host") == true)
        let good = read(["--data-dir", "/tmp/d", "--announce-host", "[::1]"])
        #expect(good.settings.announceHost == "::1")
    }

    @Test func `a port without room for its neighbours says which option to give`() {
        let (_, problems) = read(["--data-dir", "/tmp/d", "--port", "60000"])
        #expect(problems.count == 1)
        #expect(problems.first?.contains("--bus-port") == true)
    }

    @Test func `a secret file is read only when nobody else can read it`() throws {
        let path = "/tmp/ember-secret-\(UInt64.random(in: 0 ... .max))"
        let secret = "a+secret+of+many+characters"
        defer { unlink(path) }
        func write(_ text: String, mode: mode_t) {
            unlink(path)
            let descriptor = open(path, O_CREAT | O_WRONLY, mode)
            _ = text.withCString { Glibc.write(descriptor, $0, strlen($0)) }
            close(descriptor)
        }
        let arguments = ["--data-dir", "/tmp/d", "--cluster-secret-file", path]
        #expect(read(arguments).1.first?.contains("No such file") == true)
        write(secret, mode: 0o644)
        #expect(read(arguments).1.first?.contains("chmod 600") == true)
        write("short", mode: 0o600)
        #expect(read(arguments).1.first?.contains("line 1: the secret has 5 characters") == true)
        write("# ours\n\(secret)\n", mode: 0o600)
        let (settings, problems) = read(arguments + ["--cluster-secret-phase", "sending"])
        #expect(problems == [])
        #expect(settings.protection?.phase == .sending)
        #expect(settings.secretFile == path)
        #expect(read(arguments + ["--cluster-secret-phase", "on"]).1.count == 1)
        let alone = ["--data-dir", "/tmp/d", "--cluster-secret-phase", "sending"]
        #expect(read(alone).1.first?.contains("requires --cluster-secret-file") == true)
    }

    @Test func `a group may read a secret file of root, and no other`() {
        #expect(SecretFile.isPrivate(mode: 0o440, owner: 0))
        #expect(!SecretFile.isPrivate(mode: 0o440, owner: 1_000))
        #expect(!SecretFile.isPrivate(mode: 0o660, owner: 0))
        #expect(!SecretFile.isPrivate(mode: 0o444, owner: 0))
    }

    @Test func `a bootstrap token needs a cluster secret, and a file that is private`() throws {
        let path = "/tmp/ember-token-\(UInt64.random(in: 0 ... .max))"
        defer { for file in [path, path + ".secret"] { unlink(file) } }
        func write(_ text: String, to file: String, mode: mode_t = 0o600) {
            unlink(file)
            let descriptor = open(file, O_CREAT | O_WRONLY, mode)
            _ = text.withCString { Glibc.write(descriptor, $0, strlen($0)) }
            close(descriptor)
        }
        let long = String(repeating: "t", count: 22)
        let bare = ["--data-dir", "/tmp/d"]
        write(long, to: path + ".secret")
        let token = bare + ["--bootstrap-token-file", path]
        let both = token + ["--cluster-secret-file", path + ".secret"]
        func problem(_ arguments: [String]) -> String { read(arguments).1.joined() }
        #expect(problem(both).contains("No such file"))
        write(long, to: path, mode: 0o644)
        #expect(problem(both).contains("chmod 600"))
        write("tiny", to: path)
        #expect(problem(both).contains("22 characters") && !problem(both).contains("tiny"))
        write("# \(long)a\n\(long)b\r\n\(long)c\n", to: path)
        #expect(problem(both) == "")
        #expect(try BootstrapTokens.read(path).count == 2)
        for arguments in [token, both + ["--cluster-secret-phase", "sending"]] {
            #expect(problem(arguments).contains("requires --cluster-secret-file"))
        }
        // Without a certificate, tokens would cross the network in clear.
        #expect(problem(both + ["--bind", "10.0.0.1"]).contains("--insecure-bind"))
        #expect(problem(both + ["--require-auth", "yes"]) == "")
    }

    @Test func `a node that requires authentication names the command that makes credentials`() {
        let bare = ["--data-dir", "/tmp/d", "--port", "7001"]
        let problems = read(bare, environment: ["EMBER_REQUIRE_AUTH=yes"]).problems
        #expect(problems.count == 1)
        #expect(problems.joined().contains("run ember-make-credentials"))
        #expect(problems.joined().contains("EMBER_REQUIRE_AUTH=no into /etc/ember/7001.env"))
        #expect(read(bare, environment: ["EMBER_REQUIRE_AUTH=no"]).problems == [])
    }

    @Test func `timing that contradicts itself is refused`() {
        let (_, problems) = read([
            "--data-dir", "/tmp/d", "--heartbeat-interval-ms", "200", "--lease-ms", "500",
            "--election-timeout-ms", "300", "--probe-timeout-ms", "300",
        ])
        #expect(problems.count == 3)
    }

    @Test func `a lease needs no other timing down to 450 ms, and a given timing is kept`() {
        let base = ["--data-dir", "/tmp/d", "--lease-ms"]
        #expect(read(base + ["450"]).problems == [])
        #expect(read(base + ["450"]).settings.engine.overrides == [])
        #expect(read(base + ["449"]).problems.count == 1)
        #expect(read(base + ["300", "--election-timeout-ms", "100"]).problems == [])
        let given = read(base + ["5000", "--election-timeout-ms", "300"])
        #expect(given.settings.engine.overrides == [.election])
    }

    @Test func `the help lists every setting with its variable`() {
        for setting in Setting.all {
            #expect(Help.text.contains("--\(setting.name) "))
            #expect(Help.text.contains(setting.variable))
        }
    }

    @Test func `no two rows have one name, and only the data directory has no default`() {
        #expect(Set(Setting.all.map(\.name)).count == Setting.all.count)
        #expect(Setting.all.filter { $0.defaultText == nil }.map(\.name) == ["data-dir"])
    }

    @Test func `a size is taken up to its limits, with or without a unit`() {
        let base = ["--data-dir", "/tmp/d", "--client-buffer-limit"]
        #expect(read(base + ["1048576"]).settings.resp.heldInputLimit == 1 << 20)
        #expect(read(base + ["1024mb"]).settings.resp.heldInputLimit == 1 << 30)
        // With 0, which means no limit elsewhere, every transaction would fail.
        for text in ["0", "256", "1025mb"] {
            #expect(
                read(base + [text]).problems
                    == ["--client-buffer-limit: '\(text)' is not a size from 1mb to 1gb"])
        }
        #expect(
            read(base + ["8mb", "--max-memory-clients", "7mb"]).problems
                == ["--max-memory-clients must be at least --client-buffer-limit"])
    }

    @Test func `options take the spellings of other tools, and say why they refuse one`() {
        let base = ["--data-dir", "/tmp/d"]
        let good = read(base + ["--max-memory", "1.5Gi", "--lease-ms", "2s", "--witness", "Off"])
        #expect(good.problems == [] && good.settings.resp.memoryLimit == 3 << 29)
        #expect(good.settings.engine.leaseLength == .seconds(2))
        #expect(!good.settings.hasWitness)
        let slow = read(base + ["--slowlog-log-slower-than-us", "25ms"])
        #expect(slow.settings.resp.slowLogMicroseconds == 25_000)
        for (option, text, cause) in [
            ("--client-buffer-limit", "-1", "negative"), ("--client-buffer-limit", "+1", "KiB"),
            ("--client-buffer-limit", "", "KiB"), ("--max-memory", "1,5gb", "comma"),
            ("--max-memory", "1.00G", "write GiB"),
            ("--lease-ms", "1M", "minutes or months"), ("--lease-ms", "1h", "200 to 120000"),
        ] {
            #expect(read(base + [option, text]).problems.map { $0.contains(cause) } == [true])
        }
    }

    @Test func `a number is taken up to its limits, and has no sign`() {
        let base = ["--data-dir", "/tmp/d", "--io-threads"]
        #expect(read(base + ["64"]).settings.resp.threads == 64)
        for text in ["65", "-1", "+1", ""] {
            #expect(
                read(base + [text]).problems
                    == ["--io-threads: '\(text)' is not a number from 1 to 64"])
        }
    }

    @Test func `persistence can be turned off`() {
        let (settings, problems) = read(["--data-dir", "/tmp/d", "--persistence", "none"])
        #expect(problems == [])
        #expect(settings.persistence == .off)
    }

    @Test func `log values are quoted when they need it`() {
        #expect(LineLogHandler.quotedIfNeeded("plain-1") == "plain-1")
        #expect(LineLogHandler.quotedIfNeeded("two words") == "\"two words\"")
        #expect(LineLogHandler.json(.stringConvertible(UInt64(7))) == "7")
        #expect(LineLogHandler.json("7") == "\"7\"")
        #expect(LineLogHandler.json(.array(["a", "b"])) == "[\"a\",\"b\"]")
        #expect(LineLogHandler.text(.array(["a", "b"])) == "\"a, b\"")
        #expect(LineLogHandler.quoted("a\"b\n\u{1}") == "\"a\\\"b\\n\\u0001\"")
    }

    @Test func `a gossip profile sets the timing, and single settings go before it`() {
        let base = ["--data-dir", "/tmp/d"]
        #expect(read(base).settings.engine.gossip == .lan)
        let wan = read(base + ["--gossip-profile", "wan", "--probe-timeout-ms", "700"])
        #expect(wan.problems == [])
        var expected = GossipProfile.wan.settings
        expected.probeTimeout = .milliseconds(700)
        #expect(wan.settings.engine.gossip == expected)
        let wrong = read(base + ["--gossip-profile", "moon", "--probe-timeout-ms", "900"]).problems
        #expect(wrong.contains { $0.contains("'moon'") && $0.contains("'lan', 'wan' or 'local'") })
        #expect(wrong.contains { $0.contains("must be shorter than the probe interval") })
    }
}
