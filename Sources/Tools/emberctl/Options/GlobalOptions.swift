import ArgumentParser
import Glibc

/// The options of every command: which cluster, with which credentials, and the form of the output.
struct GlobalOptions: ParsableArguments {
    @Option(
        name: [.customShort("e"), .long],
        help: ArgumentHelp(
            "HTTP addresses of nodes, separated by commas. [EMBER_ENDPOINTS]",
            valueName: "host:port"))
    var endpoints: String?

    @Option(
        help: ArgumentHelp("A saved context to use. [EMBER_CONTEXT]", valueName: "name"),
        completion: ContextCommand.names)
    var context: String?

    @Option(
        help: ArgumentHelp(
            """
            The file with the API token, or - for standard input. [EMBER_TOKEN_FILE, or EMBER_TOKEN]
            """,
            valueName: "file"), completion: .file())
    var tokenFile: String?

    @Option(
        help: ArgumentHelp(
            "The CA certificate for verifying the nodes. Enables TLS. [EMBER_CA_FILE]",
            valueName: "file"), completion: .file())
    var caFile: String?

    @Option(
        help: ArgumentHelp("A client certificate. [EMBER_CERT_FILE]", valueName: "file"),
        completion: .file())
    var certFile: String?

    @Option(
        help: ArgumentHelp(
            "The private key of the client certificate. [EMBER_KEY_FILE]", valueName: "file"),
        completion: .file())
    var keyFile: String?

    @Flag(help: "Use TLS without verifying the nodes. An impostor could steal your token.")
    var insecure = false

    @Option(
        help: ArgumentHelp(
            "How long to keep retrying a failed request.", valueName: "duration"))
    var retryTimeout = TimeSpan(.seconds(20))

    @Option(name: [.short, .long], help: ArgumentHelp("The output format.", valueName: "format"))
    var output = OutputFormat.table

    /// What the options say about the connection.
    var given: Context {
        Context(
            endpoints: endpoints.map(Context.split), token_file: tokenFile, ca_file: caFile,
            cert_file: certFile, key_file: keyFile)
    }

    /// A client for the cluster that the options, the variables or a context name.
    ///
    /// - Parameter fallback: The endpoint if nothing names one.
    func client(fallback: String? = nil) throws -> APIClient {
        var resolved = try Context.resolve(
            given, named: context, variables: Environment.variable, file: ContextFile.load)
        resolved.endpoints = resolved.endpoints ?? fallback.map { [$0] }
        let client = try resolved.client(retryTimeout: retryTimeout.duration, isInsecure: insecure)
        if insecure {
            Terminal.note(
                """
                \("warning:", .yellow) --insecure does not verify the nodes, so an impostor could \
                steal your token
                """)
        }
        if let id = resolved.cluster_id {
            client.require(clusterID: id)
            client.preferEndpointWithLeader()
        } else if let id = try identifyCluster(of: resolved, with: client) {
            client.require(clusterID: id)
        }
        return client
    }

    /// Finds the cluster if there is a choice of endpoints, or a context that can keep its id.
    private func identifyCluster(of resolved: Context, with client: APIClient) throws -> String? {
        let isSaved = (try? ContextFile.load())?.contexts.values.contains(resolved) == true
        guard isSaved || resolved.endpoints?.count ?? 0 > 1 else { return nil }
        guard let id = try client.identifyCluster() else { return nil }
        // A file that cannot be written does not stop the command.
        if isSaved, !insecure { try? ContextFile.pin(resolved, to: id) }
        return id
    }
}

/// The variables of the process.
enum Environment {
    /// Nil if it is not set, or empty. A line end after the value is dropped, because an
    /// environment file that was saved on Windows leaves a CR there.
    static func variable(_ name: String) -> String? {
        guard var value = exactVariable(name) else { return nil }
        if value.last?.isNewline == true { value.removeLast() }
        return value.isEmpty ? nil : value
    }

    /// The value with its line end. Nil if it is not set, or empty.
    static func exactVariable(_ name: String) -> String? {
        getenv(name).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
    }
}
