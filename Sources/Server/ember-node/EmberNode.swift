// The entry point. It reads the settings, sets up logging and signals, and runs a `Node`. It turns
// an error into one sentence and an exit status: 64 for wrong settings, 69 for everything else.

import Glibc
import HostSystem
import Logging
import NodeRuntime
import RESPAdapter
import TransportSecurity

@main
enum EmberNode {
    static func main() async {
        // With a zone that counts leap seconds, the C library would shift times in UTC too.
        setenv("TZ", "UTC0", 1)
        let sources = SettingSources(
            arguments: Array(CommandLine.arguments.dropFirst()), environment: environment())
        if sources.wantsHelp { return print(Help.text, terminator: "") }
        if sources.wantsVersion { return print("ember-node \(Node.version)") }
        let reader = SettingsReader(sources)
        var settings = reader.settings
        settings.resp.configFile = sources.configFile
        guard reader.problems.isEmpty, let tls = settings.tlsContext else {
            for message in sources.messages(for: reader.problems) { complain(message) }
            exit(EX_USAGE)
        }
        CrashHandler.install(dumpsCore: settings.dumpsCore, logsJSON: settings.logFormat == .json)
        if sources.wantsForcedConfiguration { return forceConfiguration(settings.dataDirectory) }
        if let id = sources.exportedEntry { return exportSetAside(id, in: settings.dataDirectory) }
        // A write to a closed connection must fail, and not end the process.
        signal(SIGPIPE, SIG_IGN)
        // A reload must not end a node that is still starting. The node traps the signal later.
        signal(SIGHUP, SIG_IGN)
        await run(settings, tls, warnings: reader.warnings)
    }

    private static func run(_ settings: NodeSettings, _ tls: TLSContext, warnings: [String]) async {
        // The witness is a fork, so it starts while this process has little memory.
        let witness = settings.hasWitness ? Witness() : nil
        let queue = LogQueue(format: settings.logFormat)
        LoggingSystem.bootstrap { _ in LineLogHandler(logLevel: settings.logLevel, queue: queue) }
        let log = Logger(label: "ember-node")
        for warning in warnings { log.warning("\(warning)") }
        if settings.hasWitness, witness == nil {
            log.warning(
                """
                cannot start the witness process (crash watchdog); if this node crashes, failover \
                will take longer
                """)
        }
        let systemd = getenv("NOTIFY_SOCKET").flatMap { NotifySocket(name: String(cString: $0)) }
        let node = Node(
            settings: settings, tls: tls, witness: witness, systemd: systemd, log: log,
            logQueue: queue)
        // A request to the bucket may still run, and the exit handler of GnuTLS would crash it.
        let hasBucket = settings.archive.url.hasPrefix("s3:")
        do {
            try await node.run()
            queue.drain()
            if hasBucket { _exit(EX_OK) }
        } catch is CancellationError {
            queue.drain()
        } catch {
            queue.drain()
            complain("\(error)")
            if hasBucket { _exit(EX_UNAVAILABLE) }
            exit(EX_UNAVAILABLE)
        }
    }

    private static func forceConfiguration(_ directory: String) {
        do {
            let report = try DataDirectory.forceNewConfiguration(in: directory)
            for line in report { print(line) }
        } catch {
            complain("\(error)")
            exit(EX_UNAVAILABLE)
        }
    }

    private static func exportSetAside(_ id: String, in directory: String) {
        do {
            if try DataDirectory.exportSetAside(id, in: directory, write: writeOutput) { return }
            complain(
                """
                parts of the set-aside files of \(id) are missing or damaged, so some keys in the \
                export may be missing or incomplete
                """)
        } catch {
            complain("\(error)")
            exit(EX_UNAVAILABLE)
        }
    }

    private static func writeOutput(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(STDOUT_FILENO, $0.baseAddress, $0.count) }
            guard count >= 0 || errno == EINTR else {
                complain("cannot write the output: \(String(cString: strerror(errno)))")
                exit(EX_UNAVAILABLE)
            }
            rest = rest.dropFirst(max(0, count))
        }
    }

    private static func environment() -> [String] {
        var result: [String] = []
        var next = environ
        while let entry = next.pointee {
            result.append(String(cString: entry))
            next += 1
        }
        return result
    }

    private static func complain(_ sentence: String) {
        let line = "ember-node: \(sentence)\n"
        line.withCString { _ = write(STDERR_FILENO, $0, strlen($0)) }
    }
}
