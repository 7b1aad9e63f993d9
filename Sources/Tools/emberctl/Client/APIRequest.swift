import EmberCluster
import HostSystem
import JSONCoding

/// One request to the REST API. It can be sent several times, and to any node.
struct APIRequest {
    var method: String
    /// Pass names and ids of users through ``escape(_:)``.
    var path: String
    /// The client escapes the values.
    var query: [String: String]
    var headers: [String: String] = [:]
    /// JSON.
    var body: [UInt8]?
    /// A binary body, instead of ``body``.
    var upload: [UInt8]?
    /// For one attempt. A download or an upload has no limit, but may stall for this long.
    var timeout: Duration
    /// No further endpoint is tried after this. Nil leaves it to the client's retry timeout.
    var deadline: ContinuousClock.Instant?
    /// Whether a node's "try again" is followed. A node that does not answer is always skipped.
    var isRetried = true
    /// Whether a `POST` gets an idempotency key.
    var needsKey = true

    init(_ method: String, _ path: String, query: [String: String] = [:]) {
        self.method = method
        self.path = path
        self.query = query
        // A node answers a read at once. A change can wait for a leader, or ask other nodes.
        timeout = .seconds(method == "GET" ? 5 : 15)
    }

    init(
        _ method: String, _ path: String, query: [String: String] = [:], json: some Encodable
    ) throws {
        self.init(method, path, query: query)
        try setBody(json)
    }

    mutating func setBody(_ document: some Encodable) throws {
        body = try JSONWriter.write(document).array
    }

    /// The path with the query.
    var target: String {
        let items = query.sorted { $0.key < $1.key }.map { "\($0.key)=\(Self.escape($0.value))" }
        return items.isEmpty ? path : path + "?" + items.joined(separator: "&")
    }

    /// Percent-encodes a segment of a path, or a value of a query (RFC 3986).
    static func escape(_ text: String) -> String { escape(bytes: text.utf8) }

    static func escape(bytes: some Sequence<UInt8>) -> String {
        var escaped: [UInt8] = []
        for byte in bytes {
            let character = Character(Unicode.Scalar(byte))
            if byte < 0x80, character.isLetter || character.isNumber || "-._~".contains(character) {
                escaped.append(byte)
            } else {
                escaped += [0x25, Hexadecimal.digit(byte >> 4), Hexadecimal.digit(byte & 0xF)]
            }
        }
        return String(decoding: escaped, as: UTF8.self)
    }
}

/// The reply of a node.
struct APIResponse: Sendable {
    /// The longest body that is kept in memory. A snapshot of the largest cluster is far smaller.
    static let sizeLimit = 256 << 20

    /// The node that has answered.
    var endpoint: Endpoint
    var status = 0
    /// By their names in small letters.
    var headers: [String: String] = [:]
    /// Empty after a download.
    var body: [UInt8] = []

    var isSuccess: Bool { (200..<300).contains(status) }

    /// Ignores the fields that a later version has added.
    func decode<T: Decodable>(_ type: T.Type = T.self) throws -> T {
        do {
            return try JSONReader.read(
                type, from: body, sizeLimit: Self.sizeLimit, unknownFields: .ignored)
        } catch {
            throw CommandError(
                "cannot parse the response from \(endpoint): \(error)",
                hint: "check that this is the HTTP port of an ember-node")
        }
    }
}
