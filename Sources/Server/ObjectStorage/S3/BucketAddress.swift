import Glibc
import KeyArchive

/// The server, bucket and prefix of an `s3://` URL.
struct BucketAddress: Sendable {
    let bucket: String
    /// Empty, or ends with `/`.
    let prefix: String
    let region: String
    let caFile: String?
    /// Where a web identity is exchanged for keys.
    let tokenService: (url: ServerURL, caFile: String?)
    /// The URL of the bucket itself, without `/` at its end.
    let base: String
    private let hasOwnHost: Bool

    /// - Throws: ``ArchiveError/refused(_:)``, with what to change.
    init(_ url: String, options: LocationOptions) throws(ArchiveError) {
        let environment = AWSEnvironment(options.environment)
        let words = url.dropFirst("s3://".count).split(separator: "/").map(String.init)
        guard let bucket = words.first, !url.hasPrefix("s3:///"),
            words.allSatisfy(ObjectName.isWord)
        else {
            throw .refused(
                """
                invalid S3 URL; use s3://BUCKET/PREFIX with only letters, digits, '-', '_' and \
                '.'; set the server with --archive-endpoint, and credentials with the AWS \
                environment variables
                """)
        }
        self.bucket = bucket
        prefix = words.dropFirst().map { $0 + "/" }.joined()
        let region = try Self.region(options.region, in: environment)
        let caFile = options.caFile ?? environment["AWS_CA_BUNDLE"]
        if let caFile, access(caFile, R_OK) != 0 {
            throw .refused(
                "\(caFile): \(String(cString: strerror(errno))); specify a readable PEM file")
        }
        self.region = region
        self.caFile = caFile
        let ownService = try environment.endpoint(of: "STS")
        let serviceOfAWS = try Self.server(at: Self.urlAtAWS(of: "sts", in: region))
        tokenService = ownService.map { ($0, caFile) } ?? (serviceOfAWS, nil)

        let named =
            if let text = options.endpoint { try Self.server(at: text) as ServerURL? } else {
                try environment.endpoint(of: "S3")
            }
        let serverOfAWS = try Self.server(at: Self.urlAtAWS(of: "s3", in: region))
        var server = named ?? serverOfAWS
        // The certificate of AWS covers no name with more dots.
        let fitsHost = named == nil && bucket.allSatisfy { !"._".contains($0) && !$0.isUppercase }
        hasOwnHost = options.addressing == .host || options.addressing != .path && fitsHost
        if hasOwnHost { server.authority = "\(bucket).\(server.authority)" }
        base = hasOwnHost ? "\(server)" : "\(server)/\(bucket)"
    }

    /// - Parameter name: Of an object; nil for the bucket.
    func url(of name: String?, query: [String: String]) -> String {
        let path = name.map { "/\(prefix)\($0)" } ?? (hasOwnHost ? "/" : "")
        return base + path + (query.isEmpty ? "" : "?\(canonicalQuery(query))")
    }

    private static func region(
        _ given: String?, in environment: AWSEnvironment
    ) throws(ArchiveError) -> String {
        let region =
            given ?? environment["AWS_REGION"] ?? environment["AWS_DEFAULT_REGION"]
            ?? (try? environment.profile())?["region"] ?? "us-east-1"
        guard ObjectName.isWord(region), !region.contains("."), region.count < 64 else {
            throw .refused("invalid region '\(region)'; use a name such as eu-west-1")
        }
        return region
    }

    private static func urlAtAWS(of service: String, in region: String) -> String {
        "https://\(service).\(region).amazonaws.com" + (region.hasPrefix("cn-") ? ".cn" : "")
    }

    private static func server(at text: String) throws(ArchiveError) -> ServerURL {
        guard let url = ServerURL(text) else {
            throw .refused("--archive-endpoint must be a URL such as https://HOST:PORT")
        }
        return url
    }
}
