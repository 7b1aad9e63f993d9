import ArgumentParser
import Glibc

struct DevCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "(beta) Runs a cluster on this machine, for trying things out.",
        discussion: """
            Each node is an ordinary ember-node process on loopback. The binary is taken from \
            EMBER_NODE if set, otherwise from emberctl's directory or PATH. Other EMBER_ variables \
            are passed to the nodes as settings.
            """,
        subcommands: [Up.self, Down.self, Status.self, Kill.self])

    struct Up: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "up",
            abstract: "(beta) Starts any nodes that are not running, and forms the cluster.",
            discussion: """
                Returns when the cluster is healthy and stable. Run it again to bring back a node \
                that you have killed, or to add replicas. It makes the context 'dev' the current \
                one, so that other commands go to this cluster.
                """)

        @Option(
            help: ArgumentHelp(
                """
                The total number of nodes; by default enough for three shards, or 3 with \
                --keyspace databases.
                """,
                valueName: "count"))
        var nodes: Int?

        @Option(
            help: ArgumentHelp(
                "Replicas per primary; by default 0, or all other nodes with --keyspace databases.",
                valueName: "count"))
        var replicas: Int?

        @Option(help: KeyspaceArgument.help)
        var keyspace: KeyspaceArgument?

        @Option(help: DurabilityArgument.help)
        var durability: DurabilityArgument?

        @Option(
            help: ArgumentHelp(
                """
                The Redis port of the first node; by default 7001. The HTTP port is the Redis port \
                + 1000.
                """,
                valueName: "port"))
        var basePort: Int?

        @Flag(help: "Enables TLS and a cluster secret, and requires clients to authenticate.")
        var secure = false

        @Flag(help: "Enables an archive in the cluster's directory, for point-in-time restore.")
        var archive = false

        @Flag(help: "Does not create or select the 'dev' context.")
        var noContext = false

        @OptionGroup var dev: DevOptions

        func run() throws {
            let path = try dev.path()
            var cluster =
                try DevCluster.open(path) ?? DevCluster.create(path, as: shape(after: nil))
            try cluster.lock()
            cluster.shape = try shape(after: cluster)
            if !noContext { try checkContextName(of: cluster) }
            if archive { try addArchive(to: cluster) }
            try cluster.save()
            try cluster.makeCredentials()
            try DevLauncher.bringUp(cluster, durability: durability)
            if !noContext { try select(cluster) }
            let status = DevStatus(of: cluster)
            try dev.output.print(status) { status.lines + suggestions(for: cluster) }
        }

        /// What the options leave out stays. Once nodes have run, only replicas and spares can be
        /// added.
        private func shape(after cluster: DevCluster?) throws -> DevShape {
            var shape =
                cluster?.shape
                ?? DevShape(nodeCount: 3, replicas: 0, basePort: 7001, isSecure: false)
            let shardCount = shape.shardCount
            if keyspace == .databases, shape.keyspace == .slots {
                shape.replicas = min(max(nodes ?? shape.nodeCount, 1), DevShape.nodeLimit) - 1
            }
            shape.keyspace = keyspace ?? shape.keyspace
            let former = shape.replicas
            shape.replicas = replicas ?? shape.replicas
            let size = min(max(shape.replicas, 0), 1_000) + 1
            // With databases the spares stay, and each further replica is a new node.
            let grown = shape.nodeCount + max(size - 1 - former, 0)
            shape.nodeCount = nodes ?? (shape.keyspace == .slots ? shardCount * size : grown)
            shape.basePort = basePort ?? shape.basePort
            shape.isSecure = secure || shape.isSecure
            try shape.check()
            guard let cluster, cluster.hasData else { return shape }
            let old = cluster.shape
            guard shape.shardCount == old.shardCount, shape.replicas >= old.replicas,
                shape.basePort == old.basePort, shape.isSecure == old.isSecure,
                shape.keyspace == old.keyspace,
                shape.nodeCount - shape.replicas >= old.nodeCount - old.replicas
            else {
                throw CommandError(
                    """
                    \(cluster.directory) contains a cluster with different options: --nodes \
                    \(old.nodeCount) --replicas \(old.replicas) --base-port \(old.basePort)
                    """
                        + (old.keyspace == .slots ? "" : " --keyspace databases")
                        + (old.isSecure ? " --secure" : ""),
                    hint:
                        "remove it with '\(dev.command("down --clean"))', or choose another --dir"
                )
            }
            return shape
        }

        private func addArchive(to cluster: DevCluster) throws {
            guard access(cluster.archive, F_OK) != 0 else { return }
            let running = DevNode.processes()
            guard !cluster.nodes.contains(where: { running[$0.dataDirectory] != nil }) else {
                throw CommandError(
                    "cannot enable the archive while the nodes are running",
                    hint: "stop them with '\(dev.command("down"))' first; the data is kept")
            }
            try Directory.make(cluster.archive, mode: 0o700)
        }

        /// A context of that name for another machine may hold the only copy of a token.
        private func checkContextName(of cluster: DevCluster) throws {
            let name = dev.contextName(for: cluster)
            let texts: [String] = (try? ContextFile.load())?.contexts[name]?.endpoints ?? []
            let isLocal = texts.allSatisfy { Endpoint($0, usesTLS: false)?.isLoopback == true }
            guard !isLocal else { return }
            throw CommandError(
                "the context '\(name)' belongs to another cluster",
                hint: "add --no-context, or run 'emberctl context delete \(name)'", status: .usage)
        }

        private func select(_ cluster: DevCluster) throws {
            let name = dev.contextName(for: cluster)
            try ContextFile.update { file in
                if let former = file.current, former != name {
                    Terminal.note("The current context is '\(name)' now; it was '\(former)'.")
                }
                file.contexts[name] = cluster.context(for: cluster.nodes)
                file.current = name
            }
            for variable in ["EMBER_ENDPOINTS", "EMBER_CONTEXT"]
            where Environment.variable(variable) != nil {
                Terminal.note(
                    "\("warning:", .yellow) \(variable) is set and overrides the 'dev' context")
            }
        }

        private func suggestions(for cluster: DevCluster) -> [StyledText] {
            let first = cluster.nodes[0]
            let url = cluster.url(of: cluster.nodes[0])
            let trust = "--cacert \(cluster.file("node.crt"))"
            let token = cluster.file("token")
            let isSecure = cluster.shape.isSecure
            // Every user of the machine can read the arguments of a process.
            let (password, header) =
                isSecure
                ? (
                    "REDISCLI_AUTH=$(cat \(token)) ",
                    "sed 's/^/Authorization: Bearer /' \(token) | "
                )
                : ("", "")
            let login = isSecure ? " --tls \(trust) --user bootstrap" : ""
            let bearer = isSecure ? " \(trust) -H @-" : ""
            let mode = cluster.shape.keyspace == .slots ? " -c" : ""
            let commands = [
                noContext ? nil : "emberctl status",
                "\(password)redis-cli\(mode) -p \(first.port)\(login) set foo bar",
                first.sentinelPort.map {
                    "\(password)redis-cli -p \($0)\(login) sentinel master mymaster"
                },
                "\(header)curl -s\(bearer) \(url)/v1/cluster",
                dev.command("kill \(cluster.shape.shardCount)"),
                dev.command("down"),
            ]
            let console: StyledText =
                "The console is at \(url)/\(isSecure ? " and takes the token in \(token)" : "")"
            return [console, "", "Try:"] + commands.compactMap { $0 }.map { "  \($0)" }
        }
    }

    struct Down: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "down",
            abstract: "(beta) Stops all nodes or a single node, and keeps the data.",
            discussion: "If you stop only a primary, it first hands its shard over to a replica.")

        @Argument(
            help: "The node to stop: its number (from 1) or Redis port; by default all nodes.")
        var node: String?

        @Flag(help: "Also removes the data, the logs and the context.")
        var clean = false

        @OptionGroup var dev: DevOptions

        func validate() throws {
            if clean, node != nil {
                throw ValidationError(
                    "--clean removes the whole cluster, and cannot be combined with a node.")
            }
        }

        func run() throws {
            guard let cluster = try DevCluster.open(dev.path()) else {
                return Terminal.note("Nothing to do: \(try dev.absence().description).")
            }
            try cluster.lock()
            let nodes = try node.map { [try cluster.node(named: $0)] } ?? cluster.nodes
            // Nodes whose data is removed need not take the time to stop in order.
            let count = try DevCommand.end(nodes, with: clean ? SIGKILL : SIGTERM)
            let stopped = "Stopped \(Format.count(count, "node"))"
            guard clean else {
                return dev.output.say(
                    "\(stopped). '\(dev.command("up"))' restarts with the same data.")
            }
            try forget(cluster)
            guard try cluster.remove() else {
                return dev.output.say(
                    "\(stopped), and removed the data. Other files stay in \(cluster.directory).")
            }
            dev.output.say("\(stopped), and removed \(cluster.directory).")
        }

        /// No other context becomes the current one: the next command could be meant for this one.
        private func forget(_ cluster: DevCluster) throws {
            let name = dev.contextName(for: cluster)
            var saved = (try? ContextFile.load())?.contexts[name]
            saved?.cluster_id = nil
            guard saved == cluster.context(for: cluster.nodes) else { return }
            try ContextFile.update { file in
                file.contexts[name] = nil
                if file.current == name { file.current = nil }
            }
        }
    }

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "(beta) Shows which nodes are running.",
            discussion: "Exits with 3 if any node is stopped.")

        @OptionGroup var dev: DevOptions

        func run() throws {
            let status = DevStatus(of: try dev.cluster())
            try dev.output.print(status) { status.lines }
            if status.nodes.contains(where: { $0.pid == nil }) { throw CommandError(.unhealthy) }
        }
    }

    struct Kill: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "kill",
            abstract: "(beta) Kills a node with SIGKILL to simulate a crash.")

        @Argument(help: "The node's number (from 1) or Redis port.") var node: String
        @OptionGroup var dev: DevOptions

        func run() throws {
            let victim = try dev.cluster().node(named: node)
            let again = "'\(dev.command("up"))' starts it again"
            guard try DevCommand.end([victim], with: SIGKILL) > 0 else {
                throw CommandError("node \(victim.number) is not running", hint: again)
            }
            dev.output.say("Killed node \(victim.number) on \(victim.address). \(again).")
        }
    }

    /// A node that stops hands its shard over and flushes its keys, which takes a second or two.
    private static let stopTimeout = Duration.seconds(20)

    /// Sends the signal to those that run, waits for their end, and returns their number.
    private static func end(_ nodes: [DevNode], with signal: Int32) throws -> Int {
        func running() -> [pid_t] {
            let processes = DevNode.processes()
            return nodes.compactMap { processes[$0.dataDirectory] }
        }
        let pids = running()
        for pid in pids where kill(pid, signal) != 0 && errno != ESRCH {
            throw LocalFile.error("stop", "the process \(pid)")
        }
        let deadline = ContinuousClock.now + stopTimeout
        while let pid = running().first {
            guard ContinuousClock.now < deadline else {
                throw CommandError(
                    "the process \(pid) is still running after \(Format.duration(stopTimeout))",
                    hint: "kill it with 'emberctl dev kill'; acknowledged changes are on disk",
                    status: .timedOut)
            }
            try Interrupt.sleep(.milliseconds(20))
        }
        for node in nodes { unlink(node.pidFile) }
        return pids.count
    }
}

