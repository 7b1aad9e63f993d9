import Glibc
import HostSystem
import TransportSecurity

/// How to reach one cluster. Options, variables and saved contexts each give a part of it.
struct Context: Codable, Hashable, Sendable {
    /// A node with default settings, and the first node of a local cluster.
    static let defaultEndpoints = ["127.0.0.1:\(Endpoint.defaultPort)", "127.0.0.1:8001"]

    var endpoints: [String]?
    /// The token itself. It goes before `token_file`.
    var token: String?
    var token_file: String?
    var ca_file: String?
    var cert_file: String?
    var key_file: String?
    /// Saved when a node of the cluster first answers. No node of another cluster gets a request.
    var cluster_id: String?

    static func split(_ list: String) -> [String] {
        list.split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    /// Options go before variables, and variables before the context.
    ///
    /// Credentials must not reach a cluster that they are not meant for. So `--context` hides the
    /// variables, and the current context counts only if nothing else names endpoints.
    static func resolve(
        _ options: Context, named name: String?, variables: (String) -> String?,
        file: () throws -> ContextFile
    ) throws -> Context {
        if let name { return try options.completed(by: file().context(named: name)) }
        let given = options.completed(
            by: Context(
                endpoints: variables("EMBER_ENDPOINTS").map(split), token: variables("EMBER_TOKEN"),
                token_file: variables("EMBER_TOKEN_FILE"), ca_file: variables("EMBER_CA_FILE"),
                cert_file: variables("EMBER_CERT_FILE"), key_file: variables("EMBER_KEY_FILE")))
        if let name = variables("EMBER_CONTEXT") {
            return try given.completed(by: file().context(named: name))
        }
        guard given.endpoints == nil else { return given }
        let saved = try file()
        return try saved.current.map { try given.completed(by: saved.context(named: $0)) } ?? given
    }

    /// Takes from the other one what this one does not say.
    func completed(by other: Context) -> Context {
        let tokenSource = token != nil || token_file != nil ? self : other
        // The token of an `https://` context must not go in clear to an address without a scheme.
        let scheme = other.namesHTTPS ? "https://" : ""
        let own = endpoints?.map { Self.hasScheme($0) ? $0 : scheme + $0 }
        return Context(
            endpoints: own ?? other.endpoints, token: tokenSource.token,
            token_file: tokenSource.token_file, ca_file: ca_file ?? other.ca_file,
            cert_file: cert_file ?? other.cert_file,
            key_file: key_file ?? (cert_file == nil ? other.key_file : nil),
            cluster_id: cluster_id ?? other.cluster_id)
    }

    /// Checks the addresses and reads the token. It does not connect.
    ///
    /// - Parameter isInsecure: Use TLS without verifying the nodes. No context can save that.
    func client(retryTimeout: Duration, isInsecure: Bool = false) throws -> APIClient {
        for path in [ca_file, cert_file, key_file].compactMap({ $0 }) where access(path, R_OK) != 0
        {
            throw LocalFile.error("read", path)
        }
        let given = try token.map {
            try Secret.parse($0, as: .token, from: "the token of EMBER_TOKEN or of the context")
        }
        let files: CurlFiles
        do {
            files = try CurlFiles(caFile: ca_file, certificateFile: cert_file, keyFile: key_file)
        } catch {
            throw CommandError(error.description, status: .usage)
        }
        let credentials = Credentials(
            token: try given ?? token_file.map(Secret.token), caFile: files.caFile,
            certFile: files.certificateFile, keyFile: files.keyFile, verifiesNodes: !isInsecure)
        return APIClient(
            endpoints: try parsedEndpoints(prefersTLS: isInsecure), credentials: credentials,
            retryTimeout: retryTimeout)
    }

    /// Then endpoints without a scheme use TLS too.
    private var namesHTTPS: Bool { (endpoints ?? []).contains { $0.hasPrefix("https://") } }

    private static func hasScheme(_ text: String) -> Bool {
        text.hasPrefix("http://") || text.hasPrefix("https://")
    }

    private func parsedEndpoints(prefersTLS: Bool) throws -> [Endpoint] {
        let texts = endpoints ?? Self.defaultEndpoints
        let usesTLS = prefersTLS || ca_file != nil || cert_file != nil || namesHTTPS
        return try (texts.isEmpty ? [""] : texts).map { text in
            guard let endpoint = Endpoint(text, usesTLS: usesTLS) else {
                throw CommandError(
                    "'\(text)' is not a valid endpoint",
                    hint: "write HOST:PORT or https://HOST:PORT, with the node's HTTP port",
                    status: .usage)
            }
            return endpoint
        }
    }
}
