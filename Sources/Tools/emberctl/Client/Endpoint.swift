/// Where the REST API of one node is.
struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    /// The HTTP port of a node with default settings.
    static let defaultPort: UInt16 = 7379

    var usesTLS: Bool
    /// A name or an IP address, without brackets.
    var host: String
    var port: UInt16

    init(host: String, port: UInt16, usesTLS: Bool) {
        self.usesTLS = usesTLS
        self.host = host
        self.port = port
    }

    /// Reads `[http[s]://]HOST[:PORT]`, with an IPv6 address in brackets.
    ///
    /// - Parameter usesTLS: Applies when the text names no scheme.
    init?(_ text: String, usesTLS: Bool, defaultPort: UInt16 = Endpoint.defaultPort) {
        var rest = text[...]
        self.usesTLS = usesTLS
        for (scheme, isSecure) in [("http://", false), ("https://", true)]
        where rest.hasPrefix(scheme) {
            rest = rest.dropFirst(scheme.count)
            self.usesTLS = isSecure
        }
        if rest.last == "/" { rest = rest.dropLast() }
        port = defaultPort
        if rest.last != "]", let colon = rest.lastIndex(of: ":") {
            guard let number = UInt16(rest[colon...].dropFirst()), number > 0 else { return nil }
            port = number
            rest = rest[..<colon]
        }
        let isBracketed = rest.first == "[" && rest.last == "]"
        host = String(isBracketed ? rest.dropFirst().dropLast() : rest)
        let marks = isBracketed ? ":." : ".-_"
        guard !host.isEmpty,
            host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) || marks.contains($0) })
        else { return nil }
    }

    /// `host:port`, with an IPv6 address in brackets.
    static func authority(_ host: String, _ port: UInt16) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    var isLoopback: Bool { host == "localhost" || host == "::1" || host.hasPrefix("127.") }

    /// The URL without a path.
    var description: String { (usesTLS ? "https://" : "http://") + Self.authority(host, port) }
}