/// Which local cluster a command is about.
struct DevOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The directory for data and logs; by default ~/.local/state/ember/local-cluster.",
            valueName: "directory"), completion: .directory)
    var dir: String?

    @OptionGroup var options: GlobalOptions

    var output: OutputFormat { options.output }

    func path() throws -> String {
        let state =
            Environment.variable("XDG_STATE_HOME")
            ?? Environment.variable("HOME").map { $0 + "/.local/state" }
        guard let path = dir ?? state.map({ $0 + "/ember/local-cluster" }) else {
            throw CommandError(
                "HOME is not set", hint: "specify a directory with --dir", status: .usage)
        }
        try Directory.requireLocal(path)
        return path
    }

    func cluster() throws -> DevCluster {
        guard let cluster = try DevCluster.open(path()) else { throw try absence() }
        return cluster
    }

    /// Says that the directory has no cluster, and where others run.
    func absence() throws -> CommandError {
        let parents = DevNode.processes().keys.compactMap { path in
            path.lastIndex(of: "/").map { String(path[..<$0]) }
        }
        return CommandError(
            "there is no local cluster in \(try path())",
            details: Set(parents).filter(DevCluster.exists).sorted().map {
                "a local cluster is running in another directory; select it with --dir \($0)"
            },
            hint: "start one with '\(command("up"))'")
    }

    /// A command line for the same cluster.
    func command(_ words: String) -> String {
        "emberctl dev \(words)" + (dir.map { " --dir \($0)" } ?? "")
    }

    /// Clusters that run side by side have different ports.
    func contextName(for cluster: DevCluster) -> String {
        dir == nil ? "dev" : "dev-\(cluster.shape.basePort)"
    }
}
